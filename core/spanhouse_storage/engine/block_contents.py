"""What a block of the native module adds to its table, so that readers need not ask the engine.

Most inserts only add to the sums and times of rows that exist. *Facts* are what else a row says:

    red_1m           On Monday, cart had requests `GET /items` in production. None was corrected or took a minute.
    resources        The resource 4711 sent data at 12:04.
    attribute_keys   An event had the attribute `exception.type` at 12:04.

A query that depends on nothing but facts keeps its result until a block has a new one.
"""

from collections.abc import Callable, Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import DAY_S, MINUTE_MS, MINUTE_S

from spanhouse_storage.columns import Names, columns_of, read_first_columns, read_last_times
from spanhouse_storage.engine.write_counts import BlockContents
from spanhouse_storage.semantics.span_columns import MIN_STREAM_DURATION

_RED_TEXTS = ("tenant", "service", "operation", "environment", "request", "workload")
_RED_NUMBERS = ("kind", "class", "entry_type")


def describe_block(table: str, block: bytes) -> BlockContents:
    return _DESCRIBERS[table](block) if table in _DESCRIBERS else BlockContents()


def _describe_requests(block: bytes) -> BlockContents:
    names = Names()
    columns = columns_of(block, names)
    texts = (_hash_texts(names)[columns[name]] for name in _RED_TEXTS)
    flags = columns["duration_max"] >= MIN_STREAM_DURATION, columns["corrections"] > 0
    facts = _hash_rows([*texts, *(columns[name] for name in _RED_NUMBERS), columns["minute"] // DAY_S, *flags])
    return BlockContents(facts, minutes=set(columns["minute"].tolist()))


def _describe_resources(block: bytes) -> BlockContents:
    names = Names()
    columns, times = read_first_columns(block, names, 2), read_last_times(block, "last_seen")
    facts = _hash_rows([_hash_texts(names)[columns["tenant"]], columns["id"], times // MINUTE_MS])
    newest = {name: int(times[columns["tenant"] == number].max(initial=0)) for number, name in enumerate(names)}
    return BlockContents(facts, newest=newest)


def _describe_attributes(block: bytes) -> BlockContents:
    names = Names()
    columns = columns_of(block, names)
    texts = (_hash_texts(names)[columns[name]] for name in ("tenant", "key", "scope"))
    return BlockContents(_hash_rows([*texts, columns["is_nested"], columns["last_seen"] // MINUTE_S]))


def _hash_texts(names: Names) -> NDArray[np.int64]:
    return np.fromiter(map(hash, names), np.int64)


def _hash_rows(columns: Iterable[NDArray[Any]]) -> set[int]:
    return set(map(hash, zip(*(column.tolist() for column in columns), strict=True)))


_DESCRIBERS: dict[str, Callable[[bytes], BlockContents]] = {
    "red_1m": _describe_requests,
    "resources": _describe_resources,
    "log_resources": _describe_resources,
    "attribute_keys": _describe_attributes,
}
