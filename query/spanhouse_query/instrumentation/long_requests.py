"""The finding for long polls and unmarked streams, whose life counts as the latency of their service.

`chat` answers 900 requests in 20 ms, and holds 100 of `GET /poll` for 30 s. So its p95 is 30 s instead of 20 ms.
If `GET /poll` has taken that long since its first request, or for a week, the finding proposes to declare it a stream.
If it took 20 ms until yesterday, or mostly fails, it has a fault, which such a rule would hide. In a service that only
runs jobs or consumes messages, long ones are the work that its latency is about.
"""

import math
from collections.abc import Mapping, Sequence
from itertools import accumulate
from typing import Any

from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE
from spanhouse_runtime.units import DAY_NS, MINUTE_NS, SECOND_NS, humanize_duration

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.instrumentation.findings import Occurrence
from spanhouse_query.services.percentiles import SKETCH_FUNCTIONS, sketch_percentiles_sql
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import RedSource, select_red_source
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

_LONG = 10 * SECOND_NS
_HISTORY = 7 * DAY_NS
_MIN_SPANS, _MIN_FACTOR, _MAX_OPERATIONS = 3, 10, 20
_PERCENTILES = (50, 95, 99)
# Long polls return at once if there is news, so a quarter of long ones is enough.
_MIN_LONG_SHARE = 0.25

_FIRST_LONG_BUCKET = math.ceil(math.log2(_LONG) * BUCKETS_PER_OCTAVE) - 1
_LONG_REQUESTS = f"sum(arraySum(mapValues(mapFilter((bucket, _) -> bucket >= {_FIRST_LONG_BUCKET}, r.buckets))))"
_OPERATION = "(r.service::String, r.operation::String)"
_SELECTED = "arrayZip({services:Array(String)}, {operations:Array(String)})"
_CANDIDATES_SQL = f"""
SELECT r.service::String AS service, r.operation::String AS operation, sum(r.timed_spans) AS stored,
    sum(r.timed_requests) AS total, {_LONG_REQUESTS} AS long,
    toUnixTimestamp64Nano(maxIf(r.last_seen, r.duration_max >= {_LONG})) AS last_long
FROM (%s
) AS r
WHERE r.entry
GROUP BY service, operation
HAVING long >= {_MIN_LONG_SHARE} * total AND long * stored >= {_MIN_SPANS} * total AND total > 2 * sum(r.errors)
ORDER BY long DESC, service, operation
"""
_HISTORY_SQL = f"""
SELECT {_OPERATION} AS key, toUInt32(r.start) AS period, sum(r.timed_requests) AS total, {_LONG_REQUESTS} AS long
FROM (%s
) AS r
WHERE r.entry AND r.service IN {{services:Array(String)}} AND has({_SELECTED}, key)
GROUP BY key, period
ORDER BY period
"""
_QUANTILES = [percentile / 100 for percentile in _PERCENTILES]
_WITH, _WITHOUT = (
    sketch_percentiles_sql(_QUANTILES, buckets=f"{name}_buckets", n=f"{name}_count", smallest="0", largest="largest")
    for name in ("all", "other")
)
_PERCENTILES_SQL = f"""
WITH {SKETCH_FUNCTIONS}
SELECT service, {_WITH} AS with_long, {_WITHOUT} AS without_long FROM
(
    WITH NOT has({_SELECTED}, {_OPERATION}) AS is_other
    SELECT r.service::String AS service, max(r.duration_max) AS largest,
        sumMap(r.buckets) AS all_buckets, sum(r.timed_requests) AS all_count,
        sumMapIf(r.buckets, is_other) AS other_buckets, sumIf(r.timed_requests, is_other) AS other_count
    FROM (%s
    ) AS r
    WHERE r.entry AND r.service IN {{services:Array(String)}}
    GROUP BY service
    HAVING other_count >= {_MIN_SPANS} AND max(r.kind = 'server' OR r.kind != 'consumer' AND r.entry_type = 'remote')
)
"""
_EXAMPLE_SQL = f"""
SELECT lower(hex(trace_id)) AS trace, lower(hex(span_id)) AS span FROM spans_v2
WHERE {SPANS_IN_RANGE} AND service = {{service:String}} AND name = {{operation:String}} AND duration >= {_LONG}
ORDER BY ts DESC, span LIMIT 1
"""

type _Row = Mapping[str, Any]


async def find_long_requests(context: RequestContext, window: TimeRange, service: str) -> list[Occurrence]:
    """service: the only one to examine, unless it is empty."""
    if window.start >= window.end:  # its spans have expired
        return []
    reader, retention = context.reader, context.settings.retention
    view = await RequestView.read(context, window, service=service or None)
    red = view.of_rollups(select_red_source(window, retention, reader.now))
    if not (candidates := await reader.rows(_CANDIDATES_SQL % red.sql, red.parameters)):
        return []
    history = TimeRange(max(0, window.start - _HISTORY), window.end)
    # Minutes show the change of an operation that is only a few hours old.
    by_minute = select_red_source(history, retention, reader.now, usable=lambda _, start: start < window.end - DAY_NS)
    operations = await _select_always_long(reader, view.of_rollups(by_minute), candidates)
    rows = await reader.rows(_PERCENTILES_SQL % red.sql, red.parameters | _bind(operations)) if operations else []
    effects = {row["service"]: effect for row in rows if (effect := _describe_effect(row))}
    occurrences = []
    for operation in [row for row in operations if row["service"] in effects][:_MAX_OPERATIONS]:
        occurrences += await _report(reader, operation, effects[operation["service"]])
    return occurrences


def _bind(operations: Sequence[_Row]) -> dict[str, list[str]]:
    return {"services": [row["service"] for row in operations], "operations": [row["operation"] for row in operations]}


async def _select_always_long(reader: Reader, history: RedSource, operations: Sequence[_Row]) -> list[_Row]:
    """Leave out the operations that clearly lacked long requests until some time."""
    periods: dict[tuple[str, ...], list[_Row]] = {(row["service"], row["operation"]): [] for row in operations}
    for row in await reader.rows(_HISTORY_SQL % history.sql, history.parameters | _bind(operations)):
        periods[tuple(row["key"])].append(row)

    def was_fast(rows: Sequence[_Row]) -> bool:
        totals, long = (accumulate([row[name] for row in rows]) for name in ("total", "long"))
        return any(
            count < _MIN_LONG_SHARE / 2 * (total - _MIN_SPANS) for total, count in zip(totals, long, strict=True)
        )

    return [row for row in operations if not was_fast(periods[row["service"], row["operation"]])]


def _describe_effect(service: _Row) -> str | None:
    for percentile, actual, other in zip(_PERCENTILES, service["with_long"], service["without_long"], strict=True):
        if actual >= max(_LONG, _MIN_FACTOR * other):
            durations = f"{humanize_duration(actual)} instead of {humanize_duration(other)}"
            return f"The p{percentile} of the service is {durations}."
    return None


async def _report(reader: Reader, operation: _Row, effect: str) -> list[Occurrence]:
    """Return the finding with an example. There is none if no span has this name, as for `(other)`."""
    service, name, last = operation["service"], operation["operation"], operation["last_long"]
    # The latest span of a row may be a short one.
    around = range_parameters(TimeRange(max(0, last - 10 * MINUTE_NS), last + SECOND_NS))
    examples = await reader.rows(_EXAMPLE_SQL, around, service=service, operation=name)
    text = f'Requests of "{name}" have always lasted long. {effect} The rule for them is "{service}:{name}=stream".'
    count = round(operation["stored"] * operation["long"] / operation["total"])
    return [
        Occurrence("long_requests", service, row["trace"], row["span"], text, subject=name, spans=count)
        for row in examples
    ]
