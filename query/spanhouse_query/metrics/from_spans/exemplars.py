"""Exemplars (links to example traces) of metrics that are computed from spans.

They are traces from the edges of the service map, and slow spans.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_calls.rollup_tables import EdgeTier
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_NS, SECOND_NS, ceil_div
from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_NESTED_SERVER, REQUEST_NAME

from spanhouse_query.filters.span_filter import MAX_DURATION, SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.connector import ENVIRONMENT_LABELS, add_jobs, choose_measure
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.edge_labels import edge_condition, label_calls, scope_calls
from spanhouse_query.metrics.from_spans.selectors import build_condition, select_labels
from spanhouse_query.metrics.from_spans.span_rows import select_span_rows
from spanhouse_query.metrics.series.labels import Identity, Labels, identity
from spanhouse_query.metrics.series.selector import Alternatives
from spanhouse_query.metrics.series.source import Exemplar
from spanhouse_query.service_map.edges import align_window, assign_nodes, read_edges
from spanhouse_query.service_map.node_names import show_peers
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.store_access.ownership import ENVIRONMENT_SQL
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

_MAX_INTERVALS = 60
_MAX_ROWS = 10_000

_SPAN_LABELS = {
    "service": "service::String",
    "span_name": "name::String",
    "span_kind": f"concat('SPAN_KIND_', if({IS_NESTED_SERVER}, 'INTERNAL', upper(kind::String)))",
    # Tempo's metrics count the status as it was sent, also that of a nested SERVER span.
    "status_code": "if(status = 'error' OR bitTest(marks, 5), 'STATUS_CODE_ERROR', 'STATUS_CODE_UNSET')",
    "code": "toString(client_error)",
}
_RESERVED_LABELS = _SPAN_LABELS | {
    "request": f"{REQUEST_NAME}::String",
    "span_kind": "concat('SPAN_KIND_', upper(kind::String))",
    "status_code": f"if({HAS_FAILED}, 'STATUS_CODE_ERROR', 'STATUS_CODE_UNSET')",
    "environment": f"""(
        SELECT mapFromArrays(groupArray(id), groupArray({ENVIRONMENT_SQL})) FROM resources
        WHERE tenant = {{tenant:String}}
            AND last_seen >= fromUnixTimestamp64Nano({{from:Int64}}, 'UTC') - INTERVAL 1 HOUR
    )[resource_id]""",
}
_CONNECTOR_LABELS = {
    "service_name": _SPAN_LABELS["service"],
    "span_name": _SPAN_LABELS["span_name"],
    "span_kind": _RESERVED_LABELS["span_kind"],
    "status_code": _SPAN_LABELS["status_code"],
    **dict.fromkeys(ENVIRONMENT_LABELS, _RESERVED_LABELS["environment"]),
}
_OWN_LABELS = {"spans": ("status_code",), "client_errors": ("code",)}
_COLUMNS = {"slowest": "e.slowest", "failed": "e.failed", "median": "e.typical"}


@dataclass(frozen=True, slots=True)
class ExemplarQuery(EdgeQuery):
    """A query for example traces of each edge of the service map, in every `{interval}` seconds.

    The examples are the slowest trace, the slowest failed trace and a typical trace. Each trace has its own row, which
    starts at the trace's minute.
    """

    def sql(self, table: EdgeTier, within: str) -> str:
        edge = self.key(table)
        traces = ", ".join(f"max(({column}.1, unit_start, {column}.2))" for column in _COLUMNS.values())
        no_trace = "(0, toFixedString('', 16))"
        kinds = ",\n    ".join(
            f"if(kind = {number}, (trace.1, trace.3), {no_trace})::Tuple(UInt64, FixedString(16)) AS {name}"
            for number, name in enumerate(_COLUMNS, 1)
        )
        return f"""
SELECT
    trace.2 AS start, {edge}, 1 AS rows,
    {kinds}
FROM
(
    WITH toUnixTimestamp(e.{table.column}) AS unit_start
    SELECT {edge}, [{traces}] AS traces
    FROM {table.edges} AS e
    WHERE {within} AND {self.where} AND e.stored > 0
    GROUP BY {edge}, intDiv(unit_start, {{interval:Int64}})
)
ARRAY JOIN traces AS trace, arrayEnumerate(traces) AS kind
"""


async def read_exemplars(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, after: int, until: int
) -> list[tuple[Labels, Sequence[Exemplar]]]:
    """Return exemplars (links to example traces) for each series of a metric that is computed from spans.

    after, until: time range in unix milliseconds, without `after` itself.
    """
    window = TimeRange((after + 1) * MILLISECOND_NS, (until + 1) * MILLISECOND_NS)
    if window.end <= window.start or metric.signal == "logs":
        return []
    interval = max(60, ceil_div(window.end - window.start, MINUTE_NS * _MAX_INTERVALS) * 60)
    read = _read_calls if metric.is_of_calls else _read_spans
    exemplars: dict[Identity, dict[tuple[int, str], Exemplar]] = defaultdict(dict)
    for labels, exemplar in await read(context, metric, alternatives, window, interval):
        if after < exemplar.ts <= until:
            exemplars[identity(labels)][exemplar.ts, exemplar.labels["trace_id"]] = exemplar
    series: list[Labels] = [dict(labels) for labels in exemplars]
    if metric.is_of_connector:
        series = await add_jobs(context.reader, series, alternatives, window.start)
    is_selected = await select_labels(context.reader, series, alternatives)
    return [
        (labels, [exemplar for _, exemplar in sorted(of_series.items())])
        for labels, of_series, matches in zip(series, exemplars.values(), is_selected.tolist(), strict=True)
        if matches
    ]


async def _read_calls(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, window: TimeRange, interval: int
) -> list[tuple[Labels, Exemplar]]:
    context = scope_calls(context, metric)
    condition, parameters = await edge_condition(context, window, alternatives)
    values = (*parameters.items(), ("interval", interval))
    query = ExemplarQuery((), where=condition, parameters=values, by_environment=metric.is_reserved)
    minutes = align_window(window, context.reader.now, context.settings.retention)
    map_edges = await read_edges(context, minutes, query, can_use=lambda *_: False, use_cache=False)
    node_names = await context.reader.fetch_node_names()
    edges = await assign_nodes(context, map_edges, node_names.services)
    edges = show_peers(edges[edges.has_client], node_names)
    series, labels = label_calls(edges, metric)
    # SQL cannot apply all matchers, so the limit comes after them. It leaves out the series that are sorted last.
    is_selected = await select_labels(context.reader, labels, alternatives)
    rank = np.argsort(sorted(range(len(labels)), key=lambda number: identity(labels[number])))
    order = np.lexsort((edges.start, rank[series]))
    order = order[is_selected[series[order]]][: _MAX_ROWS * len(_COLUMNS)]
    exemplars = []
    for name in ("failed",) if metric.measure == "errors" else tuple(_COLUMNS):
        traces = edges.exemplars[name]
        columns = series, edges.start, traces.rank, traces.trace_id
        rows = zip(*(column[order].tolist() for column in columns), strict=True)
        for number, minute, duration, trace_id in rows:
            if any(trace_id) and (duration or metric.part == "value"):  # a stream has no duration
                value = 1.0 if metric.part == "value" else duration / SECOND_NS
                exemplars.append((labels[number], Exemplar({"trace_id": trace_id.hex()}, minute * 1000, value)))
    return exemplars


async def _read_spans(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, window: TimeRange, interval: int
) -> list[tuple[Labels, Exemplar]]:
    own_names = _OWN_LABELS.get(choose_measure(metric, alternatives).measure, ())
    names = ["service", "span_name", "span_kind", *own_names]
    labels = {name: _SPAN_LABELS[name] for name in names}
    where = SpanFilter(SPANS_IN_RANGE, range_parameters(window))
    selected = await select_span_rows(context, metric, alternatives, window)
    if metric.is_of_connector:
        labels = {name: _CONNECTOR_LABELS[name] for name in (*selected.labels, *own_names)}
    if view := selected.view:
        labels = {name: _RESERVED_LABELS[name] for name in (*selected.labels, *own_names)}
        labels["service"] = f"{view.service_of_span}::String"
        where = view.of_spans(where, only_requests=metric.is_of_requests)
    condition, parameters = build_condition({name: f"label_{name}" for name in labels}, alternatives)
    if metric.measure == "client_errors":
        condition += " AND label_code != '0'"
    if metric.measure == "failed_ns":
        condition += f" AND {HAS_FAILED}"
    if metric.measure in ("duration_ns", "failed_ns") and metric.is_of_requests and view:
        condition += f" AND {view.is_timed_span}"
    sql = slowest_spans_sql(labels, f"{where.sql} AND {condition}")
    rows = await context.reader.rows(sql, where.parameters | parameters, interval=interval)
    exemplars: list[tuple[Labels, Exemplar]] = []
    for row in rows:
        ts, trace_id, span_id = row["slowest"]
        value = 1.0 if metric.part == "value" else row["largest"] / metric.unit_ns
        own = {name: text for name in labels if (text := row[f"label_{name}"])}
        exemplars.append((own, Exemplar({"trace_id": trace_id, "span_id": span_id}, ts, value)))
    return exemplars


def slowest_spans_sql(labels: Mapping[str, str], where: str) -> str:
    """Return an SQL query for the slowest span of each PromQL series in every time interval."""
    names = ", ".join(f"label_{name}" for name in labels)
    return f"""
SELECT
    {", ".join(f"{sql} AS label_{name}" for name, sql in labels.items())},
    intDiv(toUnixTimestamp(ts), {{interval:Int64}}) AS number,
    argMax((toUnixTimestamp64Milli(ts), lower(hex(trace_id)), lower(hex(span_id))), duration) AS slowest,
    least(max(duration), {MAX_DURATION}) AS largest
FROM spans_v2
WHERE {where}
GROUP BY {names}, number
ORDER BY {names}, number
LIMIT {_MAX_ROWS}
"""
