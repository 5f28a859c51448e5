"""What the searches for traces have in common. Minutes are their starts in unix seconds."""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterable, Mapping
from enum import IntFlag
from typing import Any, NamedTuple

import numpy as np
from spanhouse_calls.regions import Region, array_sql

from spanhouse_collector.background_job import DatabaseTask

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
    SHARED_CHILDREN = 1024
    CHILDREN = 2048

    def sql(self) -> str:
        """Return the condition that a span has one of these bits."""
        return f"(bitAnd(seeks, {self.value}) != 0)"


class Trace(NamedTuple):
    tenant: str
    id: bytes


class SpanSearch(DatabaseTask):
    """Base class for searches in the spans of all tenants."""

    async def _read_seeks(self, minutes: Collection[int]) -> dict[int, Seeks]:
        """Return what the spans of some minutes seek. Minutes in which they seek nothing are left out."""
        if not minutes:
            return {}
        sql = f"""
SELECT toUnixTimestamp(minute) AS start, groupBitOr(seeks) AS bits FROM arrivals
WHERE minute BETWEEN {min(minutes)} AND {max(minutes)} AND seeks != 0 GROUP BY start
"""
        return {row["start"]: Seeks(row["bits"]) for row in await self._rows(sql) if row["start"] in minutes}

    async def _select(self, sql: str, **parameters: Any) -> list[dict[str, Any]]:
        """Return the rows of all slices of a statement that has IN_SLICE."""
        return [row for rows in await self._run_in_slices(self._rows, sql, **parameters) for row in rows]


def in_minutes(minutes: Iterable[int]) -> str:
    """Return the condition for the spans `s` of some minutes."""
    starts = sorted(minutes)
    return Region(starts, tenants="true").spans if starts else "false"


def in_traces(traces: Iterable[Trace]) -> str:
    ids = np.frombuffer(b"".join(trace.id for trace in traces), "V16")
    return f"trace_id IN ({array_sql('FixedString(16)', ids)})" if len(ids) else "false"


def seeking(seeks: Mapping[int, Seeks], bits: Seeks) -> set[int]:
    """Return the minutes in which spans have one of some bits."""
    return {minute for minute, own in seeks.items() if own & bits}
