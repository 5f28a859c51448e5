"""The requests of each service or operation in each minute, from which short ranges are added up."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls.groups import Integers
from spanhouse_calls.sketches import Sketches
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.columns import Flags, Names, Table, columns_of

from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import CLIENT_ERRORS, RedSource
from spanhouse_query.services.summary import Summary, SummaryRows, read_summary
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.tiers import MINUTE_TIER, TierRange, finest_tier
from spanhouse_query.store_access.time_range import MAX_INT64, TimeRange

_SUMS = f"""
    sumIf(r.spans, {{is_request}}) AS spans,
    sumIf(r.timed_spans, {{is_request}}) AS timed_spans,
    sumIf(r.requests, {{is_request}}) AS requests,
    sumIf(r.errors, {{is_request}}) AS errors,
    sumIf({CLIENT_ERRORS}, {{is_request}}) AS client_errors,
    sumIf(r.duration_sum, {{is_request}}) AS duration_sum,
    toUnixTimestamp64Nano(minIf(r.first_seen, {{is_request}})) AS first_request,
    toUnixTimestamp64Nano(maxIf(r.last_seen, {{is_request}})) AS last_request,
    toUnixTimestamp64Nano(min(r.first_seen)) AS first_seen,
    toUnixTimestamp64Nano(max(r.last_seen)) AS last_seen,
    minIf(duration_min, {{is_request}})::UInt64 AS smallest,
    maxIf(duration_max, {{is_request}})::UInt64 AS largest,
    sumMapIf(buckets, {{is_request}})::Map(Int16, Float64) AS histogram"""
_MAX_ROWS = 10_000  # of up to 4 KB
_SERVICES = Summary((("service", "r.service"),), _SUMS.format(is_request="entry"), _MAX_ROWS)
_OPERATIONS = Summary(
    (("service", "r.service"), ("operation", "r.operation"), ("kind", "r.kind")),
    _SUMS.format(is_request="true"),
    _MAX_ROWS // 2,
)
_REQUESTS = replace(
    _OPERATIONS, keys=(("service", "r.service"), ("operation", "r.request"), ("kind", "r.kind")), where="entry"
)
type Grouping = Literal["service", "span", "request"]


@dataclass(frozen=True, slots=True)
class Counts(Table):
    """The columns of ServiceMinutes, apart from the histograms.

    start: unix seconds. service, operation, kind: positions in a list of names. For a service, the last two name "".
    """

    start: NDArray[np.uint32]
    service: NDArray[np.uint32]
    operation: NDArray[np.uint32]
    kind: NDArray[np.uint32]
    spans: NDArray[np.uint64]
    requests: NDArray[np.float64]
    errors: NDArray[np.float64]
    client_errors: NDArray[np.float64]
    duration_sum: NDArray[np.float64]
    first_request: Integers
    last_request: Integers
    first_seen: Integers
    last_seen: Integers


@dataclass(frozen=True, slots=True)
class ServiceMinutes:
    """A row for each minute and service with spans, or for each minute and operation of one service.

    The row of a service counts its requests, and that of an operation all its spans.
    """

    names: Sequence[str]
    counts: Counts
    sketches: Sketches

    @property
    def starts(self) -> Integers:
        """The start of each row's minute in nanoseconds since 1970."""
        return self.counts.start.astype(np.int64) * SECOND_NS

    def __getitem__(self, rows: Flags) -> ServiceMinutes:
        return ServiceMinutes(self.names, self.counts[rows], self.sketches[rows])

    def within(self, time_range: TimeRange) -> ServiceMinutes:
        return self[(self.starts >= time_range.start) & (self.starts < time_range.end)]

    def as_one_service(self) -> ServiceMinutes:
        """Return the same rows, all with the service name ""."""
        empty = np.zeros_like(self.counts.service)
        return ServiceMinutes([""], replace(self.counts, service=empty, operation=empty, kind=empty), self.sketches)

    def add_up(self, group: Integers, groups: int) -> tuple[dict[str, NDArray[Any]], Sketches]:
        """Return the sums and the extreme times of each group of rows, and its sketch. group: that of each row."""
        counts, sketches = self.counts, self.sketches.merge(group, groups)

        def reduce(function: np.ufunc, initial: int, values: Integers) -> Integers:
            result = np.full(groups, initial)
            function.at(result, group, values)
            return result

        first_request = reduce(np.minimum, MAX_INT64, np.where(counts.spans > 0, counts.first_request, MAX_INT64))
        spans = np.bincount(group, counts.spans, groups).astype(np.int64)
        sums = ("requests", "errors", "client_errors", "duration_sum")
        return {
            **{name: np.bincount(group, getattr(counts, name), groups) for name in sums},
            "spans": spans,
            "first_request": np.where(spans > 0, first_request, 0),
            "last_request": reduce(np.maximum, 0, counts.last_request),
            "first_seen": reduce(np.minimum, MAX_INT64, counts.first_seen),
            "last_seen": reduce(np.maximum, 0, counts.last_seen),
        }, sketches


async def read_service_minutes(
    context: RequestContext, time_range: TimeRange, view: RequestView, *, by: Grouping = "service"
) -> ServiceMinutes | None:
    """Return the minutes of a range of whole minutes. Return None if it has none, or too many to cache them.

    by: `span` and `request` read the operations or the requests of the view's service.
    """
    if finest_tier(time_range.start, context.settings.retention, context.reader.now) is not MINUTE_TIER:
        return None
    summaries = {"service": _SERVICES, "span": _OPERATIONS, "request": _REQUESTS}
    summary = replace(summaries[by], view=view)
    rows = await read_summary(context.reader, summary, [TierRange(MINUTE_TIER, time_range)])
    return _from_rows(rows) if rows else None


async def read_service_steps(reader: Reader, red: RedSource, start: int, step: int) -> ServiceMinutes | None:
    """Return a row for each service and step instead of each minute, without the cache. Times are in nanoseconds."""
    sql = f"""
SELECT
    toUInt32(toUInt32(r.start) - (toUInt32(r.start) - {{from_s:UInt32}}) % {{step_s:UInt32}}) AS start,
    r.service::LowCardinality(String) AS service,
    {_SERVICES.measures}
FROM ({red.sql}
) AS r
GROUP BY start, service
"""
    bound = {**red.parameters, "from_s": start // SECOND_NS, "step_s": step // SECOND_NS}
    return await to_thread.run_sync(_parse, await reader.raw(sql, output="Native", settings=None, **bound))


def _parse(answer: bytes) -> ServiceMinutes | None:
    names = Names()
    columns = columns_of(answer, names)
    return _from_rows(SummaryRows(list(names), columns))


def _from_rows(rows: SummaryRows) -> ServiceMinutes | None:
    if not rows.count:
        return None
    names = Names(*rows.names)
    empty = names.numbers([""]).repeat(rows.count)
    columns = {"operation": empty, "kind": empty, **rows.columns}
    sketches = Sketches(
        columns["timed_spans"].astype(np.int64),
        np.minimum(columns["smallest"], np.uint64(MAX_DURATION)),
        np.minimum(columns["largest"], np.uint64(MAX_DURATION)),
        np.repeat(np.arange(len(columns["spans"])), columns["histogram.lengths"]),
        columns["histogram.keys"],
        columns["histogram.values"],
    )
    return ServiceMinutes(list(names), Counts(**{name: columns[name] for name in Counts.__slots__}), sketches)
