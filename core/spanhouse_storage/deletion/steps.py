"""The steps of a deletion, in an order in which a repetition completes an interrupted one."""

import asyncio
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from spanhouse_storage.deletion.coordination import announce_deletion, only_deletion, wait_for_copies
from spanhouse_storage.deletion.files import remove_replaced_parts, rewrite_parts
from spanhouse_storage.deletion.mutations import OF_TENANT, Mutations
from spanhouse_storage.deletion.references import (
    REFERENCES,
    correct_traces,
    delete_unused,
    delete_words,
    record_references,
)
from spanhouse_storage.deletion.rollups import delete_exemplars, delete_names, delete_series, delete_shortcuts
from spanhouse_storage.deletion.selection import NOTHING
from spanhouse_storage.store import Store
from spanhouse_storage.tables import DELETIONS, Deletion

type Pause = Callable[[], AbstractAsyncContextManager[object]]
type Report = Callable[[str], None]

RELOAD_SECONDS = 3.0  # until alerting has read its records again
_DATA = [
    table for kind, tables in DELETIONS.items() if kind not in (Deletion.NOTHING, Deletion.QUOTES) for table in tables
]
# Senders can reuse ids, so the content is a part of the key.
_SPAN_KEY = "trace_id, span_id, ts, duration, resource_id, kind, name, status, status_message, attributes"
_LOG_KEY = "arrived, position, ts, resource_id, body"
_BATCH = """
SELECT partition, groupArray(key_hash) AS hashes, min(time) AS first, max(time) AS last
FROM (
    SELECT _partition_id AS partition, sipHash64({key}) AS key_hash, toUnixTimestamp64Nano(ts) AS time
    FROM {table} WHERE {condition} LIMIT {size})
GROUP BY partition
"""


class Quotes(Protocol):
    """Removes quotes of the selected data from the records of alerting, which alone knows their format."""

    async def find_citing_incidents(self, mutations: Mutations) -> list[str]: ...

    async def remove_quotes(self, mutations: Mutations, incidents: list[str]) -> bool: ...

    async def empty_expired_records(self, mutations: Mutations) -> None: ...


async def delete_selection(store: Store, mutations: Mutations, quotes: Quotes, pause: Pause, report: Report) -> None:
    """Delete the selected data from all tables and their files. Raises StoreError.

    pause: keeps this process from storing data and computing rollups, while tables disagree with each other.
    """
    async with only_deletion(store, mutations.pool, report):
        incidents = await quotes.find_citing_incidents(mutations)
        try:
            has_quotes = await quotes.remove_quotes(mutations, incidents)
            await quotes.empty_expired_records(mutations)
            delete = _delete_tenant if mutations.selection.is_everything else _delete_part
            await delete(store, mutations, pause, report)
        finally:
            store.deletions += 1
        await announce_deletion(store, mutations.pool)
        if has_quotes:
            await asyncio.sleep(RELOAD_SECONDS)
        if await quotes.remove_quotes(mutations, incidents):  # alerting has stored them again from its memory
            await announce_deletion(store, mutations.pool)
        await _remove_from_disk(store, mutations, report)


async def _delete_tenant(store: Store, mutations: Mutations, pause: Pause, report: Report) -> None:
    report("Deleting the rows of the tenant.")
    async with pause():
        async for table in _copies_last(store, mutations, (*_DATA, REFERENCES)):
            await mutations.delete(table, "true", "tenant")
    # The rows stay, because they number the batches for upstream.
    await mutations.update("rollups_sent", "body = '', places = '[]'", "source != 'schedule'", "batch, source")


async def _delete_part(store: Store, mutations: Mutations, pause: Pause, report: Report) -> None:
    async with pause():
        await correct_traces(mutations)  # of an interrupted deletion
    conditions = mutations.selection.items
    async for table in _copies_last(store, mutations, conditions):
        total, count = 0, mutations.batch_size
        while count == mutations.batch_size:
            if count := await _delete_batch(mutations, pause, table, conditions[table]):
                total += count
                report(f"Rows deleted from the table {table}: {total:,}.")
    report("Checking metrics, rollups, resources and attribute keys.")
    for step in (delete_shortcuts, delete_series, delete_exemplars, delete_names, delete_unused):
        async with pause():
            await step(mutations)


async def _copies_last(store: Store, mutations: Mutations, tables: Collection[str]) -> AsyncIterator[str]:
    """Yield the tables of important traces last, after the statements that may have copied deleted rows."""
    copies = [table for table in tables if table.startswith("important_")]
    for table in tables:
        if table not in copies:
            yield table
    await wait_for_copies(store, mutations.pool)
    for table in copies:
        yield table


async def _delete_batch(mutations: Mutations, pause: Pause, table: str, condition: str) -> int:
    key = _SPAN_KEY if table in DELETIONS[Deletion.SPANS] else _LOG_KEY
    sql = _BATCH.format(key=key, table=table, condition=f"{OF_TENANT} AND ({condition})", size=mutations.batch_size)
    days = await mutations.select(sql)
    for day in days:
        first, last = (f"fromUnixTimestamp64Nano({day[name]}, 'UTC')" for name in ("first", "last"))
        rows = f"ts BETWEEN {first} AND {last} AND sipHash64({key}) IN {list(day['hashes'])}"
        await record_references(mutations, table, rows)
        async with pause():
            if table == "logs":
                await delete_words(mutations, rows)
            await mutations.delete_in(table, day["partition"], rows)
            await correct_traces(mutations)
    return sum(len(day["hashes"]) for day in days)


async def _remove_from_disk(store: Store, mutations: Mutations, report: Report) -> None:
    tables = {*_DATA, REFERENCES}
    if mutations.selection.names == NOTHING and not mutations.selection.service:
        tables -= set(DELETIONS[Deletion.NAMES])  # the service map hides rows of its own all the time
    await rewrite_parts(mutations, tables, report)
    if store.is_embedded:
        report("Removing the old files.")
        await remove_replaced_parts(mutations.pool, [*tables, *DELETIONS[Deletion.QUOTES]])
