"""The tables `rollups_sent` and `rollups_accepted`, which schema/state.sql describes."""

import base64
import secrets
import struct
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import orjson
from spanhouse_storage import QueryPool
from spanhouse_storage.rows import ColumnTypes, insert_rows, select_rows

from spanhouse_monitors.upstream.places import Place
from spanhouse_monitors.upstream.received import ReceivedSource
from spanhouse_monitors.upstream.schedule import Schedule

SNAPSHOTS = "fleet"
"""The source that has a row for each minute in which this store was sending."""
_POSITIONS = "positions"  # the source whose bodies are not requests, but the positions of cumulative series
_SCHEDULE = "schedule"  # no requests either. Each batch repeats it, so that it expires last

_TYPES: ColumnTypes = {"batch": "UInt64", "minute": "DateTime('UTC')", "revision": "UInt32", "inputs": "UInt64"}
_OWN = "FROM rollups_sent WHERE tenant = {tenant:String}"
_END = "toInt64(toUnixTimestamp(minute)) * 1000"
_ACCEPTED = "(SELECT max(batch) FROM rollups_accepted WHERE tenant = {tenant:String})"
_HEAD = f"""
SELECT greatest(max(batch), {_ACCEPTED}) AS last_batch, argMax(sender, batch) AS last_sender,
    argMax(checked, batch) AS last_checked, minIf({_END}, source = '{SNAPSHOTS}') AS first_minute,
    maxIf({_END}, source NOT IN ('{SNAPSHOTS}', '{ReceivedSource.name}', '{_POSITIONS}', '{_SCHEDULE}')) AS last_period
{_OWN}
"""
_SINCE = "minute >= toDateTime(intDiv({since:Int64}, 1000), 'UTC')"
_INPUTS = f"SELECT source, {_END} AS end, max(inputs) AS covered {_OWN} AND {_SINCE} GROUP BY source, end"
_REVISIONS = f"""
SELECT {_END} AS end, revision, inputs, places, base64Encode(body) AS encoded
{_OWN} AND source = {{source:String}} AND {_SINCE} AND end IN {{minutes:Array(Int64)}}
ORDER BY revision
"""
_WRITER = f"SELECT any(writer) AS winner {_OWN} AND batch = {{batch:UInt64}}"
_WAITING = f"SELECT DISTINCT batch {_OWN} AND batch > {_ACCEPTED} ORDER BY batch LIMIT {{limit:UInt32}}"
_BODY = f"""
SELECT base64Encode(body) AS encoded
{_OWN} AND batch = {{batch:UInt64}} AND source NOT IN ('{_POSITIONS}', '{_SCHEDULE}')
ORDER BY source, minute
"""
_RECENT_POSITIONS = f"{_OWN} AND source = '{_POSITIONS}' AND {_SINCE}"
_LAST_POSITIONS = f"""
SELECT base64Encode(body) AS encoded {_RECENT_POSITIONS} AND batch = (SELECT max(batch) {_RECENT_POSITIONS})
"""
_SCHEDULES = f"{_OWN} AND source = '{_SCHEDULE}'"
_LAST_SCHEDULE = f"SELECT body {_SCHEDULES} AND batch = (SELECT max(batch) {_SCHEDULES})"
_ACCEPT = "INSERT INTO rollups_accepted (tenant, batch) SELECT {tenant:String}, {batch:UInt64}"


class Overtaken(Exception):
    """Raised if another leader has stored a batch since the head was read."""


@dataclass(slots=True)
class Head:
    """The state of the ledger. checked, first_minute, last_period: 0 if there are none yet."""

    batch: int
    sender: str
    checked: int
    first_minute: int
    last_period: int
    schedule: Schedule


@dataclass(frozen=True, slots=True)
class Revision:
    """What is sent at once for a source and a period. minute: its end. number: from 0."""

    source: str
    minute: int
    number: int
    inputs: int
    places: Mapping[Place, Place]
    body: bytes


def encode_positions(minute: int, times: Mapping[int, int]) -> Revision:
    """Return the row that stores a time for each series. The ids come first, because they repeat and compress well."""
    body = struct.pack(f"<{2 * len(times)}Q", *times, *times.values())
    return Revision(_POSITIONS, minute, 0, 0, {}, body)


class Ledger:
    """The revisions of a tenant. It is also the spool, because processes that answer queries have no disk."""

    def __init__(self, pool: QueryPool, tenant: str) -> None:
        self._pool = pool
        self._tenant = tenant

    async def read_head(self) -> Head:
        """Return the head. Read it before the revisions from which the next ones are computed."""
        (row,) = await self._rows(_HEAD)
        sender = row["last_sender"] or secrets.token_hex(8)
        schedules = await self._rows(_LAST_SCHEDULE)
        schedule = Schedule.decode(schedules[0]["body"]) if schedules else Schedule()
        return Head(row["last_batch"], sender, row["last_checked"], row["first_minute"], row["last_period"], schedule)

    async def read_inputs(self, since: int) -> dict[tuple[str, int], int]:
        """Return how many inputs the revisions cover, by source and minute."""
        return {(row["source"], row["end"]): row["covered"] for row in await self._rows(_INPUTS, since=since)}

    async def read_revisions(self, source: str, minutes: Collection[int]) -> Mapping[int, Sequence[Revision]]:
        revisions: defaultdict[int, list[Revision]] = defaultdict(list)
        if minutes:
            for row in await self._rows(_REVISIONS, source=source, minutes=list(minutes), since=min(minutes)):
                places = {Place(*place): Place(*group) for place, group in orjson.loads(row["places"])}
                body = base64.b64decode(row["encoded"])
                revisions[row["end"]].append(Revision(source, row["end"], row["revision"], row["inputs"], places, body))
        return revisions

    async def read_positions(self, since: int) -> dict[int, int]:
        """Return the last argument of `encode_positions`, without the series whose time is not after `since`."""
        rows = await self._rows(_LAST_POSITIONS, since=since)
        body = base64.b64decode(rows[0]["encoded"]) if rows else b""
        size = len(body) // 16
        numbers = struct.unpack(f"<{2 * size}Q", body)
        return {series: at for series, at in zip(numbers[:size], numbers[size:], strict=True) if at > since}

    async def append(self, head: Head, revisions: Sequence[Revision]) -> None:
        """Store revisions as the batch after the head, all or none, and advance the head. Raises Overtaken."""
        batch, writer = head.batch + 1, secrets.token_hex(8)
        origin = {"tenant": self._tenant, "batch": batch, "writer": writer, "sender": head.sender}
        if head.schedule != Schedule():
            latest = max(head.checked, *(revision.minute for revision in revisions))
            revisions = [*revisions, Revision(_SCHEDULE, latest, 0, 0, {}, head.schedule.encode())]
        rows = [
            {
                **origin,
                "source": revision.source,
                "minute": revision.minute // 1000,
                "revision": revision.number,
                "inputs": revision.inputs,
                "places": orjson.dumps(list(revision.places.items()), default=list),
                "checked": head.checked,
                "body": revision.body,
            }
            for revision in revisions
        ]
        for token in self._pool.layout.exclusive_tokens(f"{self._tenant}/{batch}"):
            await insert_rows(self._pool, "rollups_sent", rows, _TYPES, token=token)
            if winner := (await self._rows(_WRITER, batch=batch))[0]["winner"]:
                break
        if winner != writer:
            raise Overtaken
        head.batch = batch

    async def list_waiting(self, limit: int) -> list[int]:
        """Return the oldest batches that the upstream tier has not accepted."""
        return [row["batch"] for row in await self._rows(_WAITING, limit=limit)]

    async def read_body(self, batch: int) -> bytes | None:
        """Return the OTLP request of a batch, or None if this replica lacks it."""
        rows = await self._rows(_BODY, batch=batch)
        return b"".join(base64.b64decode(row["encoded"]) for row in rows) if rows else None

    async def accept(self, batch: int) -> None:
        await self._pool.execute(_ACCEPT, {"tenant": self._tenant, "batch": batch})

    async def _rows(self, sql: str, **parameters: Any) -> list[dict[str, Any]]:
        return await select_rows(self._pool, sql, {"tenant": self._tenant, **parameters}, may_be_large=True)
