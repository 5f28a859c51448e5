"""Checks of files that find probable mistakes, in addition to the errors that make a file invalid."""

from __future__ import annotations

import difflib
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from pydantic import ConfigDict
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS
from spanhouse_query.metrics.promql import parse
from spanhouse_query.metrics.promql.parser import selectors_in
from spanhouse_query.metrics.series.labels import METRIC_NAME

from spanhouse_alerting.analysis import Count, Slo
from spanhouse_alerting.configuration import Configuration, create_destinations
from spanhouse_alerting.files.alerting_file import AlertingFile, TenantSection
from spanhouse_alerting.files.alertmanager_file import AlertmanagerFile, read_alertmanager_file
from spanhouse_alerting.files.documents import Section, read_document
from spanhouse_alerting.files.rule_file import RuleFile, RuleGroup
from spanhouse_alerting.routing.reachability import unreachable_routes

_VALUE = re.compile(r"{{[^}]*(\$value|\.Value)\b")


class _AnyFile(Section):
    model_config = ConfigDict(extra="allow")


@dataclass(slots=True)
class FileContents:
    """Rule groups by `PATH;NAME`, and routing configurations and settings by path, of some valid files."""

    groups: dict[str, RuleGroup] = field(default_factory=dict)
    routing: dict[Path, AlertmanagerFile] = field(default_factory=dict)
    settings: dict[Path, TenantSection] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)

    def read(self, path: Path, tenant: str = "default") -> None:
        """Add a rule file, an Alertmanager file, or a tenant's files in an `alerting_file`. Raises InvalidFile."""
        keys = read_document(path, _AnyFile).model_extra or {}
        has_settings = not AlertingFile.model_fields.keys().isdisjoint(keys)
        if not has_settings and ("groups" in keys or "spec" in keys):
            self.groups |= {f"{path};{group.name}": group for group in read_document(path, RuleFile).groups}
        elif not has_settings and ("route" in keys or "receivers" in keys):
            self.routing[path] = read_alertmanager_file(path)
            create_destinations(path, self.routing[path])
        else:
            config = Configuration(path).of(tenant)
            self.settings[path] = config.settings
            self.warnings += [f"{path}: {warning}" for warning in config.warnings]
            sources = ("builtin;", "analysis;")
            self.groups |= {key: group for key, group in config.groups.items() if not key.startswith(sources)}
            if config.settings.config_file:
                self.routing[config.settings.config_file] = config.alertmanager_file

    def find_problems(self) -> Iterator[str]:
        """Yield the probable mistakes that show in the files alone."""
        yield from self.warnings
        for key, group in self.groups.items():
            for rule in group.rules:
                for name in _labels_with_value({**group.labels, **rule.labels}) if rule.alert else ():
                    position = f"{key.removesuffix(f';{group.name}')}: {rule.name}"
                    yield f"{position}: the label {name} contains $value, so each value is a new alert; use annotations"
        for path, file in self.routing.items():
            yield from (f"{path}: {problem}" for problem in unreachable_routes(file))

    def find_missing_metrics(self, metrics: Collection[str]) -> Iterator[str]:
        """Yield a problem for each metric that is neither among the existing ones nor computed by the files."""
        analyses = [analysis for settings in self.settings.values() for analysis in settings.analyses]
        known = {"ALERTS", *SPAN_METRICS, *metrics}
        known |= {rule.record for group in self.groups.values() for rule in group.rules}
        known |= {f"{analysis.name}_total" for analysis in analyses if isinstance(analysis, Count)}
        prefixes = tuple("slo:" if isinstance(analysis, Slo) else f"{analysis.name}:" for analysis in analyses)
        for position, expression in self._expressions():
            for name in _metric_names(expression):
                if name not in known and not name.startswith(prefixes):
                    yield f"{position}: there is no metric {name}{_suggest(name, known)}"

    def find_missing_services(self, services: Collection[str]) -> Iterator[str]:
        """Yield a problem for each objective that counts the spans of a service that is not among the existing ones."""
        for path, settings in self.settings.items():
            for slo in settings.slos:
                if not slo.total and slo.service not in services:
                    yield f"{path}: {slo.id}: there is no service {slo.service}{_suggest(slo.service, services)}"

    def _expressions(self) -> Iterator[tuple[str, str]]:
        """Yield the PromQL of rules and analyses, each after its position."""
        for key, group in self.groups.items():
            yield from ((f"{key.removesuffix(f';{group.name}')}: {rule.name}", rule.expr) for rule in group.rules)
        for path, settings in self.settings.items():
            yield from ((f"{path}: {own.id}", own.expr) for own in (*settings.baselines, *settings.capacities))
            yield from ((f"{path}: {slo.id}", " / ".join(slo.expressions("5m"))) for slo in settings.slos)


def _suggest(name: str, names: Collection[str]) -> str:
    return "".join(f"; did you mean {match}?" for match in difflib.get_close_matches(name, names, 1, cutoff=0.8))


def _labels_with_value(labels: Mapping[str, str]) -> list[str]:
    return [name for name, text in labels.items() if _VALUE.search(text)]


def _metric_names(expression: str) -> list[str]:
    """Return the Prometheus names that an expression selects. Names of OpenTelemetry, with dots, are left out."""
    alternatives = (matchers for selector in selectors_in(parse(expression)) for matchers in selector.alternatives)
    matchers = (matcher for matchers in alternatives for matcher in matchers)
    names = {matcher.value for matcher in matchers if (matcher.name, matcher.operator) == (METRIC_NAME, "=")}
    return sorted(name for name in names if "." not in name)
