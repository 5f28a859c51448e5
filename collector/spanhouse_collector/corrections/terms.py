"""What the searches for traces have in common. Minutes are their starts in unix seconds."""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable, Mapping
from enum import IntFlag
from typing import NamedTuple

import numpy as np
from spanhouse_calls.regions import Region, array_sql, times_sql
from spanhouse_runtime.units import MINUTE_S

from spanhouse_collector.background_job import DatabaseTask

OF_TENANTS = "s.tenant IN {tenants:Array(String)}"
IN_SLICE = "% {slices:UInt32} = {slice:UInt32}"


class Seeks(IntFlag):
    """The bits of the column `seeks`, which native/src/traces/loose_ends.rs describes."""

    OWN_PARENT = 1
    OTHER_PARENT = 2
    RECEIPT = 4
    OLD_PARENT = 8
    SIBLING = 16
    DISTANT = 32
    LINKED_CONSUMER = 64
    MESSAGES = 128
    SERVERS_NEARBY = 256
    TRANSPORT = 512
    DISTANT_COPIES = 1024

    def sql(self) -> str:
        """Return the condition that a span has one of these bits."""
        return f"(bitAnd(seeks, {self.value}) != 0)"


class Trace(NamedTuple):
    tenant: str
    id: bytes


class SpanSearch(DatabaseTask):
    async def _read_seeks(self, tenants: Collection[str], minutes: Collection[int]) -> dict[int, Seeks]:
        """Return what the spans of some minutes seek. Minutes in which they seek nothing are left out."""
        if not minutes:
            return {}
        sql = f"""
SELECT toUnixTimestamp(minute) AS start, groupBitOr(seeks) AS bits FROM arrivals AS s
WHERE {OF_TENANTS} AND minute BETWEEN {min(minutes)} AND {max(minutes)}
    AND minute IN ({times_sql(np.fromiter(minutes, np.int64))}) AND seeks != 0
GROUP BY start
"""
        return {row["start"]: Seeks(row["bits"]) for row in await self._rows(sql, tenants=list(tenants))}


def in_minutes(minutes: Iterable[int]) -> str:
    """Return the condition for the spans `s` of some minutes. It needs the parameter `tenants`."""
    starts = sorted(minutes)
    return Region(starts, tenants=OF_TENANTS).spans if starts else "false"


def in_traces(traces: Iterable[Trace]) -> str:
    ids = np.frombuffer(b"".join(trace.id for trace in traces), "V16")
    return f"trace_id IN ({array_sql('FixedString(16)', ids)})" if len(ids) else "false"


def around(minutes: Iterable[int]) -> set[int]:
    """Return some minutes, with the one before and the one after each."""
    return {max(0, minute + offset) for minute in minutes for offset in (-MINUTE_S, 0, MINUTE_S)}


def seeking(seeks: Mapping[int, Seeks], bits: Seeks) -> set[int]:
    """Return the minutes in which spans have one of some bits."""
    return {minute for minute, own in seeks.items() if own & bits}
