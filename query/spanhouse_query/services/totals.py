"""Totals of requests in a time range, for each service or for each operation of a service."""

from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_calls.groups import group_rows
from spanhouse_calls.sketches import Sketches, bucket_midpoints
from spanhouse_runtime.units import SECOND_NS, ceil_div
from spanhouse_storage.columns import Columns, Names, columns_of

from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.services.minutes import Grouping, ServiceMinutes
from spanhouse_query.services.percentiles import (
    SKETCH_ERROR,
    STANDARD_QUANTILES,
    Latency,
    build_latency,
    percentile_intervals,
)
from spanhouse_query.services.rollups import CLIENT_ERRORS, RedSource
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Sample


class Key(NamedTuple):
    """The name of a service with an empty kind, or the name and kind of an operation."""

    name: str
    kind: str


@dataclass(frozen=True, slots=True)
class Subject:
    """What is added up: all services, or the operations or requests of one.

    keys: SQL for the columns `key_name` and `key_kind`. is_request: SQL for whether a row counts as requests.
    """

    keys: str
    is_request: str
    where: str = "true"
    service: str | None = None
    by: Grouping = "service"


def all_services() -> Subject:
    return Subject(_keys("service", "''"), is_request="entry")


def operations_of(service: str) -> Subject:
    return Subject(_keys("operation", "kind"), is_request="true", service=service, by="span")


def requests_of(service: str) -> Subject:
    return Subject(_keys("request", "kind"), is_request="true", where="entry", service=service, by="request")


def _keys(name: str, kind: str) -> str:
    return f"{name}::LowCardinality(String) AS key_name, {kind}::String::LowCardinality(String) AS key_kind"


@dataclass(frozen=True, slots=True)
class Steps:
    """Time steps that cover a range. The first may begin before it. start and length are in nanoseconds."""

    start: int
    length: int
    count: int

    @classmethod
    def covering(cls, time_range: TimeRange, unit: int, max_count: int) -> Steps:
        start = time_range.start // unit * unit
        units = ceil_div(time_range.end - start, unit)
        length = ceil_div(units, max_count) * unit
        return cls(start, length, ceil_div(time_range.end - start, length))


@dataclass(frozen=True, slots=True)
class Totals:
    """The requests of a service or operation. Times are in nanoseconds since 1970.

    spans: number of stored requests. requests, errors, client_errors: numbers before sampling.
    first_seen, last_seen: start of the first and last span, also if these are no requests.
    intervals: confidence intervals of the median and the p95.
    """

    spans: int
    requests: float
    errors: float
    client_errors: float
    first_request: int
    last_request: int
    first_seen: int
    last_seen: int
    requests_by_step: list[int]
    latency: Latency
    intervals: list[list[float]]
    apdex: float | None

    @property
    def error_ratio(self) -> float:
        return self.errors / self.requests if self.requests else 0.0

    @property
    def sample(self) -> Sample:
        return Sample(self.spans, self.requests, self.errors, self.latency.p95, self.intervals)


def totals_sql(subject: Subject, red: str) -> str:
    """Build the query for the totals, with the longest total duration first. red: subquery of a `RedSource`."""
    return f"""
WITH {subject.is_request} AS is_request
SELECT
    {subject.keys},
    count() AS rows,
    sumIf(r.spans, is_request)::UInt64 AS spans,
    sumIf(r.timed_spans, is_request)::UInt64 AS timed_spans,
    sumIf(r.requests, is_request)::Float64 AS requests,
    sumIf(r.errors, is_request)::Float64 AS errors,
    sumIf({CLIENT_ERRORS}, is_request)::Float64 AS client_errors,
    toUnixTimestamp64Nano(minIf(r.first_seen, is_request)) AS first_request,
    toUnixTimestamp64Nano(maxIf(r.last_seen, is_request)) AS last_request,
    toUnixTimestamp64Nano(min(r.first_seen)) AS first_seen,
    toUnixTimestamp64Nano(max(r.last_seen)) AS last_seen,
    least(minIf(duration_min, is_request), {MAX_DURATION})::UInt64 AS smallest,
    least(maxIf(duration_max, is_request), {MAX_DURATION})::UInt64 AS largest,
    sumMapIf(buckets, is_request)::Map(Int16, Float64) AS histogram,
    sumMapIf(
        map(intDiv(toUnixTimestamp(r.start) - {{from_s:UInt32}}, {{step_s:UInt32}})::UInt32, r.requests), is_request
    )::Map(UInt32, Float64) AS steps
FROM ({red}
) AS r
WHERE {subject.where}
GROUP BY key_name, key_kind
ORDER BY sumIf(duration_sum, is_request) DESC, key_name, key_kind
"""


async def read_totals(
    reader: Reader, subject: Subject, red: RedSource, steps: Steps, apdex_t: int = 0
) -> dict[Key, Totals]:
    """Return the totals, with the longest total duration first. apdex_t: Apdex threshold in nanoseconds."""
    bound = {
        **red.parameters,
        "from_s": steps.start // SECOND_NS,
        "step_s": steps.length // SECOND_NS,
    }
    names = Names()
    columns = columns_of(await reader.raw(totals_sql(subject, red.sql), output="Native", settings=None, **bound), names)
    if not columns:
        return {}
    reader.rows_read += int(columns["rows"].sum())
    return await to_thread.run_sync(_parse, columns, list(names), steps.count, apdex_t)


def _parse(columns: Columns, names: list[str], step_count: int, apdex_t: int) -> dict[Key, Totals]:
    """Evaluate the histograms here, which takes a fraction of the time that ClickHouse needs to plan it."""
    rows = np.arange(len(columns["spans"]))
    sketches = Sketches(
        columns["timed_spans"].astype(np.int64),
        columns["smallest"],
        columns["largest"],
        np.repeat(rows, columns["histogram.lengths"]),
        columns["histogram.keys"],
        columns["histogram.values"],
    )
    by_step = np.zeros((len(rows), step_count))
    by_step[np.repeat(rows, columns["steps.lengths"]), columns["steps.keys"]] = columns["steps.values"]
    keys = zip(columns["key_name"].tolist(), columns["key_kind"].tolist(), strict=True)
    totals = _build_totals(columns, sketches, by_step, apdex_t)
    return {Key(names[name], names[kind]): row for (name, kind), row in zip(keys, totals, strict=True)}


def add_up_services(minutes: ServiceMinutes, steps: Steps, apdex_t: int = 0) -> dict[Key, Totals]:
    """Return the same as `read_totals`, for the services or operations of some minutes."""
    counts, names = minutes.counts, minutes.names
    if not len(counts):
        return {}
    group, rows = group_rows(counts.service, counts.operation, counts.kind)
    columns, sketches = minutes.add_up(group, len(rows))
    cell = group * steps.count + (minutes.starts - steps.start) // steps.length
    by_step = np.bincount(cell, counts.requests, len(rows) * steps.count).reshape(-1, steps.count)
    keys = [
        Key(names[operation] if names[kind] else names[service], names[kind])
        for service, operation, kind in zip(
            counts.service[rows], counts.operation[rows], counts.kind[rows], strict=True
        )
    ]
    totals, durations = _build_totals(columns, sketches, by_step, apdex_t), columns["duration_sum"].tolist()
    return {keys[row]: totals[row] for row in sorted(range(len(keys)), key=lambda row: (-durations[row], keys[row]))}


def _build_totals(columns: Columns, sketches: Sketches, by_step: NDArray[Any], apdex_t: int) -> list[Totals]:
    percentiles = np.round(sketches.quantiles(STANDARD_QUANTILES)).astype(np.int64).tolist()
    latencies = zip(percentiles, sketches.n.tolist(), sketches.largest.tolist(), strict=True)
    counts = ("spans", "requests", "errors", "client_errors")
    times = ("first_request", "last_request", "first_seen", "last_seen")
    totals = map(
        Totals,
        *(columns[name].tolist() for name in (*counts, *times)),
        np.round(by_step).astype(np.int64).tolist(),
        [build_latency(values, n, largest, SKETCH_ERROR) for values, n, largest in latencies],
        np.stack(list(percentile_intervals("", sketches).values()), axis=1).tolist(),
        _compute_apdex(sketches, apdex_t),
        strict=True,
    )
    return list(totals)


def _compute_apdex(sketches: Sketches, threshold: int) -> list[float | None]:
    durations = bucket_midpoints(sketches.bucket)
    score = (durations <= threshold) / 2 + (durations <= 4.0 * threshold) / 2
    scores = np.bincount(sketches.row, sketches.weight * score, len(sketches.n)).tolist()
    return [score / total if total else None for score, total in zip(scores, sketches.weights().tolist(), strict=True)]
