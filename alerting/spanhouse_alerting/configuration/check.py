"""Checks of files that find probable mistakes, in addition to the errors that make a file invalid."""

import re
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Self

from pydantic import ConfigDict
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_query.interface.logql import LOG_RANGE, guess_pitfalls, parse_rule, rule_languages
from spanhouse_query.interface.metric_sources import ANALYSIS_GAUGE, SPAN_METRICS
from spanhouse_query.interface.promql import dry_run, find_unsupported, selectors_in
from spanhouse_query.interface.series import METRIC_NAME, DuplicateLabels
from spanhouse_runtime.config_file import (
    CombinedDocuments,
    Location,
    Problem,
    describe_problems,
    find_invisible_characters,
    read_document,
    suggest,
)
from spanhouse_runtime.regex import compile_regex

from spanhouse_alerting.analysis import Count, Slo
from spanhouse_alerting.analysis.base import AlertingAnalysis
from spanhouse_alerting.configuration.alerting_file import AlertingFile, TenantSection
from spanhouse_alerting.configuration.tenants import Configuration, TenantConfig, create_destinations
from spanhouse_alerting.evaluation.language import has_two_languages
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, describe_error
from spanhouse_alerting.files.rule_file import RuleFile, RuleGroup
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile, read_alertmanager_file
from spanhouse_alerting.routing.reachability import unreachable_routes
from spanhouse_alerting.templates import NotificationTemplates, find_rule_template_problems

_VALUE = re.compile(r"{{[^}]*(\$value|\.Value)\b")


class _AnyFile(CombinedDocuments):
    model_config = ConfigDict(extra="allow")

    @classmethod
    def combine(cls, documents: Sequence[Self]) -> Self:
        return documents[0]


@dataclass(slots=True)
class FileContents:
    """Rule groups by `PATH;NAME`, and routing configurations and settings by path, of some valid files."""

    groups: dict[str, RuleGroup] = field(default_factory=dict)
    routing: dict[Path, AlertmanagerFile] = field(default_factory=dict)
    settings: dict[Path, TenantSection] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    other_tenants: list[FileContents] = field(default_factory=list)

    def read(self, path: Path, tenant: str = "default") -> None:
        """Add a rule file, an Alertmanager file, or a tenant's files in an `alerting_file`. Raises InvalidFile."""
        keys = read_document(path, _AnyFile).model_extra or {}
        has_settings = not AlertingFile.model_fields.keys().isdisjoint(keys)
        if not has_settings and keys.keys() & {"groups", "spec", "kind"}:
            self.groups |= {f"{path};{group.name}": group for group in read_document(path, RuleFile).groups}
        elif not has_settings and ("route" in keys or "receivers" in keys):
            self.routing[path] = read_alertmanager_file(path)
            create_destinations(path, self.routing[path])
        else:
            configuration = Configuration(path)
            self._add_tenant(path, configuration.of(tenant))
            for name in sorted(configuration.tenants.keys() - {tenant}):
                self.other_tenants.append(FileContents())
                self.other_tenants[-1]._add_tenant(path, configuration.of(name))

    def _add_tenant(self, path: Path, config: TenantConfig) -> None:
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
        yield from dict.fromkeys(problem for own in (self, *self.other_tenants) for problem in own._find_failures())

    def find_key_warnings(self) -> Iterator[str]:
        """Yield the warnings about valid keys, such as those without an effect."""
        files = {path: file for own in (self, *self.other_tenants) for path, file in own.routing.items()}
        for path, file in files.items():
            yield from describe_problems(path, file.warnings).splitlines()
        for key, group in self.groups.items():
            for rule in (rule for rule in group.rules if has_two_languages(rule.expr)):
                yield (
                    f"{key.removesuffix(f';{group.name}')}: {rule.name}: this is PromQL if a metric has the labels of "
                    'a selector, and else LogQL; to decide, add __name__=~".+" in the braces, or |= "" after them'
                )

    def find_logql_warnings(self, ask_server: Callable[[str], Sequence[str]]) -> Iterator[str]:
        """Yield why rules in LogQL may miss records. ask_server: returns the warnings in the answer to a query."""
        for position, expression in self._expressions():
            if "logql" in rule_languages(expression):
                warnings = guess_pitfalls(parse_rule(expression, "logql")) or ask_server(expression)
                yield from (f"{position}: {warning.removeprefix('LogQL warning: ')}" for warning in warnings)

    def _find_failures(self) -> Iterator[str]:
        """Yield what loads, but would fail or never match when a rule is evaluated or a notification is sent."""
        rule_paths = (Path(key.removesuffix(f";{group.name}")) for key, group in self.groups.items())
        for path in dict.fromkeys([*self.settings, *rule_paths, *self.routing]):
            yield from find_invisible_characters(path)
        for position, expression in self._expressions():
            yield from (f"{position}: {problem}" for problem in _expression_problems(expression))
        for position, texts in self._rule_templates():
            for name, text in texts.items():
                problems = find_rule_template_problems(text, _expression_problems)
                yield from (f"{position}.{name}: {problem}" for problem in problems)
        for path, file in self.routing.items():
            yield from describe_problems(path, _notification_problems(file)).splitlines()

    def find_missing_metrics(self, metrics: Collection[str]) -> Iterator[str]:
        """Yield a problem for each metric that is neither among the existing ones nor computed by the files."""
        analyses = [analysis for settings in self.settings.values() for analysis in settings.analyses]
        known = {"ALERTS", ANALYSIS_GAUGE, UNUSUAL_GAUGE, *SPAN_METRICS, *metrics}
        known |= {rule.record for group in self.groups.values() for rule in group.rules}
        known |= {f"{analysis.name}_total" for analysis in analyses if isinstance(analysis, Count)}
        prefixes = tuple("slo:" if isinstance(analysis, Slo) else f"{analysis.name}:" for analysis in analyses)
        for position, expression in self._expressions():
            for name in _metric_names(expression):
                if name not in known and not name.startswith(prefixes):
                    yield f"{position}: there is no metric {name}{suggest(name, known, 0.8)}"

    def find_missing_services(self, services: Collection[str]) -> Iterator[str]:
        """Yield a problem for each objective that counts the spans of a service that is not among the existing ones."""
        for path, settings in self.settings.items():
            for slo in settings.slos:
                if not slo.total and slo.service not in services:
                    yield f"{path}: {slo.id}: there is no service {slo.service}{suggest(slo.service, services, 0.8)}"

    def _expressions(self) -> Iterator[tuple[str, str]]:
        """Yield the expressions of rules and analyses, each after its position."""
        for key, group in self.groups.items():
            yield from ((f"{key.removesuffix(f';{group.name}')}: {rule.name}", rule.expr) for rule in group.rules)
        for path, settings in self.settings.items():
            yield from ((f"{path}: {own.id}", own.expr) for own in (*settings.baselines, *settings.capacities))
            yield from ((f"{path}: {slo.id}", " / ".join(slo.expressions("5m"))) for slo in settings.slos)

    def _rule_templates(self) -> Iterator[tuple[str, Mapping[str, str]]]:
        """Yield the labels and the annotations of alerting rules and analyses, each after their position."""
        for key, group in self.groups.items():
            for rule in (rule for rule in group.rules if rule.alert):
                position = f"{key.removesuffix(f';{group.name}')}: {rule.name}"
                yield f"{position}: labels", {**group.labels, **rule.labels}
                yield f"{position}: annotations", rule.annotations
        for path, settings in self.settings.items():
            analyses = (analysis for analysis in settings.analyses if isinstance(analysis, AlertingAnalysis))
            yield from ((f"{path}: {analysis.id}: labels", analysis.labels) for analysis in analyses)


def _expression_problems(expression: str) -> list[str]:
    """Return why each evaluation of an expression would fail. Raises BadExpression if it cannot be parsed."""
    tree = parse_rule(expression)
    if unsupported := list(find_unsupported(tree)):
        return [f"{problem}; see docs/reference/promql.md" for problem in unsupported]
    try:
        for regex in dry_run(tree, time.time_ns() // 10**6):
            compile_regex(regex)
    except DuplicateLabels:  # this depends on the series
        return []
    except (*QUERY_ERRORS, ValueError) as error:
        # ClickHouse accepts larger regular expressions than this process.
        return [] if "pattern too large" in str(error) else [describe_error(error)]
    return []


def _notification_problems(file: AlertmanagerFile) -> Iterator[Problem]:
    """Yield the problems in the templates of receivers and in the labels of routes."""
    templates = NotificationTemplates(file.template_texts)
    find_problems = cache(templates.find_problems)
    for index, receiver in enumerate(file.receivers):
        for name, integration in receiver.integrations.items():
            kind, _, number = name.removesuffix("]").partition("[")
            position = ("receivers", index, f"{kind}_configs", int(number))
            yield from ((position, problem) for text in integration.templates() for problem in find_problems(text))
    labels: dict[Location, dict[str, str]] = {}
    for location, route in file.route.walk():
        labels[location] = {**labels.get(location[:-2], {}), **route.labels}
        for name, problem in templates.find_route_label_problems(labels[location]) if route.labels else ():
            if name in route.labels:
                yield (*location, "labels", name), problem


def _labels_with_value(labels: Mapping[str, str]) -> list[str]:
    return [name for name, text in labels.items() if _VALUE.search(text)]


def _metric_names(expression: str) -> list[str]:
    """Return the Prometheus names that an expression selects. Names of OpenTelemetry, with dots, are left out."""
    alternatives = (matchers for selector in selectors_in(parse_rule(expression)) for matchers in selector.alternatives)
    matchers = (matcher for matchers in alternatives for matcher in matchers)
    names = {matcher.value for matcher in matchers if (matcher.name, matcher.operator) == (METRIC_NAME, "=")}
    return sorted(name for name in names if "." not in name and name != LOG_RANGE)
