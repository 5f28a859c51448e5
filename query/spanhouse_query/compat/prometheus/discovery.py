"""Endpoints of Prometheus' API that list series, labels, label values, metrics and exemplars."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import promql_parser as nodes
from spanhouse_runtime.units import DAY_MS, HOUR_MS
from spanhouse_storage.semantics.metric_units import UNTRANSLATED

from spanhouse_query.compat.prometheus.parameters import (
    ExemplarsParameters,
    LabelsParameters,
    LabelValuesParameters,
    MetadataParameters,
    SeriesParameters,
    parse_timestamp,
)
from spanhouse_query.compat.prometheus.responses import apply_limit, to_seconds
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans import metrics_of
from spanhouse_query.metrics.promql import BadExpression, parse
from spanhouse_query.metrics.promql.formatting import format_number
from spanhouse_query.metrics.promql.parser import selector_of, selectors_in, strip_parentheses
from spanhouse_query.metrics.series import Labels, Selection, Selector, SeriesSource, Steps, WindowQuery, identity
from spanhouse_query.metrics.series.labels import Identity
from spanhouse_query.metrics.series.prometheus_names import label_name, unescape_name
from spanhouse_query.metrics.series.resource_labels import PROMETHEUS_LABELS, with_labels
from spanhouse_query.metrics.series.selector import LABEL_NAMES, POINT_LABELS

_TYPES = {
    "gauge": "gauge",
    "histogram": "histogram",
    "exponential_histogram": "histogram",
    "summary": "summary",
}
_PARTS_WITH_POINT_LABELS = ("bucket", "quantile")


async def series(context: RequestContext, parameters: SeriesParameters) -> list[Labels]:
    if not parameters.match:
        raise BadExpression("no match[] parameter provided")
    return apply_limit(sorted(await _label_sets(context, parameters), key=identity), parameters.limit)


async def labels(context: RequestContext, parameters: LabelsParameters) -> list[str]:
    label_sets = await _label_sets(context, parameters, LABEL_NAMES)
    return apply_limit(sorted({name for labels in label_sets for name in labels}), parameters.limit)


async def label_values(context: RequestContext, parameters: LabelValuesParameters) -> list[str]:
    """Return the values of a label, whose name can be the one in Prometheus or in OpenTelemetry."""
    name = unescape_name(parameters.name)
    prometheus_name = label_name(name)
    label_sets = await _label_sets(context, parameters, prometheus_name)
    values = {labels.get(name) or labels.get(prometheus_name) for labels in label_sets}
    return apply_limit(sorted(value for value in values if value), parameters.limit)


async def exemplars(context: RequestContext, parameters: ExemplarsParameters) -> list[dict[str, Any]]:
    end = parse_timestamp("end", parameters.end, context.reader.now // 1_000_000)
    start = parse_timestamp("start", parameters.start, end - HOUR_MS)
    source = metrics_of(context)
    result = []
    for selector in dict.fromkeys(selectors_in(parse(parameters.query))):
        selection = await source.select(selector, start, end)
        for s, series_exemplars in await source.exemplars(selection, start - 1, end):
            entries = [
                {
                    "labels": exemplar.labels,
                    "value": format_number(exemplar.value),
                    "timestamp": to_seconds(exemplar.ts),
                }
                for exemplar in series_exemplars
            ]
            result.append({"seriesLabels": s.labels, "exemplars": entries})
    return result


async def metadata(context: RequestContext, parameters: MetadataParameters) -> dict[str, list[dict[str, str]]]:
    entries: dict[str, list[dict[str, str]]] = {}
    for entry in await metrics_of(context).catalogue():
        if parameters.metric not in ("", entry.prometheus):
            continue
        metric = entry.metric
        type_ = ("counter" if metric.monotonic else "gauge") if metric.type == "sum" else _TYPES[metric.type]
        unit = "" if metric.unit in UNTRANSLATED else metric.unit
        description = {"type": type_, "unit": unit, "help": entry.description}
        if description not in entries.setdefault(entry.prometheus, []):
            entries[entry.prometheus].append(description)
    names = apply_limit(list(entries), parameters.limit)
    return {name: apply_limit(entries[name], parameters.limit_per_metric) for name in names}


async def _label_sets(context: RequestContext, parameters: LabelsParameters, listed: str | None = None) -> list[Labels]:
    """Return the different sets of labels of all series that match a selector in the request.

    listed: see `Selector`. Resource labels that it asks for are added, although the selector does not name them.
    """
    if listed in POINT_LABELS:  # any series can have points with other values
        listed = None
    resource_labels = PROMETHEUS_LABELS if listed == LABEL_NAMES else [listed] if listed else []
    now = context.reader.now // 1_000_000
    end = parse_timestamp("end", parameters.end, now)
    start = parse_timestamp("start", parameters.start, min(end, now) - DAY_MS)
    if end < start:
        raise BadExpression("end timestamp must not be before start time")
    # Buckets are read from the last day of the range, and the range may end in the future ("this week").
    start, end = min(start, now), min(end, now)
    source = metrics_of(context, listing=True)
    label_sets: dict[Identity, Labels] = {}
    for selector in [_parse_selector(text) for text in parameters.match] or [Selector()]:
        selection = await source.select(with_labels(replace(selector, listed=listed), resource_labels), start, end)
        for labels in await _add_point_labels(source, selection, start, end, with_values=listed is None):
            label_sets.setdefault(identity(labels), labels)
    return list(label_sets.values())


async def _add_point_labels(
    source: SeriesSource, selection: Selection, start: int, end: int, *, with_values: bool
) -> Iterable[Labels]:
    """Return the labels of the selected series, with `le` for histogram buckets and `quantile` for summaries.

    with_values: whether to read the values of these two labels. Otherwise they are empty.
    """
    without = [s.labels for s in selection.series if s.part not in _PARTS_WITH_POINT_LABELS]
    incomplete = [s for s in selection.series if s.part in _PARTS_WITH_POINT_LABELS]
    if not incomplete:
        return without
    if not with_values:
        return [*without, *({**s.labels, "le" if s.part == "bucket" else "quantile": ""} for s in incomplete)]
    window = max(1, min(end - start, DAY_MS))
    query = WindowQuery("present_over_time", Steps.at(end), window)
    return [*without, *(await source.evaluate(replace(selection, series=incomplete), query)).labels]


def _parse_selector(text: str) -> Selector:
    node = strip_parentheses(parse(text))
    if not isinstance(node, nodes.VectorSelector):
        raise BadExpression(f'invalid parameter "match[]": {text!r} is not a selector')
    return selector_of(node)
