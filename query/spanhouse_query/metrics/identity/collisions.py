"""The search for resources that would merge: they send a series with the same labels at the same time."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from spanhouse_runtime.units import HOUR_MS

from spanhouse_query.metrics.identity.evidence import Fact
from spanhouse_query.metrics.identity.identities import IS_LABEL, Identities, family_of
from spanhouse_query.metrics.identity.recent_resources import IS_ACTIVE
from spanhouse_query.metrics.identity.target_labels import HOST, INSTANCE, JOB, REPLICA_INSTANCE
from spanhouse_query.metrics.series.metric import POINT_TABLES
from spanhouse_query.store_access.reader import Reader

type _Row = Mapping[str, Any]

PAIRS = "arraySort(arrayFilter(pair -> pair.2 != '', attributes::Array(Tuple(String, String))))"
"""The attributes in a form that does not depend on their order."""
# Without an exact time of the last point, its arrival is the best guess.
_LIFETIME = """toUnixTimestamp64Milli(min(first_seen)) AS since,
    toUnixTimestamp64Milli(max(least(last_point, last_seen))) AS until"""
SENDERS = f"""
(SELECT id, attributes FROM resources WHERE {IS_ACTIVE}) AS r
INNER JOIN
(
    SELECT resource_id AS id, {_LIFETIME}, max(has(attributes.keys, 'instance')) AS hides_replica
    FROM metric_series WHERE {IS_ACTIVE} GROUP BY id
) AS lives USING id"""
"""The active resources that send metrics, with their lifetimes."""
_MAX_PAIRS, _PAIRS_FOR_EACH_FACT = 1000, 20

# The resources that share their labels with another one at the same time. If any two lifetimes overlap, two neighbours
# in the order of their starts do. Equal attributes can have several ids, as with two schema URLs.
_RIVALS = f"""
SELECT arrayJoin(rival.4) AS id, rival.3 AS content, labels
FROM
(
    SELECT labels, arraySort(groupArray((first, last, content, ids))) AS rivals
    FROM
    (
        SELECT cityHash64({PAIRS}) AS content, min(since) AS first, max(until) AS last, groupUniqArray(id) AS ids,
            cityHash64({JOB}, multiIf({INSTANCE} != '', {INSTANCE}, hides_replica, '', {REPLICA_INSTANCE}), {HOST},
                arrayFilter(pair -> {IS_LABEL % "pair.1"}, {PAIRS})) AS labels
        FROM {SENDERS}
        GROUP BY labels, content
    )
    GROUP BY labels
    HAVING arrayExists((earlier, later) -> later.1 <= earlier.2, arrayPopBack(rivals), arrayPopFront(rivals))
)
ARRAY JOIN rivals AS rival
"""
_HAS_RIVALS = f"SELECT 1 AS result FROM ({_RIVALS}) LIMIT 1"
# The same for their series. One series stands for each pair of resources.
_OVERLAPS = f"""
SELECT [earlier.id, later.id] AS resource_ids, earlier.ids AS earlier_series, later.ids AS later_series,
    later.since AS start, least(earlier.until, later.until) AS end, metric, metric_type
FROM
(
    SELECT metric, any(series_type) AS metric_type,
        arraySort(groupArray((since, until, id, ids)))::Array(
            Tuple(since Int64, until Int64, id UInt64, ids Array(UInt64))) AS lifetimes
    FROM
    (
        SELECT labels, metric, cityHash64(type, unit, temporality, monotonic, scope_name, {PAIRS}) AS own,
            any(type::String) AS series_type, any(r.id) AS id, groupUniqArray(8)(series) AS ids, {_LIFETIME}
        FROM (SELECT * FROM metric_series WHERE {IS_ACTIVE} AND resource_id IN (SELECT id FROM ({_RIVALS}))) AS s
        INNER JOIN ({_RIVALS}) AS r ON r.id = s.resource_id
        GROUP BY labels, metric, own, content
    )
    GROUP BY labels, metric, own
)
ARRAY JOIN arrayPopBack(lifetimes) AS earlier, arrayPopFront(lifetimes) AS later
WHERE later.since <= earlier.until
ORDER BY end - start DESC, start DESC, metric
LIMIT 1 BY resource_ids
LIMIT {_MAX_PAIRS}
"""
# A point with the first flag only says that its series has ended.
_TIMES = """
SELECT series, groupUniqArray(toUnixTimestamp64Milli(ts)) AS times FROM %s
WHERE tenant = {tenant:String} AND metric IN {metrics:Array(String)} AND series IN {ids:Array(UInt64)}
    AND toStartOfHour(ts) IN (SELECT toDateTime(arrayJoin({hours:Array(UInt32)}), 'UTC')) AND NOT bitTest(flags, 0)
GROUP BY series
"""
_ATTRIBUTES = "SELECT id, attributes FROM resources WHERE tenant = {tenant:String} AND id IN {ids:Array(UInt64)}"


async def find_collisions(reader: Reader, identities: Identities, active_since: int) -> set[Fact]:
    """Return some collisions among the resources that have sent since a time in unix milliseconds, if there are any."""
    parameters = {**identities.parameters, "active_since": active_since}
    if not await reader.rows(_HAS_RIVALS, parameters) or not (overlaps := await reader.rows(_OVERLAPS, parameters)):
        return set()
    rows = await reader.rows(_ATTRIBUTES, ids=sorted({own for row in overlaps for own in row["resource_ids"]}))
    resources = {row["id"]: row["attributes"] for row in rows}
    suspects = defaultdict(list)
    for row in overlaps:
        one, other = (resources.get(own, {}) for own in row["resource_ids"])
        keys = frozenset(key for key in one.keys() | other.keys() if one.get(key, "") != other.get(key, ""))
        if one and other and keys:
            for family in {family_of(one), family_of(other)}:
                suspects[Fact(family, "collision", keys)].append(row)
    examples = {fact: own[:_PAIRS_FOR_EACH_FACT] for fact, own in suspects.items()}
    times = await _read_times(reader, [row for own in examples.values() for row in own])
    return {fact for fact, own in examples.items() if any(_is_concurrent(row, times) for row in own)}


async def _read_times(reader: Reader, overlaps: Sequence[_Row]) -> dict[int, list[int]]:
    """Return the times of the points of series, in the hours around both ends of their overlaps."""
    by_table = defaultdict(list)
    for row in overlaps:
        by_table[POINT_TABLES[row["metric_type"]]].append(row)
    times: dict[int, list[int]] = {}
    for table, rows in by_table.items():
        ends = {row[name] // HOUR_MS for row in rows for name in ("start", "end")}
        points = await reader.rows(
            _TIMES % table,
            metrics=sorted({row["metric"] for row in rows}),
            ids=[own for row in rows for own in (*row["earlier_series"], *row["later_series"])],
            hours=sorted({(hour + shift) * 3600 for hour in ends for shift in (-1, 0, 1)}),
        )
        times |= {point["series"]: point["times"] for point in points}
    return times


def _is_concurrent(overlap: _Row, times: Mapping[int, Sequence[int]]) -> bool:
    """Return whether the points of two series alternate. After a rollback, they only follow each other in long runs."""
    one, other = (
        np.unique([at for series in overlap[name] for at in times.get(series, ())])
        for name in ("earlier_series", "later_series")
    )
    if not other.size:  # the points have expired
        return True
    is_other = np.argsort(np.concatenate([one, other])) >= one.size
    switches = is_other[1:] != is_other[:-1]
    return bool(np.intersect1d(one, other).size or np.any(switches[1:] & switches[:-1]))
