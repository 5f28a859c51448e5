"""Verification that no record of the audit log was edited, deleted or moved."""

import json
from collections.abc import AsyncIterator, Collection, Iterator
from dataclasses import dataclass, field

from spanhouse_storage import QueryPool, StoreUnavailable
from spanhouse_storage.rows import select_rows

from spanhouse_access.audit.records import CHECKPOINT, SELECT_RECORDS, Head, Record

_PAGE = 5000
_REPLICA_WAIT_SECONDS = 5.0
_CHECKPOINTS = f"{SELECT_RECORDS} WHERE action = '{CHECKPOINT}'"
_NEXT_PAGE = f"""
{SELECT_RECORDS}
WHERE chain > {{chain:String}} OR (chain = {{chain:String}} AND (number, hash) > ({{number:Int64}}, {{hash:String}}))
ORDER BY chain, number, hash
LIMIT {_PAGE} WITH TIES
"""


@dataclass(slots=True)
class Verification:
    """How many records and chains were verified, and what is wrong with them."""

    records: int = 0
    chains: int = 0
    faults: list[str] = field(default_factory=list)


async def verify(pool: QueryPool, retained_from: int, logged_heads: Collection[str] = ()) -> Verification:
    """Verify all chains. Raises StoreError.

    retained_from: the retention may have deleted earlier records. logged_heads: hashes from the logs of the processes.
    Without them, whoever can write to the store can cut off the latest records, or compute all chains again.
    """
    result = await _verify_chains(pool, retained_from, logged_heads)
    if result.faults and pool.layout.is_cluster:  # records that a replica has not fetched look like deleted ones
        if not await pool.wait_for_replicas("audit_log", _REPLICA_WAIT_SECONDS):
            raise StoreUnavailable("the audit log cannot be verified while a replica lacks some of its records")
        result = await _verify_chains(pool, retained_from, logged_heads)
    return result


async def _verify_chains(pool: QueryPool, retained_from: int, logged_heads: Collection[str]) -> Verification:
    # Checkpoints are read first, so that the records which they name are stored before the chains are read.
    expected = {head for head in await _read_checkpoints(pool) if head.at >= retained_from}
    result, missing_heads = Verification(), set(logged_heads)
    previous = Head("", 0, 0, "")
    async for record in _read_chains(pool):
        if record.chain != previous.chain:
            previous = Head(record.chain, 0, 0, "")
            result.chains += 1
        result.records += 1
        faults = _find_faults(record, previous, retained_from)
        result.faults += [f"record {record.number} of chain {record.chain} {fault}" for fault in faults]
        previous = record.head
        expected.discard(previous)
        missing_heads.discard(record.hash)
    result.faults += [
        f"record {head.number} of chain {head.chain} is missing or differs from the one in a checkpoint"
        for head in sorted(expected)
    ]
    result.faults += [f"no record has the logged hash {logged}" for logged in sorted(missing_heads)]
    return result


def _find_faults(record: Record, previous: Head, retained_from: int) -> Iterator[str]:
    if record.compute_hash() != record.hash:
        yield "was edited"
    elif record.number == previous.number:
        yield "exists in two versions"
    elif record.number == previous.number + 1:
        if record.previous_hash != previous.hash:
            yield "does not follow the record before it"
    elif max(record.previous_at, previous.at) >= retained_from:
        yield f"follows record {previous.number}: {record.number - previous.number - 1} records are missing"


async def _read_checkpoints(pool: QueryPool) -> list[Head]:
    records = (Record(**row) for row in await select_rows(pool, _CHECKPOINTS))
    intact = (record for record in records if record.compute_hash() == record.hash)
    return [Head(*head) for record in intact for head in json.loads(record.target)]


async def _read_chains(pool: QueryPool) -> AsyncIterator[Record]:
    after = {"chain": "", "number": -(1 << 63), "hash": ""}
    while rows := await select_rows(pool, _NEXT_PAGE, after):
        for row in rows:
            yield Record(**row)
        after = {column: rows[-1][column] for column in after}
