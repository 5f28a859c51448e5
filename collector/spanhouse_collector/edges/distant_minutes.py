"""Search for the minutes outside the lookback in which new spans change the edges of the service map.

This only happens if one span of a call is long or displaced. One statement per step shows whether there are such spans.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping

from spanhouse_calls.distant_spans import IS_DISPLACED
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.displaced_minutes import DisplacedMinutes, Row
from spanhouse_collector.edges.key_search import WATERMARK
from spanhouse_collector.edges.long_span_minutes import LongSpanMinutes
from spanhouse_collector.edges.units import Unit

# Another collector may have been inserting when the last step read its watermark.
_SINCE = f"{WATERMARK} - INTERVAL 1 MINUTE"
# A displaced span has an `arrival`, and a long one a `start`. stored: when the last of them was stored.
_LONG_OR_DISPLACED = f"""
SELECT tenant, toUnixTimestamp(c.minute) AS minute, toUnixTimestamp(c.other) AS arrival, arrival AS start, is_long,
    sum(c.spans) AS spans, toUnixTimestamp64Milli(max(c.stored)) AS stored
FROM
(
    SELECT tenant, minute, toStartOfMinute(arrived) AS other, false AS is_long, spans, a.stored AS stored
    FROM arrivals AS a WHERE a.stored >= {_SINCE} - toIntervalSecond({{lookback:UInt32}}) AND {IS_DISPLACED}
    UNION ALL
    SELECT tenant, minute, start_minute, true, 0, l.stored FROM long_spans AS l
    WHERE l.stored >= {_SINCE} AND start_minute < minute
) AS c
GROUP BY tenant, c.minute, c.other, is_long
"""  # noqa: S608 - only constants are inserted


class DistantMinutes(DatabaseTask):
    """Finds minutes whose edges must be computed again. lookback: in seconds."""

    def __init__(self, store: Store, limits: QueryLimits, lookback: int) -> None:
        super().__init__(store, limits)
        self._lookback = lookback
        self._displaced = DisplacedMinutes(store, limits, lookback)
        self._long = LongSpanMinutes(store, limits, lookback)
        self._handled: set[tuple[object, ...]] = set()  # the rows of long spans that the last step has seen

    async def find(
        self, watermark: int, minutes: Mapping[Unit, int], pending: Collection[Unit]
    ) -> tuple[set[Unit], set[Unit]]:
        """Return the distant minutes that new spans change, and the starts of new spans that end a minute later.

        minutes: the number of new spans that can be part of a call. pending: those that are computed anyway.
        """
        rows = await self._rows(_LONG_OR_DISPLACED, watermark=watermark, lookback=self._lookback)
        displaced: dict[str, list[Row]] = defaultdict(list)
        periods: dict[str, list[tuple[int, int]]] = defaultdict(list)
        starts, changed_minutes, due = set[Unit](), set[Unit](), {*minutes, *pending}
        for row in rows:
            is_new = row["stored"] >= watermark
            if not row["is_long"]:
                displaced[row["tenant"]].append(row)
            elif row["minute"] - row["start"] == MINUTE_S:
                starts.update([(row["tenant"], row["start"])] if is_new else [])
            elif is_new or tuple(row.values()) not in self._handled:
                periods[row["tenant"]].append((row["start"], row["minute"]))
        for tenant, tenant_rows in displaced.items():
            new_spans = {row["minute"]: row["spans"] for row in tenant_rows if row["stored"] >= watermark}
            new_spans |= {start: spans for (owner, start), spans in minutes.items() if owner == tenant}
            if new_spans:
                changed_minutes |= await self._displaced.find(
                    tenant, tenant_rows, watermark=watermark, new_spans=new_spans, due=due
                )
        for tenant, tenant_periods in periods.items():
            changed_minutes |= await self._long.find(tenant, tenant_periods)
        self._handled = {tuple(row.values()) for row in rows if row["is_long"]}
        return changed_minutes, starts
