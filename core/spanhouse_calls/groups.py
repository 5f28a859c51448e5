"""Grouping and lookup of rows by integer columns. Where the values are close together, a table replaces sorting."""

import numpy as np
from numpy.typing import NDArray

type Integers = NDArray[np.int64]

# A table with this many entries for each row is still faster than sorting the rows.
_ENTRIES_PER_ROW = 8


def number_values(values: Integers, size: int) -> tuple[Integers, Integers]:
    """Return the distinct values in ascending order, and the index of each value among them.

    size: all values are at least 0, and less than this.
    """
    if size > _ENTRIES_PER_ROW * len(values):
        return np.unique(values, return_inverse=True)
    is_used = np.zeros(size, bool)
    is_used[values] = True
    distinct = np.flatnonzero(is_used)
    indexes = np.empty(size, np.int64)
    indexes[distinct] = np.arange(len(distinct))
    return distinct, indexes.take(values)


def is_among(keys: NDArray[np.uint64], others: NDArray[np.uint64]) -> NDArray[np.bool_]:
    """Return for each hash whether it is one of the others. A table of their low bits excludes most without sorting."""
    if not len(others):
        return np.zeros(len(keys), bool)
    mask = (1 << min(22, len(others).bit_length() + 6)) - 1
    table = np.zeros(mask + 1, bool)
    table[others.view(np.int64) & mask] = True
    is_candidate: NDArray[np.bool_] = table.take(keys.view(np.int64) & mask)
    rows, others = np.flatnonzero(is_candidate), np.sort(others)
    is_candidate[rows] = others[np.searchsorted(others[:-1], keys[rows])] == keys[rows]
    return is_candidate


def select_known(keys: NDArray[np.uint64], known: NDArray[np.uint64] | None) -> NDArray[np.uint64]:
    """Return the keys that are among the sorted `known` ones, or all if that is None."""
    keys = np.sort(keys)
    if known is None:
        return keys
    if not len(known):
        return keys[:0]
    return np.asarray(keys[known[np.searchsorted(known[:-1], keys)] == keys])


def group_rows(*columns: NDArray[np.integer]) -> tuple[Integers, Integers]:
    """Group rows with equal values in all columns. Return the group number of each row, and one row of each group."""
    code, size = np.zeros(len(columns[0]), np.int64), 1
    if not len(code):
        return code, code
    for column in columns:
        values = column.astype(np.int64)
        values -= values.min()
        width = int(values.max()) + 1
        if size > 1 and size * width > _ENTRIES_PER_ROW * len(code):
            distinct, code = number_values(code, size)
            size = len(distinct)
        code *= width
        code += values
        size *= width
    distinct, group = number_values(code, size)
    row = np.empty(len(distinct), np.int64)
    row[group] = np.arange(len(code))
    return group, row
