"""Queries for the spans that can be part of a call between services."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, fields
from typing import Any

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_storage.columns import Flags, Names, columns_of

from spanhouse_calls.span_sources import CALLED_SIDES, call_spans_sql
from spanhouse_calls.spans import NO_SPANS, CallSpans, Side, clock_skew

Read = Callable[[str, Mapping[str, Any]], Awaitable[bytes]]
"""Runs a statement with bound parameters and returns its answer in the format `Native`."""

MINUTE = 60

_FIELDS = [column.name for column in fields(CallSpans)]
# Spans that are no callers can be parents too. They get the same columns.
_PARENTS = """
SELECT 0::UInt8 AS side, s.kind::UInt8 AS kind, toUnixTimestamp(toStartOfMinute(s.ts)) AS minute,
    cityHash64(trace_id, span_id) AS key, toUnixTimestamp64Nano(s.ts) AS ts, service, duration,
    false AS error, false AS root, false AS retry, 0::UInt8 AS peer_type, ''::LowCardinality(String) AS peer,
    trace_id, resource_id, adjusted_count, 0::UInt8 AS operation, 0::UInt64 AS related
FROM all_spans AS s
WHERE tenant = {tenant:String} AND s.kind NOT IN ('client', 'producer')
    AND s.ts >= toDateTime({since:Int64}, 'UTC') AND s.ts < toDateTime({until:Int64}, 'UTC')
"""


@dataclass(frozen=True, slots=True)
class Part:
    """Part of a time range whose spans are searched for calls together.

    minutes: start of each minute in unix seconds, in ascending order.
    slices: number of fractions into which the spans of a minute are divided by their keys; 1 for whole minutes.
    slice: number of the fraction that belongs to this part.
    """

    minutes: Sequence[int]
    slices: int = 1
    slice: int = 0

    @property
    def since(self) -> int:
        return self.minutes[0]

    @property
    def until(self) -> int:
        return self.minutes[-1] + MINUTE

    @property
    def has_gaps(self) -> bool:
        """Whether this part of the time range leaves out minutes between its first and its last minute."""
        return self.until - self.since > len(self.minutes) * MINUTE

    def contains(self, keys: NDArray[np.uint64]) -> Flags:
        """Return for each span key whether it is in this part, if minutes are divided. The time is not checked."""
        return np.asarray(keys % np.uint64(self.slices) == self.slice)


def split(spans_by_minute: Mapping[int, int], max_spans: int) -> list[Part]:
    """Divide minutes, given with their number of spans in ascending order, into parts of about `max_spans` spans."""
    parts: list[Part] = []
    free = 0
    for minute, count in spans_by_minute.items():
        slices = -(-count // max_spans)
        if slices > 1:
            parts += [Part([minute], slices, number) for number in range(slices)]
            free = 0
        elif count <= free:
            parts[-1] = Part([*parts[-1].minutes, minute])
            free -= count
        else:
            parts.append(Part([minute]))
            free = max_spans - count
    return parts


@dataclass(frozen=True, slots=True)
class SpanReader:
    """Reads the spans in one part of a time range, and related spans from the minutes around it.

    names: collects the names of services and of what they call.
    lookback: how many minutes the calling span may start before the called span.
    traces: SQL query for the ids of the traces to read; None for all traces.
    parameters: values of the parameters in `traces`.
    """

    read: Read
    part: Part
    names: Names
    lookback: int
    traces: str | None = None
    parameters: Mapping[str, Any] = field(default_factory=dict)

    async def spans(self, limit: int | None = None) -> CallSpans:
        sql = f"SELECT * FROM {call_spans_sql(_FIELDS)}\nWHERE {self._condition}"
        return await self._spans(sql + (f"\nLIMIT {limit}" if limit else ""), 0, 0)

    async def count_by_minute(self) -> dict[int, int]:
        """Count the spans in each minute. The keys are the starts of the minutes in unix seconds."""
        sql = f"""
SELECT minute, count() AS spans FROM {call_spans_sql(("minute", "key", "related", "trace_id"))}
WHERE {self._condition}
GROUP BY minute ORDER BY minute"""
        columns = columns_of(await self.read(sql, self._bounds(0, 0)), self.names)
        return dict(zip(columns["minute"].tolist(), columns["spans"].tolist(), strict=True))

    async def callers(self, keys: NDArray[np.uint64]) -> CallSpans:
        """Read the calling spans with the given keys, from all minutes where they can be."""
        sql = f"SELECT * FROM {call_spans_sql(_FIELDS, [Side.CALLER])}\nWHERE"
        return await self._with_keys(keys, sql, self.lookback, clock_skew(self.lookback))

    async def callees(self, keys: NDArray[np.uint64], levels: int = 1) -> CallSpans:
        """Read the called spans and span links with the given keys, from all minutes where they can be.

        levels: length of the chain of calls from this part of the time range to the called spans.
        """
        sql = f"SELECT * FROM {call_spans_sql(_FIELDS, CALLED_SIDES)}\nWHERE"
        return await self._with_keys(keys, sql, clock_skew(self.lookback) * levels, self.lookback * levels)

    async def callee_keys_nearby(self, limit: int) -> NDArray[np.uint64] | None:
        """Return the sorted keys of all called spans and span links in the minutes around this part.

        Reading all keys takes half the time of searching for some, and can start before the calling spans are known.
        Returns None for more than `limit` keys. Also returns None for selected traces and fractions of a minute, which
        have few calling spans.
        """
        part = self.part
        if self.traces or part.slices > 1:
            return None
        excluded = None if part.has_gaps else (part.since, part.until)
        sql = f"SELECT key FROM {call_spans_sql(['key'], CALLED_SIDES, excluded=excluded)}"
        answer = await self.read(f"{sql}\nLIMIT {limit + 1}", self._bounds(clock_skew(self.lookback), self.lookback))
        keys = columns_of(answer, self.names)["key"] if answer else np.empty(0, np.uint64)
        return await to_thread.run_sync(np.sort, keys) if len(keys) <= limit else None

    async def parents(self, callees: CallSpans) -> CallSpans:
        """Read the parents of called spans that are not calling spans themselves, such as INTERNAL spans."""
        if not len(callees):
            return NO_SPANS
        traces = await to_thread.run_sync(_array, "FixedString(16)", callees.trace_id)
        sql = f"{_PARENTS}    AND trace_id IN ({traces}) AND"
        return await self._with_keys(callees.key, sql, self.lookback, clock_skew(self.lookback))

    async def _with_keys(self, keys: NDArray[np.uint64], sql: str, before: int, after: int) -> CallSpans:
        if not len(keys):
            return NO_SPANS
        key_array = await to_thread.run_sync(_array, "UInt64", keys)
        return await self._spans(f"{sql} key IN ({key_array})", before, after)

    async def _spans(self, sql: str, before: int, after: int) -> CallSpans:
        answer = await self.read(sql, self._bounds(before, after))
        return await to_thread.run_sync(CallSpans.parse, answer, self.names)

    @property
    def _condition(self) -> str:
        part = self.part
        conditions = []
        if part.has_gaps:
            conditions.append(f"minute IN ({', '.join(map(str, part.minutes))})")
        if part.slices > 1:
            # A span can stand for the call of another one, whose key is in `related`. Both must be in the same slice.
            in_slice = f"% {part.slices} = {part.slice}"
            conditions.append(f"(key {in_slice} OR related != 0 AND related {in_slice})")
        if self.traces:
            conditions.append(f"trace_id IN ({self.traces})")
        return " AND ".join(conditions) or "true"

    def _bounds(self, before: int, after: int) -> dict[str, Any]:
        """Return the query parameters for this part of the time range, extended by minutes before and after it."""
        since, until = self.part.since - before * MINUTE, self.part.until + after * MINUTE
        return {**self.parameters, "since": since, "until": until}


def _array(element_type: str, values: NDArray[Any]) -> str:
    """Return an SQL expression for an array, which ClickHouse parses several times faster than a list of numbers."""
    return f"reinterpret(base64Decode('{b64encode(values.tobytes()).decode()}'), 'Array({element_type})')"
