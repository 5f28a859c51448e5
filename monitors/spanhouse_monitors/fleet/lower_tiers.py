"""The last snapshot of each sender in the downstream tiers."""

from collections import defaultdict
from collections.abc import Mapping

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.fleet.snapshot import FLEET, REPORT
from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.received import POINTS, SERIES, ReceivedSource
from spanhouse_monitors.upstream.rollups import PREFIX, Rollups
from spanhouse_monitors.upstream.source import MINUTE_OF_POINT

OLD_AGE = 5 * MINUTE_MS
"""From this age, a sender has stopped. A snapshot is taken once a minute, and can wait a minute in each tier."""
_MAX_AGE = 24 * 60 * MINUTE_MS  # as for nodes
_LAST_REPORTS = f"""
SELECT sender, max(last) AS minute
FROM (SELECT series, max({MINUTE_OF_POINT}) AS last {POINTS} GROUP BY series) AS p
INNER JOIN ({SERIES}) AS s USING series
GROUP BY sender
"""


async def read_lower_tiers(reader: Reader, now: int) -> Rollups:
    """Return the histograms of the snapshots, each with its origin."""
    return await read_snapshots(reader, await read_last_minutes(reader, now))


async def read_last_minutes(reader: Reader, now: int) -> dict[str, int]:
    """Return the minute of the last snapshot of each sender."""
    rows = await reader.rows(_LAST_REPORTS, prefix=PREFIX + REPORT, since=now - _MAX_AGE, until=now + MINUTE_MS)
    return {row["sender"]: row["minute"] for row in rows}


async def read_snapshots(reader: Reader, last: Mapping[str, int]) -> Rollups:
    """Return the histograms of one snapshot of each sender. last: its minute by sender."""
    rollups: Rollups = defaultdict(Histogram)
    if last:
        for minute, reading in (await ReceivedSource(FLEET).read(reader, sorted(set(last.values())))).items():
            for key, histogram in reading.histograms[None].items():
                if key.origin and last.get(key.origin.sender) == minute:
                    rollups[key] = histogram
    return rollups
