"""Patterns of log records: ClickHouse counts their shapes, and similar shapes are merged here.

A miner such as Drain depends on the order of its input, so collectors would disagree. These steps have no state.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from operator import itemgetter
from typing import Any

from anyio import to_thread

from spanhouse_query.filters.log_patterns import WILDCARD, collapse, is_specific, shape_text
from spanhouse_query.filters.values import Bindings, is_among_numbers
from spanhouse_query.store_access.compute_budget import charge, check_deadline
from spanhouse_query.store_access.reader import Reader

type Words = tuple[str, ...]
type Shape = dict[str, Any]

MAX_SHAPES = 20_000
_MIN_VALUES = 4
_OPERATIONS_PER_WORD = 1500
_key = itemgetter("service", "shape", "severity")


async def read_shapes(
    reader: Reader, where: str, parameters: Mapping[str, Any], *, counted: str = "true", **columns: str
) -> list[Shape]:
    """Return a row for each of the most frequent combinations of `service`, `shape` and `severity`.

    A row also has `pattern`, `example`, the aggregates `columns`, and `records`, `first` and `last` for the records
    that satisfy `counted`. `total` is the sum of `records`, including the rows that are left out.
    """
    sql = f"""
SELECT service, shape, severity, countIf({counted}) AS records, sum(records) OVER () AS total,
    toUnixTimestamp64Nano(minIf(ts, {counted})) AS first, toUnixTimestamp64Nano(maxIf(ts, {counted})) AS last,
    toUnixTimestamp64Nano(max(ts)) AS latest{"".join(f", {value} AS {name}" for name, value in columns.items())}
FROM logs WHERE {where}
GROUP BY service, shape, severity ORDER BY records DESC, count() DESC, service, shape, severity LIMIT {MAX_SHAPES}
"""
    if not (shapes := await reader.rows(sql, parameters)):
        return []
    # Bodies are most of the table, so they are only read at one instant for each shape.
    bind = Bindings("example")
    instants = sorted({shape["last"] if shape["records"] else shape["latest"] for shape in shapes})
    sql = f"""
SELECT service, shape, severity, argMax(substring(body, 1, 512), ts) AS start, {shape_text("start")} AS words
FROM logs WHERE {is_among_numbers("reinterpretAsUInt64(ts)", instants, bind)} AND {where}
    AND {is_among_numbers("shape", sorted({shape["shape"] for shape in shapes}), bind)}
GROUP BY service, shape, severity
"""
    rows = await reader.rows(
        f"SELECT service, shape, severity, toValidUTF8(start) AS example, words FROM ({sql})",
        {**parameters, **bind.parameters},
    )
    examples = {_key(row): row for row in rows}
    shapes = [shape | examples[_key(shape)] for shape in shapes if _key(shape) in examples]
    await to_thread.run_sync(_add_patterns, shapes)
    return shapes


def _add_patterns(shapes: Sequence[Shape]) -> None:
    by_service: defaultdict[str, list[Shape]] = defaultdict(list)
    for shape in shapes:
        shape["words"] = tuple(shape["words"].split(" "))
        by_service[shape["service"]].append(shape)
    words = sum(len(shape["words"]) for shape in shapes)
    charge(words, _OPERATIONS_PER_WORD, f"patterns from {words:,} words")
    for members in by_service.values():
        patterns = merge_shapes({shape["words"] for shape in members})
        for shape in members:
            shape["pattern"] = " ".join(patterns[shape["words"]])


def merge_shapes(shapes: Collection[Words]) -> dict[Words, Words]:
    """Return the pattern of each shape. A word becomes a wildcard if at least four shapes differ only in it."""
    patterns = {words: words for words in shapes}
    while changes := _generalize(current := set(patterns.values())) or _absorb_names(current):
        patterns = {shape: changes.get(words, words) for shape, words in patterns.items()}
    return patterns


def _generalize(patterns: Collection[Words]) -> dict[Words, Words]:
    """Return the patterns that get another wildcard. Each joins the largest group that it fits."""
    by_length: defaultdict[int, list[Words]] = defaultdict(list)
    for words in patterns:
        by_length[len(words)].append(words)
    groups: list[tuple[Words, list[Words]]] = []
    for length, candidates in by_length.items():
        if len(candidates) < _MIN_VALUES:
            continue
        for index in range(length):
            check_deadline()
            neighbours: defaultdict[Words, list[Words]] = defaultdict(list)
            for words in candidates:
                neighbours[(*words[:index], WILDCARD, *words[index + 1 :])].append(words)
            for pattern, members in neighbours.items():
                if len(members) >= _MIN_VALUES and is_specific(pattern):
                    groups.append((pattern, members))
    changes: dict[Words, Words] = {}
    for words, members in sorted(groups, key=lambda group: (-len(group[1]), group[0])):
        for member in members:
            changes.setdefault(member, collapse(words))
    return {old: new for old, new in changes.items() if old != new}


def _absorb_names(patterns: Collection[Words]) -> dict[Words, Words]:
    """Return the patterns that have a name with a dot, such as a host, where another one has a wildcard."""
    changes: dict[Words, Words] = {}
    for words in patterns:
        check_deadline()
        for index in (index for index, word in enumerate(words) if "." in word.strip(".")):
            general = collapse((*words[:index], WILDCARD, *words[index + 1 :]))
            if general in patterns and is_specific(general):
                changes.setdefault(words, general)
    return changes
