"""Gives `spans_v2` of releases up to 0.5.0 a key that all versions of ClickHouse can read (ADR 28).

No statement can change a key. So the spans move to a table with the new key, which then takes the name, and with it
the grants, row policies and users' views. Release 0.6.0 did this in the background, and may have been stopped at any
point. In the embedded engine, it changed the key in place, and left a comment until it was done.
"""

import re
from collections.abc import Sequence

from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.migrations.one_layout.span_move import Segment, Source, SpanMove, check_move, instant
from spanhouse_storage.migrations.preconditions import require_exchange
from spanhouse_storage.migrations.upgrade import Definition, Upgrade

_TABLE, _SUCCESSOR = "spans_v2", "spans_v2_next"
_COPY = "spans_v2_copy"  # of release 0.6.0
_INFERRED_TIME = re.compile(r"(?<!toDateTime\()toStartOfInterval\(ts, toIntervalSecond\(10\)\)")
_UNCHECKED = "may have parts with a foreign index"
# The former table can have parts whose primary index this version of ClickHouse cannot read.
_WITHOUT_INDEX: Settings = {
    "use_primary_key": 0,
    "optimize_use_implicit_projections": 0,
    "optimize_read_in_order": 0,
    "optimize_aggregation_in_order": 0,
    "optimize_distinct_in_order": 0,
}


def _has_former_key(table: Definition | None) -> bool:
    return table is not None and (table.comment == _UNCHECKED or bool(_INFERRED_TIME.search(table.engine)))


async def check(upgrade: Upgrade) -> None:
    for table in (_TABLE, _COPY):
        if _has_former_key(await upgrade.read_definition(table)):
            await require_exchange(upgrade)
            await check_move(upgrade, table)


async def give_stable_key(upgrade: Upgrade) -> None:
    table, successor = upgrade.local(_TABLE), upgrade.local(_SUCCESSOR)
    if (definition := await upgrade.read_definition(_TABLE)) and _has_former_key(definition):
        await upgrade.drop_local(_COPY)  # the table has all spans of an unfinished copy
        engine = _INFERRED_TIME.sub(r"toDateTime(\g<0>)", definition.engine)
        await upgrade.change_local(f"CREATE TABLE IF NOT EXISTS {successor} AS {table} ENGINE = {engine}")
        if definition.comment == _UNCHECKED:
            await upgrade.change_local(f"ALTER TABLE {successor} MODIFY COMMENT ''")
        await _move(upgrade, _TABLE, _SUCCESSOR)
        await upgrade.change_local(f"EXCHANGE TABLES {table} AND {successor}")
    await upgrade.drop_local(_SUCCESSOR)
    if await upgrade.read_definition(_COPY):  # the former table after an exchange, with the spans of its last moments
        await _move(upgrade, _COPY, _TABLE)
        await upgrade.drop_local(_COPY)


async def _move(upgrade: Upgrade, former: str, target: str) -> None:
    columns = await upgrade.list_columns(former)

    def select(condition: str, batch: Sequence[Segment]) -> str:
        in_range = f"arrived BETWEEN {instant(batch[0].arrived)} AND {instant(batch[-1].arrived)}"  # for an index
        return f"SELECT {', '.join(columns)} FROM {upgrade.all_rows(former)} WHERE {condition} AND {in_range}"  # noqa: S608

    await SpanMove(upgrade, Source(former, "arrived", columns, select, _WITHOUT_INDEX), target).run(
        "giving spans a new key"
    )
