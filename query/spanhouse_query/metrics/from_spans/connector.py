"""How spans appear as the metrics of the OpenTelemetry Collector's span metrics connector.

These metrics count the same spans as Tempo's. So they only stand in for a connector: a selector gets them if it asks
for them by name, and matches no other metric.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from spanhouse_runtime.units import DAY_NS, MILLISECOND_NS
from spanhouse_storage.engine.write_counts import facts_of

from spanhouse_query.metrics.clickhouse.matchers import filter_values
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS, SpanMetric
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.labels import METRIC_NAME, KeepLabels, LabelKey, Labels
from spanhouse_query.metrics.series.resource_labels import accepts_all
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.store_access.reader import Reader

ENVIRONMENT_LABELS = ("deployment_environment_name", "deployment_environment")
_LABELS = {"job", "service_name", "service_namespace", "span_name", "span_kind", "status_code", *ENVIRONMENT_LABELS}
_OK, _UNSET = "STATUS_CODE_OK", "STATUS_CODE_UNSET"
_NAMESPACES = """
SELECT service::String AS name, argMax(attributes['service.namespace'], (last_seen, id)) AS namespace
FROM resources
WHERE tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Milli({since:Int64}, 'UTC')
    AND attributes['service.namespace'] != ''
GROUP BY name
"""


def names_connector(alternatives: Alternatives) -> bool:
    """Return whether a selector spells out the connector's name, as `.*span_metrics_calls_total` does."""
    return any(
        matcher.name == METRIC_NAME and matcher.operator in ("=", "=~") and "span_metrics" in matcher.value
        for matcher in chain(*alternatives)
    )


def choose_names(names: Collection[str], alternatives: Alternatives) -> list[str]:
    """Return the computed metrics that a selector gets, of those that it matches."""
    others = [name for name in names if not SPAN_METRICS[name].is_of_connector]
    if others or not names_connector(alternatives):
        return others
    # A connector sends durations in one unit, by default milliseconds.
    has_milliseconds = any(SPAN_METRICS[name].metric.unit == "ms" for name in names)
    return [name for name in names if not (has_milliseconds and SPAN_METRICS[name].metric.unit == "s")]


def list_optional_labels(metric: SpanMetric, alternatives: Alternatives) -> frozenset[str]:
    """Return the labels that series have only because the selector names them.

    The rollups have no durations by status. So `_count` usually has no status either, or `_sum / _count` would find
    no pairs.
    """
    if not metric.is_of_connector:
        return frozenset()
    labels = {matcher.name for matcher in chain(*alternatives)} & {"service_namespace", *ENVIRONMENT_LABELS}
    if metric.part == "count" and any(matcher.name == "status_code" for matcher in _restrictions(alternatives)):
        labels.add("status_code")
    return frozenset(labels)


def choose_measure(metric: SpanMetric, alternatives: Alternatives) -> SpanMetric:
    """Return the metric whose counts have the labels that a selector needs."""
    has_status = "status_code" in list_optional_labels(metric, alternatives)
    return replace(metric, part="value", measure="spans") if has_status else metric


async def add_jobs(reader: Reader, series: Sequence[Labels], alternatives: Alternatives, start: int) -> list[Labels]:
    """Add the label `job`, and `service_namespace` if the selector names it. start: unix nanoseconds."""
    since = max(0, start // DAY_NS - 1) * DAY_NS
    rows = await reader.cached_rows([facts_of("resources")], _NAMESPACES, since=since // MILLISECOND_NS)
    namespaces = {row["name"]: row["namespace"] for row in rows}
    shows_namespace = any(matcher.name == "service_namespace" for matcher in chain(*alternatives))

    def add_job(labels: Labels) -> Labels:
        service = labels["service_name"]
        if not (namespace := namespaces.get(service)):
            return {**labels, "job": service}
        job = f"{namespace}/{service.removeprefix(f'{namespace}/')}"
        return {**labels, "job": job, "service_namespace": namespace} if shows_namespace else {**labels, "job": job}

    return [add_job(labels) for labels in series]


async def warn_of_missing_labels(reader: Reader, metric: SpanMetric, alternatives: Alternatives) -> None:
    """Warn of matchers that would select other spans from a real connector."""
    for matcher in _restrictions(alternatives):
        if _lacks_label(metric, alternatives, matcher.name):
            _warn_of_missing_label(metric, matcher.name)
        elif matcher.name == "status_code" and len(await filter_values(reader, [_OK, _UNSET], [matcher])) == 1:
            add_warning(f"{metric.name} is computed from spans, and counts those with {_OK} as {_UNSET}")


def warn_of_missing_groups(metric: SpanMetric, alternatives: Alternatives, key: LabelKey) -> None:
    """Warn of labels by which a real connector could have several groups."""
    for label in key.names if isinstance(key, KeepLabels) else ():
        if label not in (METRIC_NAME, "le") and _lacks_label(metric, alternatives, label):
            _warn_of_missing_label(metric, label)


def _lacks_label(metric: SpanMetric, alternatives: Alternatives, label: str) -> bool:
    if label == "status_code":
        return choose_measure(metric, alternatives).part != "value"
    return label not in _LABELS


def _warn_of_missing_label(metric: SpanMetric, label: str) -> None:
    add_warning(
        f'{metric.name} is computed from spans, and has no label "{label}"; '
        "use spanhouse_analyze, or send the metrics of the Collector's connector"
    )


def _restrictions(alternatives: Alternatives) -> Iterator[Matcher]:
    return (matcher for matcher in chain(*alternatives) if not accepts_all(matcher))
