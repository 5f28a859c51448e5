"""Whether the failures of a route share an exception that its service has not had. Times are unix seconds."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

import anyio
from spanhouse_query.interface.errors import GROUP_ID, read_groups, read_states
from spanhouse_query.interface.filters import build_span_filter
from spanhouse_query.interface.tenant_data import RequestContext, TimeRange
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_NS
from spanhouse_storage.semantics.conventions import CLIENT_ADDRESS
from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_ENTRY, first_attribute

from spanhouse_detection.compare.rare.activity import Activity, select_rollups
from spanhouse_detection.measure.rows import Key

MIN_MINUTES = 4
"""In so many minutes, requests must have failed with the exception."""

_HISTORY = 7 * DAY_S
_SAME_FAULT = 5 * MINUTE_S
"""Another route can have the exception so much earlier."""
_MAX_SECONDS = 5
# Spans are not sorted by service, so only some minutes with errors are read: from each hour and operation in turn.
_EARLIER_MINUTES_SQL = f"""
SELECT minute FROM
(
    SELECT minute, row_number() OVER (PARTITION BY operation, intDiv(minute, {HOUR_S}) ORDER BY minute DESC) AS turn
    FROM (SELECT DISTINCT toUInt32(r.start) AS minute, r.operation AS operation FROM (%s
    ) AS r WHERE r.service = {{service:String}} AND r.errors > 0)
)
GROUP BY minute ORDER BY min(turn), minute DESC LIMIT 120
"""
_EXCEPTIONS_SQL = f"""
SELECT type, message, {GROUP_ID} AS id, groupUniqArray(toUInt32(toStartOfMinute(ts))) AS minutes FROM (%%s
)
WHERE %s
GROUP BY service, type, message, frames
ORDER BY count() DESC LIMIT 1000
"""
_CLIENT = first_attribute(("enduser.id", "user.id", "session.id", *CLIENT_ADDRESS))
_CLIENTS_SQL = f"""
SELECT uniqExactIf({_CLIENT} AS client, {HAS_FAILED}) AS failed, uniqExact(client) AS total
FROM spans_v2 WHERE %s AND (%s) AND {IS_ENTRY} AND client != ''
"""


async def has_new_exception(context: RequestContext, key: Key, failures: Activity) -> bool:
    """Return False also if only one of several clients fails, or if reading takes too long for a round."""
    service, environment, _ = key
    minutes = [int(time) // MINUTE_S * MINUTE_S for time in failures["first"]]
    with anyio.move_on_after(_MAX_SECONDS):
        if not (groups := await _read_exceptions(context, service, environment, minutes)):
            return False
        muted = {group for group, stored in (await read_states(context.reader)).items() if stored.state == "muted"}
        red = await select_rollups(context, minutes[0] - _HISTORY, minutes[0] - _SAME_FAULT, 0)
        rows = await context.reader.rows(_EARLIER_MINUTES_SQL % red.sql, red.parameters, service=service)
        earlier = await _read_exceptions(context, service, environment, sorted(row["minute"] for row in rows))
        if _count_new_minutes([group for group in groups if group["id"] not in muted], earlier) < MIN_MINUTES:
            return False
        where = await build_span_filter(context.reader.in_environment(environment), _cover(minutes), service=service)
        (clients,) = await context.reader.rows(_CLIENTS_SQL % (where.sql, _is_in(minutes)), where.parameters)
        return not clients["failed"] == 1 < clients["total"]
    return False


def _count_new_minutes(groups: Iterable[dict[str, Any]], earlier: Sequence[dict[str, Any]]) -> int:
    """Return the most minutes of one new type, or of one new message of a known type, such as `Error`."""
    known_types = {group["type"] for group in earlier}
    known_messages = {(group["type"], group["message"]) for group in earlier}
    minutes: defaultdict[tuple[str, str], set[int]] = defaultdict(set)
    for group in groups:
        if (group["type"], group["message"]) not in known_messages:
            minutes[group["type"], group["message"] if group["type"] in known_types else ""].update(group["minutes"])
    return max(map(len, minutes.values()), default=0)


async def _read_exceptions(
    context: RequestContext, service: str, environment: str, minutes: Sequence[int]
) -> list[dict[str, Any]]:
    if not minutes:
        return []
    statement = _EXCEPTIONS_SQL % _is_in(minutes)
    return await read_groups(context.in_environment(environment), statement, _cover(minutes), service=service)


def _cover(minutes: Sequence[int]) -> TimeRange:
    return TimeRange(minutes[0] * SECOND_NS, (minutes[-1] + MINUTE_S) * SECOND_NS)


def _is_in(minutes: Iterable[int]) -> str:
    """Return ranges, because the primary key does not help with a set of minutes."""
    return " OR ".join(f"ts >= toDateTime({at}, 'UTC') AND ts < toDateTime({at + MINUTE_S}, 'UTC')" for at in minutes)
