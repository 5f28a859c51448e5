"""The records of the audit log, and the queries that read them."""

import hashlib
import json
from dataclasses import astuple, dataclass, fields, replace
from typing import Literal, NamedTuple

from spanhouse_storage import QueryPool

from spanhouse_access.identity import Identity

type Outcome = Literal["allowed", "refused", "rejected", "failed"]

CHECKPOINT = "checkpoint"
"""The action of records whose target is a JSON list of the heads of other chains."""
AMENDMENT = "amendment"
"""The action of records that complete an earlier one of their chain, which was stored before its change was tried.

Their target is the number of that record, a space, and the name of what was changed. Their outcome replaces its own.
"""
_MAX_TEXT = 1000
_MAX_AMENDMENT = 64_000  # a whole statement of SQL, with a space after each character


class Event(NamedTuple):
    """What a client did or tried to do. tenant: empty if it concerns no single tenant."""

    actor: str
    method: str
    address: str
    action: str
    tenant: str
    target: str
    outcome: str

    @classmethod
    def of(
        cls, identity: Identity, action: str, *, tenant: str = "", target: str = "", outcome: Outcome = "allowed"
    ) -> Event:
        texts = (identity.name, identity.method, identity.address, action, tenant, target, outcome)
        limit = _MAX_AMENDMENT if action == AMENDMENT else _MAX_TEXT
        return cls(*(text[:limit].encode(errors="replace").decode() for text in texts))


class Head(NamedTuple):
    """The last record of a chain at some time."""

    chain: str
    number: int
    at: int
    hash: str


@dataclass(frozen=True, slots=True)
class Record:
    """An event in the chain of a process. count: how often it happened. Times are unix milliseconds.

    previous_at: shows whether the retention has deleted the previous record.
    """

    chain: str
    number: int
    at: int
    actor: str
    method: str
    address: str
    action: str
    tenant: str
    target: str
    outcome: str
    count: int
    previous_at: int
    previous_hash: str
    hash: str = ""

    @classmethod
    def after(cls, head: Head, at: int, event: Event, count: int) -> Record:
        record = cls(head.chain, head.number + 1, at, *event, count, head.at, head.hash)
        return replace(record, hash=record.compute_hash())

    @property
    def head(self) -> Head:
        return Head(self.chain, self.number, self.at, self.hash)

    def compute_hash(self) -> str:
        return hashlib.sha256(json.dumps(astuple(self)[:-1], default=repr).encode()).hexdigest()


# DISTINCT, because an insert whose response was lost is repeated.
SELECT_RECORDS = f"SELECT DISTINCT {', '.join(column.name for column in fields(Record))} FROM audit_log"
_LATEST = f"""
{SELECT_RECORDS}
WHERE at >= {{start:Int64}} AND at < {{end:Int64}} AND action NOT IN ('{CHECKPOINT}', '{AMENDMENT}')
    AND {{actor:String}} IN ('', actor) AND ({{is_all:Bool}} OR has({{tenants:Array(String)}}, tenant))
ORDER BY at DESC, chain DESC, number DESC
LIMIT {{limit:UInt32}}
"""
_AMENDMENTS = f"""
SELECT chain, target, outcome FROM audit_log WHERE at >= {{start:Int64}} AND action = '{AMENDMENT}' ORDER BY number
"""


async def read_latest(
    pool: QueryPool, start: int, end: int, *, tenants: list[str] | None, actor: str = "", limit: int
) -> list[Record]:
    """Return the records of a time range with their amendments, the newest first. Raises StoreError.

    tenants: None for all records.
    """
    selection = {"actor": actor, "is_all": tenants is None, "tenants": tenants or []}
    result = await pool.rows(_LATEST, {"start": start, "end": end, "limit": limit, **selection})
    records = [Record(**row) for row in result.rows]
    amendments = await pool.rows(_AMENDMENTS, {"start": records[-1].at if records else end})
    details = {}
    for row in amendments.rows:
        number, _, name = row["target"].partition(" ")
        details[row["chain"], number] = name, row["outcome"]
    return [
        _amend(record, *details.get((record.chain, str(record.number)), ("", record.outcome))) for record in records
    ]


def _amend(record: Record, name: str, outcome: str) -> Record:
    return replace(record, target=f"{record.target}: {name}" if name else record.target, outcome=outcome)
