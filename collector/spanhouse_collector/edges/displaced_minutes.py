"""Search for the minutes that new spans change because they, or the other spans of their calls, are displaced."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from string import Template
from typing import Any

import numpy as np
from spanhouse_calls.distant_spans import MAX_IMPORTED_SPANS, smallest_minutes
from spanhouse_calls.regions import IS_LONG, Minutes, Region, array_sql, minutes_between
from spanhouse_calls.spans import MAX_DISPLACEMENT
from spanhouse_calls.statements import OWN_KEY
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.edges.key_search import IN_SLICE, NEW_KEYS, NEW_SEGMENTS, KeySearch
from spanhouse_collector.edges.units import Unit

type Row = Mapping[str, Any]

_SPANS_PER_SLICE = 1 << 17
_LATER_ENDS = """
SELECT DISTINCT toUnixTimestamp(s.minute) AS minute FROM long_spans AS s
WHERE tenant = {tenant:String} AND s.minute > toDateTime({first:Int64}, 'UTC')
    AND arrayExists(m -> m >= toInt64(start_minute) - {lookback:UInt32} AND m < toInt64(s.minute) - {lookback:UInt32},
        {minutes:Array(Int64)})
"""
# Spans that are no callers can be parents too.
_NEW_KEYS_AND_PARENTS = Template(f"""
{NEW_KEYS}
UNION ALL
SELECT {OWN_KEY} AS key FROM spans_v2 AS s
WHERE $new_spans AND s.kind NOT IN ('client', 'producer') AND key {IN_SLICE} AND s.arrived IN ({NEW_SEGMENTS})
""")  # noqa: S608 - only constants are inserted
_WITH_KEYS = Template("""
SELECT DISTINCT minute FROM $callers WHERE key IN ($keys)
UNION ALL
SELECT DISTINCT minute FROM $called WHERE key IN ($keys)
""")


class DisplacedMinutes(KeySearch):
    """Finds such minutes. lookback: in seconds."""

    def __init__(self, store: Store, limits: QueryLimits, lookback: int) -> None:
        super().__init__(store, limits)
        self._lookback = lookback

    async def find(
        self, tenant: str, rows: Sequence[Row], *, watermark: int, new_spans: Mapping[int, int], due: Collection[Unit]
    ) -> set[Unit]:
        """Return the changed minutes of a tenant.

        rows: its recent displaced spans, with their `minute`, that of their `arrival`, their number `spans`, and when
        the last was `stored`. new_spans: by minute. due: minutes that are computed anyway.
        """
        minutes, arrivals = _column(rows, "minute"), _column(rows, "arrival")
        is_new = _column(rows, "stored") >= watermark
        reach = self._lookback + MAX_DISPLACEMENT
        around_arrivals = minutes_between(arrivals[is_new] - reach, arrivals[is_new] + reach)
        anywhere = np.union1d(smallest_minutes(minutes, _column(rows, "spans")), around_arrivals)
        is_recent = f"s.arrived >= toDateTime({max(0, int(arrivals.min()) - self._lookback)}, 'UTC')"
        long = await self._find_later_ends(tenant, minutes[is_new & (minutes < arrivals - self._lookback)])
        imported = _imported_minutes(rows, watermark, reach)
        changed_minutes = set[Unit]()
        for is_import, searched in ((False, anywhere), (True, around_arrivals)):
            if spans := {start: count for start, count in new_spans.items() if (start in imported) == is_import}:
                regions = [Region(searched, is_recent), long]
                regions = [region for region in regions if await self._has_published_minutes(tenant, region, due)]
                changed_minutes |= await self._search(tenant, regions, watermark=watermark, new_spans=spans)
        return changed_minutes

    async def _find_later_ends(self, tenant: str, late: Minutes) -> Region:
        """Return the long spans to which spans of some minutes may belong, and which have ended meanwhile."""
        rows = []
        if minutes := np.unique(late).tolist():
            bounds = {"minutes": minutes, "first": minutes[0], "lookback": self._lookback}
            rows = await self._rows(_LATER_ENDS, tenant=tenant, **bounds)
        return Region(np.sort(_column(rows, "minute")), IS_LONG)

    async def _has_published_minutes(self, tenant: str, region: Region, due: Collection[Unit]) -> bool:
        """Return whether a region has published minutes that are not computed again anyway."""
        minutes = {(tenant, int(start)) for start in region.minutes}.difference(due)
        return bool(minutes) and not minutes.isdisjoint(await self._read_published([tenant], region))

    async def _search(
        self, tenant: str, regions: Sequence[Region], *, watermark: int, new_spans: Mapping[int, int]
    ) -> set[Unit]:
        """Return the minutes of the regions that have the other span of a call with one of the new spans."""
        if not regions:
            return set()
        new = Region(sorted(new_spans))
        # On shards, the time to plan nested subqueries grows exponentially. So the keys are read first.
        sql = _NEW_KEYS_AND_PARENTS.substitute(new_spans=new.spans)
        slices = sum(new_spans.values()) // _SPANS_PER_SLICE + 1
        changed_minutes = set[Unit]()
        for number in range(slices):
            spans = await self._columns(sql, tenant=tenant, watermark=watermark, slices=slices, slice=number)
            for region in regions if spans else ():
                keys = array_sql("UInt64", await self._with_outer_clients(tenant, spans["key"], region))
                changed_minutes |= await self._find_minutes(_WITH_KEYS, tenant, region, keys=keys)
        return changed_minutes


def _imported_minutes(rows: Sequence[Row], watermark: int, reach: int) -> set[int]:
    """Return the past minutes whose new spans all arrived in an import or a backlog."""
    spans_by_arrival = Counter[int]()
    for row in rows:
        spans_by_arrival[row["arrival"]] += row["spans"]
    new_rows = [row for row in rows if row["stored"] >= watermark]
    others = {row["minute"] for row in new_rows if spans_by_arrival[row["arrival"]] <= MAX_IMPORTED_SPANS}
    first_arrival = min((row["arrival"] for row in new_rows), default=0)
    return {row["minute"] for row in new_rows if row["minute"] < first_arrival - reach} - others


def _column(rows: Sequence[Row], name: str) -> Minutes:
    return np.array([row[name] for row in rows], np.int64)
