"""Search for the minutes in which new spans change the edges of the service map.

New spans change their own minutes, and those of the other spans of their calls. Only published minutes that do not wait
for the rollup anyway are searched for the latter. Keys are computed while reading, so a search by trace id comes
first. It usually shows that there is nothing to find.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from collections.abc import Collection, Sequence
from string import Template
from typing import Any

from spanhouse_calls.regions import Region
from spanhouse_calls.statements import EACH_LINK, HAS_LINKS, LINKED_TRACE, MINUTE
from spanhouse_runtime.units import MINUTE_S
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.edges.key_search import IN_SLICE, NEW_KEYS, NEW_SEGMENTS, WATERMARK, KeySearch, rows_in
from spanhouse_collector.edges.units import Unit

_END_OF_TIME = 2**32 * 1000
_UNTIL = "fromUnixTimestamp64Milli({until:Int64}, 'UTC')"
_ARRIVALS = f"""
SELECT tenant, toUnixTimestamp(minute) AS start, sum(greatest(call_spans, 0)) AS new_spans FROM arrivals
WHERE stored BETWEEN {WATERMARK} AND {_UNTIL} AND (call_spans > 0 OR spans <= 0)
GROUP BY tenant, start
"""

_ANY_LINK = Template(f"SELECT 1 FROM spans_v2 AS s WHERE $spans AND {HAS_LINKS} LIMIT 1")
_OWN_TRACES = f"""
SELECT s.trace_id AS trace_id FROM spans_v2 AS s WHERE $new_spans AND s.arrived IN ({NEW_SEGMENTS}) AND s.sides != 0
"""
# Rows with equal keys refer to the same trace: their own, or the one that they link to.
_OWN_OR_LINKED_TRACES = f"""{_OWN_TRACES}
UNION ALL
SELECT {LINKED_TRACE} FROM {EACH_LINK} WHERE $new_spans AND s.arrived IN ({NEW_SEGMENTS}) AND {HAS_LINKS}
UNION ALL
SELECT {LINKED_TRACE} FROM {EACH_LINK}
WHERE $spans AND (s.kind != 'consumer' OR s.operation = 'receive') AND {HAS_LINKS}
"""


def _minutes_with(traces: str) -> str:
    # With PREWHERE, only the ids of most spans are read.
    return f"""
WITH new_traces AS (SELECT cityHash64(trace_id) AS hash FROM ({traces}) WHERE hash {IN_SLICE})
SELECT DISTINCT s.tenant AS tenant, {MINUTE} AS start FROM spans_v2 AS s
PREWHERE cityHash64(s.trace_id) IN (SELECT hash FROM new_traces) WHERE $spans AND s.sides != 0
"""


_WITH_OWN_TRACES = Template(_minutes_with(_OWN_TRACES))
_WITH_LINKED_TRACES = Template(f"""{_minutes_with(_OWN_OR_LINKED_TRACES)}
UNION ALL
SELECT DISTINCT s.tenant, {MINUTE} FROM {EACH_LINK}
WHERE $spans AND {HAS_LINKS} AND cityHash64({LINKED_TRACE}) IN (SELECT hash FROM new_traces)
""")
# A span with a `related` key stands for the same call as the span with this key, which a new span may answer.
_WITH_NEW_KEYS = Template(f"""
SELECT DISTINCT tenant, minute AS start
FROM (SELECT tenant, minute, key FROM $callers UNION ALL SELECT tenant, minute, key FROM $called)
WHERE key IN ({NEW_KEYS} UNION ALL SELECT key FROM $called WHERE related != 0 AND related IN ({NEW_KEYS}))
""")


class ChangedMinutes(KeySearch):
    """Finds minutes whose edges must be computed again. lookback: maximum seconds between both spans of a call."""

    def __init__(self, store: Store, limits: QueryLimits, lookback: int) -> None:
        super().__init__(store, limits)
        self._lookback = lookback

    async def count_new_spans(self, watermark: int, until: int | None = None) -> dict[Unit, int]:
        """Return the minutes with corrections, or with new spans that can be part of a call, and the number of these.

        until: if given, spans with a later time of arrival are left out.
        """
        rows = await self._rows(_ARRIVALS, watermark=watermark, until=until or _END_OF_TIME)
        return {(row["tenant"], row["start"]): row["new_spans"] for row in rows}

    async def find_others(
        self, watermark: int, minutes: Collection[Unit], pending: Collection[Unit], starts: Collection[Unit] = ()
    ) -> set[Unit]:
        """Return the minutes that the new spans of `minutes` change, except these and the `pending` ones.

        starts: earlier minutes in which some of the new spans started.
        """
        changed_minutes: set[Unit] = set()
        for first, last in join_close_minutes(sorted({start for _, start in (*minutes, *starts)}), 2 * self._lookback):
            tenants = sorted({tenant for tenant, start in minutes if first <= start <= last})
            if tenants:
                changed_minutes |= await self._search_around(tenants, first, last, watermark, {*minutes, *pending})
        return changed_minutes

    async def _search_around(
        self, tenants: Sequence[str], first: int, last: int, watermark: int, due: Collection[Unit]
    ) -> set[Unit]:
        """Return the published minutes that are not due, and that new spans from `first` to `last` change."""
        new, around = _region(first, last), _region(first - self._lookback, last + self._lookback)
        parameters = {"tenants": tenants, "watermark": watermark}
        candidates = (await self._read_published(tenants, around)).difference(due)
        if not candidates:
            return candidates
        has_links = bool(await self._rows(_ANY_LINK.substitute(spans=around.spans), tenants=tenants))
        statement = _WITH_LINKED_TRACES if has_links else _WITH_OWN_TRACES
        with_new_traces = await self._search(statement.substitute(new_spans=new.spans, spans=around.spans), parameters)
        candidates &= with_new_traces
        if candidates:
            starts = [start for _, start in with_new_traces]
            rows = rows_in(_region(min(starts), max(starts)))
            candidates &= await self._search(_WITH_NEW_KEYS.substitute(rows, new_spans=new.spans), parameters)
        return candidates

    async def _search(self, sql: str, parameters: dict[str, Any]) -> set[Unit]:
        slices = await self._run_in_slices(self._rows, sql, **parameters)
        return {(row["tenant"], row["start"]) for rows in slices for row in rows}


def _region(first: int, last: int) -> Region:
    return Region(range(first, last + MINUTE_S, MINUTE_S), tenants="s.tenant IN {tenants:Array(String)}")


def join_close_minutes(minutes: Sequence[int], max_gap: int) -> list[tuple[int, int]]:
    """Return the first and last of each group of sorted minutes that are at most `max_gap` seconds apart."""
    runs: list[tuple[int, int]] = []
    for minute in minutes:
        if runs and minute - runs[-1][1] <= max_gap:
            runs[-1] = (runs[-1][0], minute)
        else:
            runs.append((minute, minute))
    return runs
