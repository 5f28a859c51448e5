"""Search for the minutes with the callers and the called spans of new long spans."""

from collections.abc import Collection, Mapping
from string import Template
from typing import Any

import numpy as np
from spanhouse_calls.regions import IS_LONG, Region, Windows, array_sql
from spanhouse_calls.spans import Kind, Operation
from spanhouse_runtime.units import MINUTE_NS, MINUTE_S
from spanhouse_storage import QueryLimits, Store
from spanhouse_storage.columns import Columns
from spanhouse_storage.semantics.span_columns import start_ns

from spanhouse_collector.edges.key_search import KeySearch
from spanhouse_collector.edges.units import Unit

# One row for the parent and for each link. service_key: 0 if children in the same service can change the span's call.
_LONG_SPANS = Template(f"""
SELECT trace_id, intDiv({start_ns("s.")}, {MINUTE_NS}) * {MINUTE_S} AS start, toInt64(toStartOfMinute(s.ts)) AS minute,
    toUInt8(s.kind) AS kind, toUInt8(notEmpty(s.links.span_id)) AS has_links, cityHash64(trace_id, span_id) AS key,
    if(s.kind IN ('client', 'producer', 'consumer') OR bitTest(s.sides, 0), 0, cityHash64(key, service::String))
        AS service_key,
    arrayJoin(arrayPushBack(
        arrayMap((trace, span) -> cityHash64(trace, span), s.links.trace_id, s.links.span_id),
        cityHash64(trace_id, parent_span_id))) AS caller_key
FROM spans_v2 AS s
WHERE $spans AND bitShiftLeft(minute, 32) + start IN ($periods)
""")  # noqa: S608 - only constants are inserted
# Siblings and steps in the same service change nothing, and can be in each minute of a long job.
_IN_CALLS = Template(f"""
SELECT DISTINCT minute FROM $callers WHERE key IN ($caller_keys)
UNION ALL
SELECT DISTINCT minute FROM $called
WHERE related IN ($caller_keys) OR operation = {Operation.RECEIVE} AND key IN ($caller_keys)
    OR key IN ($keys) AND (kind IN ({Kind.SERVER}, {Kind.CONSUMER})
        OR cityHash64(key, service::String) NOT IN ($service_keys))
""")  # noqa: S608


class LongSpanMinutes(KeySearch):
    """Finds such minutes. lookback: in seconds."""

    def __init__(self, store: Store, limits: QueryLimits, lookback: int) -> None:
        super().__init__(store, limits)
        self._lookback = lookback

    async def find(self, tenant: str, periods: Collection[tuple[int, int]]) -> set[Unit]:
        """Return the changed minutes of a tenant. periods: the minutes in which new long spans start and end."""

        async def read(sql: str, parameters: Mapping[str, Any]) -> Columns:
            return await self._columns(sql, tenant=tenant, **parameters)

        ends = Region(sorted({end for _, end in periods}), IS_LONG)
        codes = array_sql("Int64", np.array([end << 32 | start for start, end in periods], np.int64))
        if not (spans := await read(_LONG_SPANS.substitute(spans=ends.spans, periods=codes), {})):
            return set()
        keys = {f"{name}s": array_sql("UInt64", np.unique(spans[name])) for name in ("key", "service_key")}
        changed_minutes = set[Unit]()
        for region in await self._windows_of(spans).regions(read):
            callers = array_sql("UInt64", await self._with_outer_clients(tenant, spans["caller_key"], region))
            changed_minutes |= await self._find_minutes(_IN_CALLS, tenant, region, caller_keys=callers, **keys)
        return changed_minutes

    def _windows_of(self, spans: Columns) -> Windows:
        """Return where the other spans of calls can be: in the same trace, and for messages in any."""
        trace_id, minute, kind = spans["trace_id"], spans["minute"], spans["kind"]
        first, soon, last = spans["start"] - self._lookback, spans["start"] + self._lookback, minute + self._lookback
        in_trace = Windows(trace_id, minute, first, last, soon, in_trace=np.ones(len(kind), bool))
        last_of_message = np.where(kind == Kind.PRODUCER, last, soon)
        anywhere = Windows(trace_id, minute, first, last_of_message, soon, in_trace=np.zeros(len(kind), bool))
        return Windows.joined([in_trace, anywhere[(kind >= Kind.PRODUCER) | (spans["has_links"] != 0)]])
