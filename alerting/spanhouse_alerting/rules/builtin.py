"""Reading of the built-in rule files."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from spanhouse_runtime.config_file import read_document

from spanhouse_alerting.files.rule_file import RuleFile, RuleGroup


def builtin_groups() -> dict[str, RuleGroup]:
    """Return the built-in rule groups by name."""
    return {group.name: group for file in _read_files() for group in file.groups}


@cache
def _read_files() -> list[RuleFile]:
    return [read_document(path, RuleFile) for path in sorted(Path(__file__).parent.glob("*.yaml"))]
