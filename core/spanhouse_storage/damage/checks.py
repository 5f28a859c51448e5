"""Comparison of the files of parts with their checksums. All functions update the register, and raise StoreError."""

import asyncio
import json
import logging
import re
import time
from collections.abc import Callable, Iterable

from spanhouse_storage.config import QueryLimits
from spanhouse_storage.damage.parts import ACTIVE_PARTS, Damage, Part
from spanhouse_storage.errors import StoreError, is_unknown_part
from spanhouse_storage.part_names import is_covered, parse_part_names
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.rows import select_rows
from spanhouse_storage.sql import identifier, literal
from spanhouse_storage.store import Store

logger = logging.getLogger(__name__)

LIMITS = QueryLimits(seconds=86_400, threads=1)
_REPORT_SECONDS = 2.0
_FOREIGN_FILE = re.compile(r"Unexpected file (.+?) in data part")


async def read_parts(pool: QueryPool) -> list[Part]:
    return [Part(**row) for row in await select_rows(pool, ACTIVE_PARTS)]


async def check_parts(
    store: Store, pool: QueryPool, parts: Iterable[Part], report: Callable[[str], None] = lambda _: None
) -> None:
    """Check some parts, and again those that were unreadable, which may have been renamed, restored or deleted."""
    unreadable = [damage for damage in store.damage.entries if damage.state == "unreadable"]
    queue = list(dict.fromkeys([*parts, *await _find_successors(pool, [damage.part for damage in unreadable])]))
    failed, next_report = [], 0.0
    for number, part in enumerate(queue, 1):
        if time.monotonic() >= next_report:
            next_report = time.monotonic() + _REPORT_SECONDS
            report(f"Checking part {number:,} of {len(queue):,}.")
        if (is_intact := await _check(pool, part)) is None:  # a mutation keeps the files that it does not change
            queue += [successor for successor in await _find_successors(pool, [part]) if successor not in queue]
        elif not is_intact:
            failed.append(Damage(part, "unreadable"))
    if failed or unreadable:
        await asyncio.to_thread(store.damage.change, removed=unreadable, added=failed)


async def forget_removed_parts(store: Store, pool: QueryPool) -> None:
    """Stop reporting the unreadable parts that have expired, or that another process has set aside."""
    unreadable = [damage for damage in store.damage.entries if damage.state == "unreadable"]
    if removed := [damage for damage in unreadable if not await _find_successors(pool, [damage.part])]:
        await asyncio.to_thread(store.damage.change, removed=removed)


async def _check(pool: QueryPool, part: Part) -> bool | None:
    """Return whether a part is intact, or None if it is not active any more."""
    sql = f"CHECK TABLE {identifier(part.table)} PART {literal(part.name)}"
    try:
        result = await pool.raw(sql, output="JSONEachRow", settings={"check_query_single_value_result": 0})
    except StoreError as error:
        if is_unknown_part(error):
            return None
        raise
    rows = map(json.loads, result.decode(errors="replace").splitlines())
    if (reason := next((row["message"] for row in rows if not row["is_passed"]), None)) is None:
        return True
    name = f"the part {part.name} of the table {part.table}"
    if foreign := _FOREIGN_FILE.search(reason):
        raise StoreError(f"cannot check {name}, whose directory has the foreign file {foreign[1]}; move that away")
    logger.info("the check of %s has failed: %s", name, reason)
    return False


async def _find_successors(pool: QueryPool, parts: list[Part]) -> list[Part]:
    """Return the active parts that are some parts, or have replaced them."""
    return [
        active
        for active in (await read_parts(pool) if parts else ())
        if any(part.table == active.table and is_covered(part.name, parse_part_names([active.name])) for part in parts)
    ]
