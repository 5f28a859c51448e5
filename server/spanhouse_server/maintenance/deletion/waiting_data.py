"""Data in write-ahead logs. It is stored before a deletion, because a segment must never change."""

import asyncio
import time
from collections.abc import Collection

from spanhouse_collector import Collector
from spanhouse_collector.write_ahead_log.segment import list_tokens
from spanhouse_query.http_api.problems import conflict, invalid_body
from spanhouse_storage import DataDirectory, QueryPool
from spanhouse_storage.deletion.collectors import (
    CollectorState,
    ask_collectors,
    read_collector_name,
    read_states,
    write_state,
)

from spanhouse_server.maintenance.maintenance import Maintenance, Report

_STALL_SECONDS = 90.0  # longer than any `segment_age`
_POLL_SECONDS = 0.05
_ANSWER_POLL_SECONDS = 0.5


def find_data_directory(maintenance: Maintenance) -> DataDirectory | None:
    """Return the directory of this process, or else the configured one, unless that has a database of its own."""
    directory = DataDirectory(maintenance.settings.data_dir)
    has_other_store = directory.engine.is_dir() and not directory.promotion.is_dir()
    return maintenance.data or (None if has_other_store else directory)


async def store_waiting_data(
    maintenance: Maintenance, collector: Collector | None, pool: QueryPool, lost: Collection[str], report: Report
) -> list[CollectorState]:
    """Wait until the data that is acknowledged by now has left all WALs, and return the other collectors.

    Raises Problem if a WAL is not stored. lost: the names of collectors to leave out.
    """
    directory = find_data_directory(maintenance)
    others = []
    if not maintenance.store.is_embedded:
        own_name = read_collector_name(directory) if directory else None
        others = await _wait_for_collectors(pool, {own_name, *lost}, report)
    if directory:
        await _wait_for_directory(directory, collector, report)
    return others


async def require_collectors(pool: QueryPool, names: Collection[str]) -> None:
    """Raise Problem for a name that no collector has had."""
    if names and (unknown := set(names).difference(state.name for state in await read_states(pool))):
        raise invalid_body(f"no collector has the name {min(unknown)!r:.80}", "lost_collectors")


async def forget_collectors(pool: QueryPool, names: Collection[str]) -> None:
    """Keep later deletions from waiting for some collectors, until these start or answer again."""
    for name in names:
        await write_state(pool, CollectorState(name, has_left=True))


async def _wait_for_collectors(
    pool: QueryPool, excluded: Collection[str | None], report: Report
) -> list[CollectorState]:
    question, deadline = await ask_collectors(pool), time.monotonic() + _STALL_SECONDS
    reported = ""
    while True:
        others = [state for state in await read_states(pool) if state.name not in excluded]
        names = ", ".join(state.name for state in others if not state.has_left and state.answer < question)
        if not names:
            return others
        if time.monotonic() > deadline:
            raise conflict(
                f"these collectors may have data that is not stored yet: {names}. Start them or wait for their "
                "backlog, and repeat the deletion. If a data directory is gone, add `--lost-collector NAME`"
            )
        if names != reported:
            report(f"Waiting until these collectors have stored their data: {names}.")
            reported = names
        await asyncio.sleep(_ANSWER_POLL_SECONDS)


async def _wait_for_directory(directory: DataDirectory, collector: Collector | None, report: Report) -> None:
    if not (waiting := list_tokens(directory.log)):
        return
    report("Storing the data of the write-ahead log.")
    if collector is not None:
        await collector.seal()
    tokens, changed_at = tuple(waiting), time.monotonic()
    while remaining := list_tokens(directory.log, tokens):
        if remaining != waiting:
            waiting, changed_at = remaining, time.monotonic()
        if time.monotonic() - changed_at > _STALL_SECONDS or not (collector or directory.runtime.exists()):
            advice = "see `spanhouse status`" if collector else "start its collector"
            raise conflict(f"{directory.log} has data that is not being stored: {advice}, and repeat the deletion")
        await asyncio.sleep(_POLL_SECONDS)
