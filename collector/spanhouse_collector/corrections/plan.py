"""The writes of one correction. Each can be repeated: mutations name the old verdict, and blocks have a token."""

# ruff: noqa: S608 - only constants, encoded arrays and quoted values are inserted into statements

import uuid
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import batched
from typing import Any, NamedTuple

import numpy as np
from pydantic import BaseModel, ConfigDict
from spanhouse_calls.regions import array_literal
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.cluster.layout import Layout
from spanhouse_storage.ingest.native import Blocks
from spanhouse_storage.sql import literal

ROW_KEY = (
    "cityHash64(arrived, trace_id, span_id, parent_span_id, "
    "counting, seeks, marks, sides, toInt8(class), toInt8(entry_type), request)"
)
"""Identifies a row of `spans_v2` with its present verdict."""

# The columns of a verdict that are numbers, with their types. The ids and `request` follow them.
_NUMBERS = {
    "marks": "UInt8",
    "sides": "UInt8",
    "class": "Int8",
    "entry_type": "Int8",
    "counting": "UInt32",
    "seeks": "UInt16",
}
_IDS = ("span_id", "parent_span_id")
_ROW_BYTES = 200  # in a statement, without the name of its request
_MAX_BYTES = 16_000_000
_MAX_CLUSTER_BYTES = 1_000_000  # a node of Keeper holds 1 MiB

type _Verdict = tuple[int, int, int, int, int, int, int, int, bytes]


class _Change(NamedTuple):
    """A row of `spans_v2`. new: None if it is a copy."""

    key: int
    ts: int
    old: _Verdict
    new: _Verdict | None


class Mutation(NamedTuple):
    """A change of `spans_v2`: its statement up to WHERE, and the condition, which no row meets afterwards."""

    action: str
    condition: str


class Plan(BaseModel):
    """blocks: for each shard. changed, deleted: numbers of spans."""

    model_config = ConfigDict(frozen=True, ser_json_bytes="base64", val_json_bytes="base64")

    token: str
    mutations: list[Mutation]
    blocks: list[Blocks]
    changed: int
    deleted: int


def build_plan(
    layout: Layout, tenant: str, changes: Sequence[tuple[int, int, _Verdict, _Verdict | None]], blocks: list[Blocks]
) -> Plan:
    """Return the plan for a result of `correct_traces`."""
    groups: defaultdict[tuple[bool, int], list[_Change]] = defaultdict(list)
    for change in map(_Change._make, changes):
        groups[change.new is None, change.ts // DAY_NS].append(change)
    table, mutations = layout.local_table("spans_v2"), []
    max_bytes = _MAX_CLUSTER_BYTES if layout.is_cluster else _MAX_BYTES
    for (are_copies, day), group in groups.items():
        longest_name = max((len(row.new[-1]) for row in group if row.new), default=0)
        for rows in batched(group, max(1, max_bytes // (_ROW_BYTES + 2 * longest_name)), strict=False):
            verb = f"DELETE FROM {table}" if are_copies else f"ALTER TABLE {table} UPDATE {', '.join(_assign(rows))}"
            partition = str(np.datetime64(day, "D")).replace("-", "")
            mutations.append(Mutation(f"{verb} IN PARTITION ID '{partition}'", _select(tenant, rows)))
    deleted = sum(new is None for *_, new in changes)
    return Plan(
        token=uuid.uuid4().hex, mutations=mutations, blocks=blocks, changed=len(changes) - deleted, deleted=deleted
    )


def _select(tenant: str, rows: Sequence[_Change]) -> str:
    """Return the condition for some rows. It has only constants, because replicas accept no subquery."""
    times = [row.ts for row in rows]
    first, last = (f"fromUnixTimestamp64Nano({time}, 'UTC')" for time in (min(times), max(times)))
    return (
        f"tenant = {literal(tenant)} AND ts BETWEEN {first} AND {last}"
        f" AND {ROW_KEY} IN ({_array('UInt64', [row.key for row in rows])})"
    )


def _assign(rows: Sequence[_Change]) -> Iterator[str]:
    """Yield an assignment for each column that changes in one of the rows."""
    for position, (column, type_) in enumerate(_NUMBERS.items()):
        if values := _list_changes(rows, position):
            yield f"{column} = {_look_up(values, type_, f'to{type_}({column})')}"
    for position, column in enumerate(_IDS, len(_NUMBERS)):
        if values := _list_changes(rows, position):
            yield f"{column} = reinterpretAsFixedString({_look_up(values, 'UInt64', f'reinterpretAsUInt64({column})')})"
    if names := _list_changes(rows, -1):
        numbers = {name: number for number, name in enumerate(set(names.values()), 1)}
        number = _look_up({key: numbers[name] for key, name in names.items()}, "UInt32", "toUInt32(0)")
        texts = [name.hex() for name in numbers]  # one literal, because a statement may have only so many calls
        yield f"request = unhex(transform({number}, range(1, {len(texts) + 1}), {texts}, hex(request::String)))"


def _list_changes(rows: Sequence[_Change], position: int) -> dict[int, Any]:
    """Return the new value of a column by the key of each row in which it differs."""
    return {row.key: row.new[position] for row in rows if row.new and row.new[position] != row.old[position]}


def _look_up(values: dict[int, int], type_: str, default: str) -> str:
    return f"transform({ROW_KEY}, {_array('UInt64', list(values))}, {_array(type_, list(values.values()))}, {default})"


def _array(type_: str, values: Sequence[int]) -> str:
    return array_literal(type_, np.array(values, type_.lower()))
