"""Keeps a region from sending the totals of running processes again, now that their series have other ids.

The ids no longer depend on the order of a resource's attributes. So the positions of cumulative series, which are all
ids followed by all times, get the id 0 with their own minute: only a process that starts later is new.
"""

from spanhouse_storage.migrations.upgrade import Upgrade

_LAST_BATCHES = "SELECT DISTINCT max(batch) AS last FROM rollups_sent WHERE source = 'positions' GROUP BY tenant"
_BODY = """concat(
    reinterpretAsFixedString(toUInt64(0)), left(body, intDiv(length(body), 2)),
    reinterpretAsFixedString(toUInt64(toUnixTimestamp(minute)) * 1000), right(body, intDiv(length(body), 2)))"""


async def exclude_running_writers(upgrade: Upgrade) -> None:
    if batches := [row["last"] for row in await upgrade.rows(_LAST_BATCHES)]:
        await upgrade.mutate("rollups_sent", f"UPDATE body = {_BODY} WHERE source = 'positions' AND batch IN {batches}")
