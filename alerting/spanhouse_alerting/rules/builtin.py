"""Reading of the built-in rule files."""

from functools import cache
from pathlib import Path

from spanhouse_runtime.config_file import parse_document

from spanhouse_alerting.files.rule_file import RuleFile, RuleGroup
from spanhouse_alerting.rules.host_expressions import expand_placeholders


def builtin_groups() -> dict[str, RuleGroup]:
    """Return the built-in rule groups by name."""
    return {group.name: group for file in _read_files() for group in file.groups}


@cache
def _read_files() -> list[RuleFile]:
    paths = sorted(Path(__file__).parent.glob("*.yaml"))
    return [parse_document(expand_placeholders(path.read_text("utf-8")), RuleFile, str(path)) for path in paths]
