"""Checks of files that find probable mistakes, in addition to the errors that make a file invalid."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from pydantic import ConfigDict
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS
from spanhouse_query.metrics.promql import parse
from spanhouse_query.metrics.promql.parser import selectors_in
from spanhouse_query.metrics.series.labels import METRIC_NAME

from spanhouse_alerting.configuration import Configuration, create_destinations
from spanhouse_alerting.files.alertmanager_file import AlertmanagerFile, read_alertmanager_file
from spanhouse_alerting.files.documents import Section, read_document
from spanhouse_alerting.files.rule_file import Rule, RuleFile, RuleGroup
from spanhouse_alerting.routing.reachability import unreachable_routes

_VALUE = re.compile(r"{{[^}]*(\$value|\.Value)\b")


class _AnyFile(Section):
    model_config = ConfigDict(extra="allow")


@dataclass(slots=True)
class FileContents:
    """Rule groups by `PATH;NAME`, and routing configurations by path, of some valid files."""

    groups: dict[str, RuleGroup] = field(default_factory=dict)
    routing: dict[Path, AlertmanagerFile] = field(default_factory=dict)

    def read(self, path: Path, tenant: str = "default") -> None:
        """Add a rule file, an Alertmanager file, or a tenant's files in an `alerting_file`. Raises InvalidFile."""
        keys = read_document(path, _AnyFile).model_extra or {}
        if "groups" in keys or "spec" in keys:
            self.groups |= {f"{path};{group.name}": group for group in read_document(path, RuleFile).groups}
        elif "route" in keys or "receivers" in keys:
            self.routing[path] = read_alertmanager_file(path)
            create_destinations(path, self.routing[path])
        else:
            config = Configuration(path).of(tenant)
            sources = ("builtin;", "analysis;")
            self.groups |= {key: group for key, group in config.groups.items() if not key.startswith(sources)}
            if config.settings.config_file:
                self.routing[config.settings.config_file] = config.alertmanager_file

    def find_problems(self, metrics: Collection[str] | None) -> Iterator[str]:
        """Yield probable mistakes. metrics: names of the existing metrics, or None if they are unknown."""
        computed = {"ALERTS", *SPAN_METRICS, *(rule.record for group in self.groups.values() for rule in group.rules)}
        for key, group in self.groups.items():
            for rule in group.rules:
                position = f"{key.removesuffix(f';{group.name}')}: {rule.name}"
                for name in _labels_with_value({**group.labels, **rule.labels}) if rule.alert else ():
                    yield f"{position}: the label {name} contains $value, so each value is a new alert; use annotations"
                for name in _metric_names(rule) if metrics is not None else ():
                    if name not in computed and name not in (metrics or ()):
                        yield f"{position}: there is no metric {name}"
        for path, file in self.routing.items():
            yield from (f"{path}: {problem}" for problem in unreachable_routes(file))


def _labels_with_value(labels: Mapping[str, str]) -> list[str]:
    return [name for name, text in labels.items() if _VALUE.search(text)]


def _metric_names(rule: Rule) -> list[str]:
    """Return the Prometheus names that an expression selects. Names of OpenTelemetry, with dots, are left out."""
    alternatives = (matchers for selector in selectors_in(parse(rule.expr)) for matchers in selector.alternatives)
    matchers = (matcher for matchers in alternatives for matcher in matchers)
    names = {matcher.value for matcher in matchers if (matcher.name, matcher.operator) == (METRIC_NAME, "=")}
    return sorted(name for name in names if "." not in name)
