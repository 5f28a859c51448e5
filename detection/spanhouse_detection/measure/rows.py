"""Totals of requests and calls for each minute or hour. Times are unix seconds."""

import math
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import compress, pairwise

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls import EdgeTable
from spanhouse_calls.groups import group_rows
from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE
from spanhouse_calls.spans import MESSAGING, USER
from spanhouse_query.interface.rollups import (
    IS_NO_CHECK,
    RequestView,
    assign_nodes,
    join_rare_peers,
    read_edges,
    select_red_source,
    show_peers,
)
from spanhouse_query.interface.series import Floats, Integers
from spanhouse_query.interface.services import EdgeQuery
from spanhouse_query.interface.tenant_data import InexactCalls, RequestContext, TimeRange
from spanhouse_runtime.units import DAY_S, HOUR_S, SECOND_NS, round_up
from spanhouse_storage.columns import Names, columns_of

from spanhouse_detection.measure.request_metrics import count_requests

type Key = tuple[str, ...]
"""The label values of a series. The first is the name of a node, and the second is its environment."""
CLIENT_ERROR_CODES = ("401", "403", "404", "429")

_BYTES_PER_KEY = 200
_MILLISECOND_BUCKET = math.log2(1e6) * BUCKETS_PER_OCTAVE - 0.5
_MICROSECOND_BUCKET = 10 * BUCKETS_PER_OCTAVE
_LOG = f"(greatest(%s, {_MICROSECOND_BUCKET}) - {_MILLISECOND_BUCKET}) / {BUCKETS_PER_OCTAVE}"
"""SQL for the binary logarithm of the milliseconds of a bucket."""
_BUCKETS = "mapKeys(r.buckets), mapValues(r.buckets)"
# The lower end of the confidence interval of the p95, so that a few slow requests do not move it.
_P95_RANK = "timed * greatest(0.5, 0.95 - 0.3 / sqrt(timed_stored) - 0.5 / timed_stored)"
_P95_INDEX = f"arrayFirstIndex(sum -> sum >= {_P95_RANK}, arrayCumSum(mapValues(mapSort(sumMap(r.buckets)))))"
_COLUMNS = {
    "stored": "sum(r.spans)",
    "requests": "sum(r.requests)",
    "errors": "sum(r.errors)",
    "first_second": "min(r.first_seen)::Float64 - period",
    "last_second": "max(r.last_seen)::Float64 - period",
    "timed_stored": "sum(r.timed_spans)",
    "timed": "sum(r.timed_requests)",
    "logs": f"sum(arraySum((bucket, weight) -> weight * {_LOG % 'bucket'}, {_BUCKETS}))",
    "squares": f"sum(arraySum((bucket, weight) -> weight * pow({_LOG % 'bucket'}, 2), {_BUCKETS}))",
    "milliseconds": "sum(r.duration_sum) / 1e6",
    "longest": "max(r.duration_max) / 1e6",
    "p95_log": _LOG % f"mapKeys(mapSort(sumMap(r.buckets)))[{_P95_INDEX}]",
    **{f"code_{code}": f"sum(r.client_errors[{code}])" for code in CLIENT_ERROR_CODES},
}
_LABELS = {"service": "r.service", "environment": "r.environment", "request": "r.request", "span_name": "r.operation"}


@dataclass(frozen=True, slots=True)
class Source:
    """What is read with one statement."""

    labels: tuple[str, ...]
    columns: tuple[str, ...] = ()
    has_spans: bool = True


_COUNTS, _TIMED = ("stored", "requests", "errors"), ("timed_stored", "timed")
REQUESTS = Source(tuple(_LABELS), (*_COUNTS, *_TIMED, "logs", "squares", "milliseconds", "longest"))
SERVICES = Source(
    ("service", "environment"), (*_COUNTS, *_TIMED, "p95_log", *(f"code_{code}" for code in CLIENT_ERROR_CODES))
)
OUTCOMES = Source(("service", "environment"), (*_COUNTS, "last_second"))
REQUEST_METRICS = Source(OUTCOMES.labels, OUTCOMES.columns, has_spans=False)
ACTIVITY = Source(("service", "environment"), ("requests", "first_second", "last_second"))
CALLS = Source(("client", "environment", "server"), _COUNTS)
MESSAGES = Source(CALLS.labels, (*_COUNTS, *_TIMED, "logs", "squares", "is_sent"))


@dataclass(frozen=True, slots=True)
class Rows:
    """series: the index in `keys` of each row. A series can have several rows with one start."""

    keys: Sequence[Key]
    series: Integers
    start: Integers
    columns: Mapping[str, Floats]

    @classmethod
    def empty(cls, source: Source) -> Rows:
        return cls([], np.zeros(0, np.int64), np.zeros(0, np.int64), dict.fromkeys(source.columns, np.zeros(0)))

    @property
    def nbytes(self) -> int:
        arrays = (self.series, self.start, *self.columns.values())
        return sum(array.nbytes for array in arrays) + _BYTES_PER_KEY * len(self.keys)

    def between(self, start: int, end: int) -> Rows:
        rows = (self.start >= start) & (self.start < end)
        columns = {name: column[rows] for name, column in self.columns.items()}
        return Rows(self.keys, self.series[rows], self.start[rows], columns)

    def select(self, keys: Container[Key]) -> Rows:
        """Return only some series, and only their keys."""
        is_kept = np.array([key in keys for key in self.keys], np.bool_)
        rows, numbers = is_kept[self.series], np.cumsum(is_kept) - 1
        columns = {name: column[rows] for name, column in self.columns.items()}
        return Rows(list(compress(self.keys, is_kept)), numbers[self.series[rows]], self.start[rows], columns)


@dataclass(slots=True)
class RowReader:
    """newest: a time that no span is later than. shares: whether rows are kept for other measures of their source."""

    newest: float = math.inf
    shares: bool = False
    _results: dict[tuple[Source, str | None, range], tuple[Rows, InexactCalls | None]] = field(default_factory=dict)

    async def read(
        self, context: RequestContext, source: Source, periods: range, nodes: frozenset[str] = frozenset()
    ) -> Rows:
        """Return the totals of some minutes or hours. nodes: if there are any, other series may be left out."""
        if not periods or (source.has_spans and periods.start > self.newest):
            return Rows.empty(source)
        environment = context.reader.environment
        for (own_source, own_environment, own), (rows, inexact_calls) in self._results.items():
            is_alike = (own_source, own_environment, own.step) == (source, environment, periods.step)
            if is_alike and periods[0] in own and periods[-1] in own:
                context.reader.record_inexact_calls(inexact_calls)
                return rows if own == periods else rows.between(periods.start, periods.stop)
        rows = await read_rows(context, source, periods, nodes)
        if self.shares and not nodes:
            self._results[source, environment, periods] = rows, context.reader.inexact_calls
        return rows


async def read_rows(
    context: RequestContext, source: Source, periods: range, nodes: frozenset[str], judged_at: int | None = None
) -> Rows:
    """judged_at: a later time whose roles of services apply. By default, those of the periods do."""
    if source is REQUEST_METRICS:
        return await _read_metrics(context, periods)
    if source in (CALLS, MESSAGES):
        return await _read_calls(context, source, periods)
    roles_range = _to_range(periods if judged_at is None else range(judged_at, judged_at + 1))
    view = await RequestView.read(context, roles_range)
    return await _read_requests(context, view, source, periods, nodes)


def _to_range(periods: range) -> TimeRange:
    return TimeRange(periods.start * SECOND_NS, periods.stop * SECOND_NS)


async def _read_requests(
    context: RequestContext, view: RequestView, source: Source, periods: range, nodes: frozenset[str]
) -> Rows:
    # The histograms of two days of 1,500 services do not fit into the memory of one query.
    is_large = "p95_log" in source.columns and periods.step == HOUR_S and not nodes
    midnights = range(round_up(periods.start + 1, DAY_S), periods.stop, DAY_S) if is_large else ()
    parts = (range(start, end, periods.step) for start, end in pairwise([periods.start, *midnights, periods.stop]))
    answers = [await _query_requests(context, view, source, part, nodes) for part in parts]

    def parse() -> Rows:
        names = Names()
        if not (tables := [table for answer in answers if (table := columns_of(answer, names))]):
            return Rows.empty(source)
        columns = {name: np.concatenate([table[name] for table in tables]) for name in tables[0]}
        labels = [(list(names), columns[name]) for name in source.labels]
        return _build_rows(labels, columns["period"], {name: columns[name] for name in source.columns})

    return await to_thread.run_sync(parse)


async def _query_requests(
    context: RequestContext, view: RequestView, source: Source, periods: range, nodes: frozenset[str]
) -> bytes:
    reader, step = context.reader, periods.step * SECOND_NS
    red = view.of_rollups(select_red_source(_to_range(periods), context.settings.retention, reader.now, step=step))
    # Without an order, the result has hundreds of blocks, each with its own dictionary of names.
    sql = f"""
SELECT
    {", ".join(f"toLowCardinality({_LABELS[name]}) AS {name}" for name in source.labels)},
    toUInt32(intDiv(toUInt32(r.start), {periods.step}) * {periods.step}) AS period,
    {", ".join(f"toFloat32({_COLUMNS[name]}) AS {name}" for name in source.columns)}
FROM ({red.sql}
) AS r
WHERE r.entry AND {IS_NO_CHECK} AND {"r.service IN {nodes:Array(String)}" if nodes else "true"}
GROUP BY period, {", ".join(source.labels)}
ORDER BY period
"""
    return await reader.raw(sql, output="Native", settings={}, **red.parameters, nodes=sorted(nodes))


async def _read_metrics(context: RequestContext, periods: range) -> Rows:
    if not (counts := await count_requests(context, periods)):
        return Rows.empty(REQUEST_METRICS)
    totals = np.array(list(counts.values()))
    series, period = np.nonzero(totals[:, 0])
    requests, errors = totals[series, :, period].T
    last_second = np.full(len(series), float(periods.step))
    columns = {"stored": requests, "requests": requests, "errors": errors, "last_second": last_second}
    return Rows(list(counts), series, periods.start + period * periods.step, columns)


async def _read_calls(context: RequestContext, source: Source, periods: range) -> Rows:
    context = replace(context, shows_sidecars=False)
    query = EdgeQuery(
        measures=("stored", "calls", "errors"),
        start=f"toUInt32(intDiv(unit_start, {periods.step}) * {periods.step})",
        step=periods.step * SECOND_NS,
        by_environment=True,
    )
    if source is MESSAGES:
        query = replace(query, measures=(*query.measures, "gap_ns"), where="connection = 'messaging'")
    map_edges = await read_edges(context, _to_range(periods), query, use_cache=False, only_messages=source is MESSAGES)
    node_names = await context.reader.fetch_node_names()
    assigned = await assign_nodes(context, map_edges, node_names.services)

    def build() -> Rows:
        edges = assigned[assigned.has_client & (assigned.client_type != USER)]
        if source is MESSAGES:
            edges = edges[(edges.client_type == MESSAGING) | (edges.server_type == MESSAGING)]
        if not len(edges):
            return Rows.empty(source)
        edges = show_peers(join_rare_peers(edges, map_edges.live), node_names)
        columns = {
            "stored": edges.counts["stored"],
            "requests": edges.counts["calls"],
            "errors": edges.counts["errors"],
        }
        labels = [(edges.names, edges.client), (edges.environments, edges.environment), (edges.names, edges.server)]
        start = edges.start // periods.step * periods.step
        return _build_rows(labels, start, columns | (_count_waits(edges) if source is MESSAGES else {}))

    return await to_thread.run_sync(build)


def _count_waits(edges: EdgeTable) -> dict[str, Floats]:
    waits = edges.latencies["gap_ns"]
    logs = (np.maximum(waits.bucket, _MICROSECOND_BUCKET) - _MILLISECOND_BUCKET) / BUCKETS_PER_OCTAVE
    return {
        "timed_stored": waits.n.astype(np.float64),
        "timed": waits.weights(),
        "logs": replace(waits, weight=waits.weight * logs).weights(),
        "squares": replace(waits, weight=waits.weight * logs**2).weights(),
        "is_sent": (edges.server_type == MESSAGING).astype(np.float64),
    }


def _build_rows(
    labels: Sequence[tuple[Sequence[str], NDArray[np.integer]]], start: NDArray[np.integer], columns: dict[str, Floats]
) -> Rows:
    """labels: for each label, its texts and the index among them of each row."""
    series, first = group_rows(*(numbers for _, numbers in labels))
    values = ([texts[number] for number in numbers[first].tolist()] for texts, numbers in labels)
    return Rows(list(zip(*values, strict=True)), series, start.astype(np.int64), columns)
