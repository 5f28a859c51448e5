"""PromQL label matchers, such as `job=~"api.*"`, applied as SQL conditions or to values in memory."""

import re
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field

from spanhouse_storage.semantics.metric_units import REMOTE_WRITE
from spanhouse_storage.semantics.service_names import LONG_NAME_SQL, service_sql
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL

from spanhouse_query.metrics.identity.identities import CONFLICT_PREFIX, IS_LABEL, Identities
from spanhouse_query.metrics.identity.target_labels import HOST, INSTANCE, JOB, REPLICA_INSTANCE
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.resource_labels import ENVIRONMENT_LABEL, RESOURCE_LABELS, SERVICE_LABEL
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.store_access.reader import Reader

TARGET_LABELS = {"job": JOB, "instance": INSTANCE, "host": HOST}
_RESOURCES = "resource_id IN (SELECT id FROM resources WHERE tenant = {{tenant:String}} AND {condition})"
HAS_RESOURCE = _RESOURCES.format(condition="true")
# The labels of StoredSeries.distinguishing_labels.
_SERIES_LABELS = {
    "otel_scope_name": "scope_name",
    "otel_metric_type": "type::String",
    "otel_metric_unit": "unit",
    "otel_metric_temporality": "temporality::String",
    "otel_metric_monotonic": "if(monotonic, 'true', 'false')",
}
# prometheus_names.label_name in SQL, for k.
_LABEL_NAME = (
    "replaceRegexpOne(replaceRegexpOne(replaceRegexpAll(k, '[^a-zA-Z0-9_]', '_'),"
    r" '^([0-9])', 'key_\\1'), '^_([^_]|$)', 'key_\\1')"
)
OPERATORS = {
    "=": "{value} = {bound}",
    "!=": "{value} != {bound}",
    "=~": "match({value}, {bound})",
    "!~": "NOT match({value}, {bound})",
}
# Expressions that mean the same in Python and RE2, and that Python matches without much backtracking.
_SIMPLE_REGEX = re.compile(r"(?:[\w :/|-]|\.[*+]?)*")
_MAX_DOTS = 2


@dataclass(slots=True)
class SeriesConditions:
    """SQL conditions that select rows of the table `metric_series` by PromQL label matchers.

    long_names: see `find_service`. parameters: values of the placeholders in the conditions. uses_resources: whether a
    condition reads the table `resources`. has_remote_write: whether some series may come from remote write. Their only
    labels are their attributes.
    """

    identities: Identities = field(default_factory=Identities)
    long_names: frozenset[str] = frozenset()
    conditions: list[str] = field(default_factory=list)
    parameters: dict[str, object] = field(default_factory=dict)
    uses_resources: bool = False
    has_remote_write: bool = False

    def add(self, matchers: Iterable[Matcher]) -> None:
        self.conditions += [self._condition(matcher) for matcher in matchers]

    def require_point_by(self, time: int) -> None:
        """Leave out the series that begin after a time in unix milliseconds."""
        self.conditions.append("first_seen <= fromUnixTimestamp64Milli({begun_by:Int64}, 'UTC')")
        self.parameters["begun_by"] = time

    @property
    def sql(self) -> str:
        """All conditions as one SQL expression."""
        return " AND ".join(self.conditions) or "true"

    @property
    def key(self) -> Hashable:
        """A value that is equal only for equal conditions."""
        return self.sql, repr(self.parameters)

    def _condition(self, matcher: Matcher) -> str:
        translated = self._translated_condition(matcher)
        if not self.has_remote_write:
            return translated
        exact = self._compare(f"attributes[{self._bind(matcher.name)}]", matcher)
        return f"if(unit = {self._bind(REMOTE_WRITE)}, {exact}, {translated})"

    def _translated_condition(self, matcher: Matcher) -> str:
        if matcher.name in TARGET_LABELS:
            return self._resource_condition(TARGET_LABELS[matcher.name], matcher)
        if matcher.name in RESOURCE_LABELS:
            return self._promoted_condition(self._promoted_value(RESOURCE_LABELS[matcher.name]), matcher)
        if matcher.name in self.identities.keys_by_label:
            return self._promoted_condition(self._identifying_value(matcher.name), matcher)
        if (name := matcher.name.removeprefix(CONFLICT_PREFIX)) in self.identities.keys_by_label:
            in_resource = _RESOURCES.format(condition=self._compare(self._identifying_value(name), matcher))
            in_points = self._compare(self._attribute(matcher.name), matcher)
            return f"if({self._attribute(name)} != '', {in_resource}, {in_points})"
        return self._compare(_SERIES_LABELS.get(matcher.name) or self._attribute(matcher.name), matcher)

    def _resource_condition(self, value: str, matcher: Matcher) -> str:
        """Return an SQL condition for a matcher on the label `job`, `instance` or `host`.

        The label comes from the resource that sends a series, or from the data points if the resource does not define
        it. value: SQL expression for the label's value in the resource.
        """
        self.uses_resources = True
        has_value = _RESOURCES.format(condition=f"{value} != '' AND {self._compare(value, matcher)}")
        has_none = _RESOURCES.format(condition=f"{value} = ''")
        attribute = self._attribute(matcher.name)
        otherwise = self._compare(attribute, matcher)
        if matcher.name == "instance" and self.identities.replicated_jobs:
            self.parameters["replicated_jobs"] = self.identities.parameters["replicated_jobs"]
            replica = _RESOURCES.format(condition=self._compare(REPLICA_INSTANCE, matcher))
            otherwise = f"if({attribute} != '', {otherwise}, {replica})"
        return f"({has_value} OR {has_none} AND {otherwise})"

    def _promoted_value(self, key: str) -> str:
        if key == SERVICE_LABEL:
            self.parameters["long_names"] = sorted(self.long_names)
            return service_sql(f"{LONG_NAME_SQL} IN {{long_names:Array(String)}}")
        return ENVIRONMENT_SQL if key == ENVIRONMENT_LABEL else f"attributes[{self._bind(key)}]"

    def _identifying_value(self, label: str) -> str:
        """Return `Identities.labels` in SQL, for one label."""
        self.uses_resources = True
        self.parameters["identifying_keys"] = self.identities.parameters["identifying_keys"]
        keys = ", ".join(map(self._bind, self.identities.keys_by_label[label]))
        present = f"arrayFilter(k -> attributes[k] != '' AND {IS_LABEL % 'k'}, [{keys}])"
        return f"arrayStringConcat(arrayMap(k -> attributes[k], {present}), ';')"

    def _promoted_condition(self, value: str, matcher: Matcher) -> str:
        """Return an SQL condition for a label that comes from the data points, or otherwise from the resource."""
        self.uses_resources = True
        in_resource = _RESOURCES.format(condition=self._compare(value, matcher))
        in_points = self._compare(self._attribute(matcher.name), matcher)
        return f"if({self._attribute(label_name(matcher.name))} != '', {in_points}, {in_resource})"

    def _compare(self, value: str, matcher: Matcher) -> str:
        return f"({OPERATORS[matcher.operator].format(value=value, bound=self._bind(pattern_of(matcher)))})"

    def _attribute(self, label: str) -> str:
        """Return an SQL expression for the value of a series attribute.

        label: the attribute's own name, or the label name that Prometheus derives from it.
        """
        name = self._bind(label)
        exact = f"attributes[{name}]"
        if "_" not in label:
            return exact
        translated = f"attributes[arrayFirst(k -> {_LABEL_NAME} = {name}, mapKeys(attributes))]"
        return f"if(mapContains(attributes, {name}), {exact}, {translated})"

    def _bind(self, value: str) -> str:
        name = f"match_{len(self.parameters)}"
        self.parameters[name] = value
        return f"{{{name}:String}}"


def pattern_of(matcher: Matcher) -> str:
    """Return the text that ClickHouse compares label values with to apply a matcher.

    A regular expression is anchored, because it has to match the whole value, and its `.` also matches line breaks.
    """
    return _anchor(matcher.value) if matcher.operator in ("=~", "!~") else matcher.value


def _anchor(expression: str) -> str:
    return f"^(?s:{expression})$"


async def match_groups(reader: Reader, values: Sequence[str], expression: str) -> list[list[str] | None]:
    """Match a regular expression against several strings, and return the groups of each match.

    Each result begins with the whole match. It is None if the expression does not match the whole text. ClickHouse
    evaluates the expression with RE2, whose time is proportional to the text for every expression. Python's `re` does
    not guarantee that.
    """
    rows = await reader.rows(
        "SELECT arrayMap(v -> extractGroups(v, {expression:String}), {values:Array(String)}) AS groups",
        expression=f"^((?s:{expression}))$",
        values=list(values),
    )
    return [list(groups) or None for groups in rows[0]["groups"]]


async def filter_values(reader: Reader, values: Sequence[str], matchers: Iterable[Matcher]) -> set[str]:
    """Return the values that satisfy all label matchers. The label names of the matchers are ignored."""
    remaining = set(values)
    for matcher in matchers:
        matches = await _find_matches(reader, sorted(remaining), matcher)
        remaining = remaining - matches if matcher.operator.startswith("!") else matches
    return remaining


async def filter_label_values(
    reader: Reader, values: Sequence[str], label: str, alternatives: Alternatives
) -> set[str]:
    """Return the values of a label that a PromQL selector allows.

    alternatives: lists of matchers, joined by `or`. A value has to satisfy all matchers on the label in at least one
    list.
    """
    selected: set[str] = set()
    for matchers in dict.fromkeys(
        tuple(matcher for matcher in alternative if matcher.name == label) for alternative in alternatives
    ):
        selected |= await filter_values(reader, values, matchers)
    return selected


async def _find_matches(reader: Reader, values: Sequence[str], matcher: Matcher) -> set[str]:
    """Return the values that equal the matcher's text or match its regular expression.

    For negative operators such as `!=`, the caller excludes the returned values.
    """
    if matcher.operator in ("=", "!="):
        return {value for value in values if value == matcher.value}
    if _SIMPLE_REGEX.fullmatch(matcher.value) and matcher.value.count(".") <= _MAX_DOTS:
        expression = re.compile(matcher.value, re.DOTALL | re.ASCII)
        return {value for value in values if expression.fullmatch(value)}
    rows = await reader.rows(
        "SELECT arrayFilter(v -> match(v, {expression:String}), {values:Array(String)}) AS matches",
        expression=_anchor(matcher.value),
        values=list(values),
    )
    return set(rows[0]["matches"])
