"""The services whose figures have changed, because an upgrade has brought entry types and failures without a status.

Earlier rows have the entry type `unknown`. Say that the first collector is upgraded at 12:00, and the last at 12:20:

    service   earlier rows, 11:20 to 12:20      new rows, 12:00 to 12:10 and 12:22 to 12:32
    proxy     no errors                         27 % fail, all without a status               recounted
    tools     each `POST /mcp` is a request     none of them is                               recounted
    cart      no errors                         no errors                                     keeps its history

So the history of `proxy` and `tools` begins at 12:20. Only these first minutes decide: if `cart` fails without a
status at 13:20, that is an outage. Those after the last collector count too, because the first one may have got few
spans of a service. Shares of an operation's spans are compared, so more or less traffic changes nothing.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from spanhouse_runtime.units import HOUR_NS, MINUTE_NS, SECOND_NS

from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import build_red_source
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.roles import Roles, Upgrade, read_roles
from spanhouse_query.store_access.tiers import MINUTE_TIER, TierRange
from spanhouse_query.store_access.time_range import TimeRange

_FIRST_MINUTES, _EARLIER_MINUTES = 10 * MINUTE_NS, HOUR_NS
# Without earlier rows for so long, the last collector that writes them has stopped.
_SILENCE = 2 * MINUTE_NS
# While both releases run, the mix of their rows changes. A mix that lasts longer than this is what is usual.
_LONGEST_ROLLOUT = HOUR_NS
# Built-in rules alert if 2 % of a route fail, and twice as many as usual.
_MAX_IMPLIED_SHARE, _MAX_IMPLIED_ERRORS = 0.01, 0.2
# So many requests can move the p95.
_MAX_MOVED_SHARE = 0.05

# The counts are those of all spans, of requests, of requests with a latency, and of those with a name of their own.
_SQL = """
WITH
    toUInt32(r.start) AS minute, indexOf({services:Array(String)}, r.service::String) AS position,
    arrayMap(times -> times[position], {times:Array(Array(Int64))}) AS time, r.entry_type = 'unknown' AS is_earlier,
    [r.spans, r.spans * r.entry, r.timed_spans * r.entry, r.spans * (r.entry AND r.request != r.operation)] AS counts
SELECT
    r.service::String AS name, r.kind::String AS span_kind,
    sumForEachIf(counts, is_earlier) AS earlier, sumForEachIf(counts, NOT is_earlier) AS later,
    sumIf(r.requests, NOT is_earlier) AS total, sumIf(r.errors, NOT is_earlier) AS failed,
    sum(r.implied_errors) AS implied
FROM (%s
) AS r
WHERE position > 0 AND if(is_earlier, minute >= time[1], minute < time[2] OR minute >= time[3] AND minute < time[4])
GROUP BY name, span_kind, r.operation
"""

type _Row = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Recounts:
    """When the history of services begins, in unix nanoseconds. During a rolling upgrade, that is in the future.

    requests: for the requests of a service, and the calls that it answers.
    calls: for the calls that a service makes.
    first_minutes: those of the tenant. A request or peer that first appears in them may only have become visible.
    """

    requests: Mapping[str, int] = field(default_factory=dict)
    calls: Mapping[str, int] = field(default_factory=dict)
    first_minutes: TimeRange | None = None


async def read_recounts(reader: Reader, time_range: TimeRange, *, may_be_old: bool = False) -> Recounts:
    """Return the recounts of an upgrade in a time range, or shortly before it."""
    roles = await read_roles(reader, time_range, may_be_old=may_be_old)
    upgrades = {name: upgrade for name, upgrade in roles.upgrades.items() if upgrade.first_new < time_range.end}
    if not upgrades:
        return Recounts()
    starts = {name: _find_start_of_history(upgrade, reader.now) for name, upgrade in upgrades.items()}
    requests, calls = {}, {}
    for name, operations in (await _read_operations(reader, roles, upgrades)).items():
        service = roles.workloads.get(name, name)
        has_requests = service == name or name in roles.sidecars_until
        failing = [row for row in operations if _has_implied_errors(row)]
        if has_requests and (_has_moved_requests(operations) or any(row["later"][1] for row in failing)):
            requests[service] = starts[name]
        if any(row["span_kind"] in ("client", "producer") or not has_requests for row in failing):
            calls[service] = starts[name]
    first_new = min(upgrade.first_new for upgrade in upgrades.values())
    return Recounts(requests, calls, TimeRange(first_new, max(first_new, *starts.values()) + _FIRST_MINUTES))


def _find_start_of_history(upgrade: Upgrade, now: int) -> int:
    is_rolling = now < upgrade.earlier_end + _SILENCE
    return upgrade.first_new + _LONGEST_ROLLOUT if is_rolling else upgrade.earlier_end


async def _read_operations(reader: Reader, roles: Roles, upgrades: Mapping[str, Upgrade]) -> dict[str, list[_Row]]:
    """Return the operations of each service, with their counts in the last earlier and the first new minutes."""
    windows = [
        (
            TimeRange(max(0, earlier_end - _EARLIER_MINUTES), earlier_end),
            TimeRange(first_new, first_new + _FIRST_MINUTES),
            TimeRange(earlier_end + _SILENCE, earlier_end + _SILENCE + _FIRST_MINUTES),
        )
        for first_new, earlier_end in upgrades.values()
    ]
    times = [(earlier.start, first.end, last.start, last.end) for earlier, first, last in windows]
    ranges = _join(window for of_service in windows for window in of_service)
    view = RequestView(roles, shows_sidecars=True)

    async def load() -> dict[str, list[_Row]]:
        red = view.of_rollups(build_red_source([TierRange(MINUTE_TIER, part) for part in ranges]))
        seconds = [[time // SECOND_NS for time in column] for column in zip(*times, strict=True)]
        services: defaultdict[str, list[_Row]] = defaultdict(list)
        for row in await reader.rows(_SQL % red.sql, red.parameters, services=list(upgrades), times=seconds):
            services[row["name"]].append(row)
        return services

    # A server does not count writes. There, the result is final once late spans have had their time.
    minute = min(reader.now, ranges[-1].end + _FIRST_MINUTES) // MINUTE_NS
    writes = [reader.store.red_write_count(part.start, part.end) for part in ranges]
    version = minute if None in writes else tuple(writes)
    return await reader.cache.read(("recounts", view, tuple(upgrades.items())), load, version=version)


def _join(ranges: Iterable[TimeRange]) -> list[TimeRange]:
    """Return ascending ranges without overlaps."""
    joined: list[TimeRange] = []
    for part in sorted(ranges, key=lambda part: part.start):
        if joined and part.start <= joined[-1].end:
            joined[-1] = TimeRange(joined[-1].start, max(joined[-1].end, part.end))
        else:
            joined.append(part)
    return joined


def _has_implied_errors(operation: _Row) -> bool:
    limit = max(_MAX_IMPLIED_SHARE * operation["total"], _MAX_IMPLIED_ERRORS * operation["failed"])
    return bool(operation["implied"] > limit)


def _has_moved_requests(operations: Sequence[_Row]) -> bool:
    """Return whether many spans have become requests, or have stopped to be requests, to be timed or to be named."""
    moved = requests = 0.0
    for row in (row for row in operations if row["later"]):
        new_spans, *new_counts = row["later"]
        old_spans, *old_counts = row["earlier"] or row["later"]
        change = max(abs(new / new_spans - old / old_spans) for new, old in zip(new_counts, old_counts, strict=True))
        # An operation can be a request at one time, and a step of another request at the next.
        if change > 1.4 / math.sqrt(min(new_spans, old_spans)):
            moved += change * new_spans
        requests += new_counts[0]
    return moved > _MAX_MOVED_SHARE * requests
