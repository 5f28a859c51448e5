"""Reading of the counts behind metrics that are computed from spans, by time interval.

The counts come from edges of the service map (the graph of calls between services) or from rollups of spans or logs.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.calls import CONNECTIONS
from spanhouse_calls.groups import group_rows
from spanhouse_calls.qualified_names import is_qualified
from spanhouse_calls.sketches import Sketches
from spanhouse_calls.spans import DATABASE, SERVICE
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.columns import Columns, Names, columns_of

from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_filter import RECORD_BYTES
from spanhouse_query.filters.values import LOG_COLUMNS, SEVERITY_LEVEL
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.connector import ENVIRONMENT_LABELS, add_jobs
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.edge_labels import (
    edge_condition,
    label_calls,
    names_server,
    scope_calls,
    warn_of_rare_peers,
)
from spanhouse_query.metrics.from_spans.rule_summary import read_from_summary
from spanhouse_query.metrics.from_spans.selectors import build_condition, drop_empty, select_labels
from spanhouse_query.metrics.from_spans.span_rows import SERVICE_NAMES, SpanRows, select_span_rows
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, KeepLabels, LabelKey, Labels, identity
from spanhouse_query.metrics.series.selector import Alternatives
from spanhouse_query.service_map.edges import assign_nodes, read_edges
from spanhouse_query.service_map.node_names import show_peers
from spanhouse_query.service_map.peer_services import is_unanswered
from spanhouse_query.service_map.rare_peers import join_rare_peers
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.ownership import LOG_IN_ENVIRONMENT
from spanhouse_query.store_access.reader import NodeNames, Reader

type Floats = NDArray[np.float64]
type Integers = NDArray[np.int64]

_AT_NODES = "roundDown({start}, {{nodes:Array(UInt32)}})"
_LOG_COLUMNS = {"service": "service", "severity": LOG_COLUMNS["severity"]}
# The labels by which statements select rows of spans and logs.
_READ_LABELS = {
    name: name
    for name in (*SERVICE_NAMES, "span_name", "span_kind", "environment", *ENVIRONMENT_LABELS, "request", "severity")
}
_CALL_LABELS = {name: name for name in ("client", "server")}
_SPAN_MEASURES = {
    "value": "sum(r.requests) AS requests, sum(r.errors) AS errors",
    "count": "sum({timed}) AS timed",
    "sum": "sum(r.duration_sum)::Float64 AS duration_sum",
    "bucket": "sum({timed}) AS timed, sumMap(r.buckets) AS buckets",
    "histogram": "sum(r.duration_sum)::Float64 AS duration_sum, sumMap(r.buckets) AS buckets",
}
_STATUS_CODES = ("", "STATUS_CODE_UNSET", "STATUS_CODE_ERROR")
# The counts by minute have no environment.
_RECORDS_AS_COUNTS = f"""(
    SELECT tenant, toStartOfMinute(ts) AS minute, service, severity, 1 AS records, {RECORD_BYTES} AS bytes FROM logs
    WHERE toStartOfFiveMinutes(ts) BETWEEN toStartOfFiveMinutes(toDateTime({{first:Int64}}, 'UTC'))
        AND toDateTime({{last:Int64}}, 'UTC') AND {LOG_IN_ENVIRONMENT})"""
SERVICE_LABELS = (METRIC_NAME, *SERVICE_NAMES, "job", "environment", "status_code", "code", "le")


@dataclass(frozen=True, slots=True)
class Counts:
    """The counts behind a metric that is computed from spans, by series and time interval.

    A series can have several rows for one interval. labels: the labels of each series. series, cell: the numbers of the
    series and of the time interval to which each row belongs. value: increase of the counter, or of a histogram's sum
    in its unit. durations: a histogram for each row, if the metric is a histogram.
    """

    labels: Sequence[Labels]
    series: Integers
    cell: Integers
    value: Floats
    durations: Sketches | None

    def merge(self, key: LabelKey) -> Counts:
        """Return the counts with other series labels, and merge series whose labels become equal.

        key: returns the new labels of a series.
        """
        numbers: dict[Identity, int] = {}
        labels = [key(own) for own in self.labels]
        group = np.array([numbers.setdefault(identity(own), len(numbers)) for own in labels], np.int64)
        first = np.unique(group, return_index=True)[1]
        series = group[self.series] if group.size else self.series
        return replace(self, labels=[labels[index] for index in first.tolist()], series=series)

    def __getitem__(self, rows: NDArray[np.bool_]) -> Counts:
        durations = None if self.durations is None else self.durations[rows]
        return Counts(self.labels, self.series[rows], self.cell[rows], self.value[rows], durations)


_NOTHING = np.zeros(0, np.int64)
NO_COUNTS = Counts([], _NOTHING, _NOTHING, np.zeros(0), None)


class CountReader:
    """Reads the counts of one request. The two sides of a ratio, such as errors and all spans, share one query."""

    def __init__(self, context: RequestContext) -> None:
        self._context = context
        self._last: tuple[object, Counts] = None, NO_COUNTS

    async def read(
        self, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline, *, by_service: bool = False
    ) -> Counts:
        """Read the counts of all series of a metric that match a PromQL selector.

        alternatives: lists of label matchers. A series has to satisfy all matchers of at least one list.
        by_service: whether series of spans need no other labels than SERVICE_LABELS.
        """
        read = _read_logs if metric.signal == "logs" else partial(_read_spans, by_service=by_service)
        condition = build_condition(_CALL_LABELS if metric.is_of_calls else _READ_LABELS, alternatives)
        key = metric, condition, by_service, timeline.nodes.tobytes()
        last_key, counts = self._last
        if key != last_key:
            counts = await (_read_calls if metric.is_of_calls else read)(self._context, metric, alternatives, timeline)
            self._last = key, counts
        if metric.is_of_connector and counts.labels:
            labels = await add_jobs(self._context.reader, counts.labels, alternatives, timeline.range.start)
            counts = replace(counts, labels=labels)
        return await _select_series(self._context.reader, counts, alternatives)


def needs_only_services(key: LabelKey | None, alternatives: Alternatives) -> bool:
    """Return whether a sum can ignore span names, of which there are ten times as many as services."""
    matched = (matcher.name for matchers in alternatives for matcher in matchers)
    return isinstance(key, KeepLabels) and {*key.names, *matched} <= set(SERVICE_LABELS)


async def _select_series(reader: Reader, counts: Counts, alternatives: Alternatives) -> Counts:
    is_selected = await select_labels(reader, counts.labels, alternatives)
    if is_selected.all():
        return counts
    indexes = np.flatnonzero(is_selected)
    rows = is_selected[counts.series]
    series = np.searchsorted(indexes, counts.series[rows])
    return replace(counts[rows], labels=[counts.labels[index] for index in indexes.tolist()], series=series)


async def _read_calls(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline
) -> Counts:
    context = scope_calls(context, metric)
    condition, parameters = await edge_condition(context, timeline.range, alternatives)
    query = EdgeQuery(
        measures=("stored", "calls", "errors", *_measures(metric)),
        start=_AT_NODES.format(start="unit_start"),
        where=condition,
        parameters=(*parameters.items(), ("nodes", tuple(timeline.nodes[:-1].tolist()))),
        by_environment=metric.is_reserved,
    )
    map_edges = await read_edges(
        context, timeline.range, query, can_use=timeline.fits, use_cache=False, needs_minutes=False
    )
    edges = map_edges.table
    needs_names = metric.measure == "server_ns" or ((edges.server_type == DATABASE) | is_unanswered(edges)).any()
    needs_names = needs_names or any(map(is_qualified, edges.names))
    node_names = await context.reader.fetch_node_names() if needs_names else NodeNames(frozenset(), frozenset())
    edges = await assign_nodes(context, map_edges, node_names.services)
    if naming := tuple(matchers for matchers in alternatives if any(map(names_server, matchers))):
        await warn_of_rare_peers(context.reader, edges, metric, naming, node_names)
    else:
        edges = await to_thread.run_sync(join_rare_peers, edges, map_edges.live)
    return await to_thread.run_sync(_count_calls, edges, node_names, metric, timeline)


def _measures(metric: SpanMetric) -> tuple[str, ...]:
    if metric.part == "value":
        return ()
    if metric.measure == "gap_ns":
        return ("gap_ns",)
    latencies = ("client_ns", "server_ns") if metric.measure == "server_ns" else ("client_ns",)
    counts = tuple(f"{latency}_{part}" for latency in latencies for part in ("count", "sum"))
    return (*counts, *latencies) if metric.part in ("bucket", "histogram") else counts


def _count_calls(edges: EdgeTable, node_names: NodeNames, metric: SpanMetric, timeline: Timeline) -> Counts:
    edges = show_peers(edges[edges.has_client], node_names)
    if metric.part == "value":
        edges = edges[edges.counts["stored"] > 0]
        value = edges.counts[metric.measure]
    else:
        edges = _choose_latency(edges, node_names, metric)
        edges = edges[edges.counts["count"] > 0]
        value = edges.counts["sum"] / SECOND_NS if metric.part in ("sum", "histogram") else edges.counts["count"]
    series, labels = label_calls(edges, metric)
    return Counts(labels, series, timeline.find_cells(edges.start), value, edges.latencies.get("durations"))


def _choose_latency(edges: EdgeTable, node_names: NodeNames, metric: SpanMetric) -> EdgeTable:
    """Return edges of the service map with the call durations that a metric needs.

    If a server sends no spans, the durations that its clients measured are used.
    """

    def take(rows: EdgeTable, latency: str) -> EdgeTable:
        return replace(
            rows,
            counts={part: rows.counts[f"{latency}_{part}"] for part in ("count", "sum")},
            latencies={"durations": rows.latencies[latency]} if latency in rows.latencies else {},
            exemplars={},
        )

    if metric.measure == "gap_ns":
        messages = edges[edges.connection == CONNECTIONS.index("messaging")]
        # Only the histogram of wait times is stored, so their sum has its error.
        waits = messages.latencies["gap_ns"]
        counts = {"gap_ns_count": waits.weights(), "gap_ns_sum": waits.sums()}
        return take(replace(messages, counts=counts), "gap_ns")
    if metric.measure == "client_ns" or not len(edges):
        return take(edges, "client_ns")
    sends_spans = (edges.server_type == SERVICE) & edges.has_name("server", node_names.services)
    return EdgeTable.concatenate([take(edges[sends_spans], "server_ns"), take(edges[~sends_spans], "client_ns")])


async def _read_spans(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline, *, by_service: bool
) -> Counts:
    selected = await select_span_rows(context, metric, alternatives, timeline.range)
    if by_service:
        selected = replace(
            selected, labels={name: sql for name, sql in selected.labels.items() if name in SERVICE_LABELS}
        )
    count = partial(_count_spans, list(selected.labels), metric, timeline)
    if rows := await read_from_summary(context, metric, selected, alternatives, timeline):
        return await to_thread.run_sync(count, rows.columns, rows.names) if rows.count else NO_COUNTS
    condition, parameters = build_condition(selected.labels, alternatives)
    red = select_red_source(timeline.range, context.settings.retention, context.reader.now, usable=timeline.fits)
    red = selected.view.of_rollups(red) if selected.view else red
    answer = await context.reader.raw(
        spans_sql(metric, selected, red.sql, condition),
        output="Native",
        settings={},
        **red.parameters,
        **parameters,
        nodes=timeline.nodes[:-1].tolist(),
    )
    names = Names()
    columns = await to_thread.run_sync(columns_of, answer, names)
    if not columns:
        return NO_COUNTS
    context.reader.rows_read += int(columns["rows"].sum())
    return await to_thread.run_sync(count, columns, list(names))


def spans_sql(metric: SpanMetric, selected: SpanRows, red: str, where: str) -> str:
    """Return an SQL query for the counts behind a metric, such as the number of spans by service and operation.

    red: a subquery for rollups of spans.
    """
    labels = ", ".join(f"toLowCardinality({sql}) AS {name}" for name, sql in selected.labels.items())
    measures, keys = _SPAN_MEASURES[metric.part].format(timed=selected.timed), [*selected.labels, "node"]
    each_code = ""
    if metric.measure == "client_errors":
        measures, keys = "code, sum(weight) AS requests", [*keys, "code"]
        each_code = " ARRAY JOIN mapKeys(client_errors) AS code, mapValues(client_errors) AS weight"
    elif metric.measure == "failed_ns":
        measures, where = "sumMap(r.failed_buckets) AS buckets", f"{where} AND notEmpty(r.failed_buckets)"
    # A view has no rows whose spans were all taken back.
    having = "HAVING sum(r.spans) != 0" if metric.measure == "duration_ns" and not selected.view else ""
    return f"""
SELECT
    {labels},
    {_AT_NODES.format(start="toUnixTimestamp(r.start)")} AS node,
    count() AS rows, {measures}
FROM ({red}
) AS r{each_code}
WHERE {selected.where} AND {where}
GROUP BY {", ".join(keys)} {having}
"""


def _count_spans(
    label_names: Sequence[str], metric: SpanMetric, timeline: Timeline, columns: Columns, names: Sequence[str]
) -> Counts:
    status = np.zeros(len(columns["node"]), np.int64)
    durations = _read_durations(columns) if "buckets.keys" in columns else None
    if metric.measure == "spans":
        # Sums of sampled spans can differ by a rounding error.
        successes = columns["requests"] - columns["errors"]
        value = np.concatenate([np.where(successes > 1e-6, successes, 0), columns["errors"]])
        columns = {name: np.tile(column, 2) for name, column in columns.items()}
        status = np.repeat([1, 2], len(status))
        columns = {name: column[value > 0] for name, column in columns.items()}
        status, value = status[value > 0], value[value > 0]
    elif "duration_sum" in columns:
        value = columns["duration_sum"] / metric.unit_ns
    elif durations is not None and metric.measure == "failed_ns":
        value = durations.sums() / metric.unit_ns  # only their histogram is stored
    else:
        value = columns["timed" if metric.measure == "duration_ns" else "requests"]
    codes = columns.get("code", np.zeros_like(status))
    keys = (*(columns[name] for name in label_names), status, codes)
    series, rows = group_rows(*keys)
    labels = [
        drop_empty(
            **{name: names[number] for name, number in zip(label_names, numbers, strict=True)},
            status_code=_STATUS_CODES[status_code],
            code=str(code or ""),
        )
        for *numbers, status_code, code in zip(*(key[rows].tolist() for key in keys), strict=True)
    ]
    return Counts(labels, series, timeline.find_cells(columns["node"]), value, durations)


def _read_durations(columns: Columns) -> Sketches:
    rows = columns["rows"].astype(np.int64)
    unknown, row = np.zeros(len(rows), np.uint64), np.repeat(np.arange(len(rows)), columns["buckets.lengths"])
    return Sketches(rows, unknown, unknown, row, columns["buckets.keys"], columns["buckets.values"])


async def _read_logs(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, timeline: Timeline
) -> Counts:
    condition, parameters = build_condition(_LOG_COLUMNS, alternatives)
    if context.reader.environment:
        context.reader.note_expiry("logs", timeline.range.start)
    sql = f"""
SELECT
    service, {SEVERITY_LEVEL} AS level, {_AT_NODES.format(start="toUnixTimestamp(minute)")} AS node,
    count() AS rows, sum({metric.measure})::Float64 AS value
FROM {_RECORDS_AS_COUNTS if context.reader.environment else "log_counts_1m"}
WHERE tenant = {{tenant:String}} AND minute >= toDateTime({{first:Int64}}) AND minute < toDateTime({{last:Int64}})
    AND toStartOfHour(minute) BETWEEN toStartOfHour(toDateTime({{first:Int64}}, 'UTC')) AND toDateTime({{last:Int64}})
    AND {condition}
GROUP BY service, level, node
"""
    *nodes, last = timeline.nodes.tolist()
    answer = await context.reader.raw(
        sql, output="Native", settings={}, **parameters, nodes=nodes, first=nodes[0], last=last
    )
    names = Names()
    columns = await to_thread.run_sync(columns_of, answer, names)
    if not columns:
        return NO_COUNTS
    context.reader.rows_read += int(columns["rows"].sum())
    series, rows = group_rows(columns["service"], columns["level"])
    services, pairs = list(names), zip(columns["service"][rows].tolist(), columns["level"][rows].tolist(), strict=True)
    labels = [{"service": services[service], "severity": SEVERITIES[level]} for service, level in pairs]
    return Counts(labels, series, timeline.find_cells(columns["node"]), columns["value"], None)
