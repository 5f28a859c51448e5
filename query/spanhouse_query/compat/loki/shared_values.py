"""Names for the values that several parts of a pipeline use, so that its SQL grows in proportion to its stages.

Let each stage read the line before it twice: `a = f(body, body)`, `b = f(a, a)`, `c = f(b, b)`, `d = f(c, c)`. Written
out, `d` has `body` 16 times. So in long SQL, the names become arguments of lambdas:

    let b = (let a = f(body, body) in f(a, a)) in (let c = f(b, b) in f(c, c))

Each half of the values is nested by itself, because ClickHouse analyses a part again at each level around it. Its own
aliases would not help, because it writes them out.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence

from spanhouse_query.store_access.compute_budget import ComputationTooLarge

_NAME = re.compile(r"\bshared\d+\b")
_MIN_SHARED_LENGTH = 300
# Shorter SQL is written out, because the argument of a lambda is also computed for the records that do not need it.
_MAX_WRITTEN_OUT = 30_000
_MAX_INLINED = 3000
_MAX_TOTAL_LENGTH = 3_000_000


class SharedValues:
    """Expressions that depend only on a row of `logs`, and on earlier ones."""

    def __init__(self) -> None:
        self._names: dict[str, str] = {}  # by their SQL, in the order of definition
        self._full_lengths: dict[str, int] = {}
        self._total_length = 0

    def share(self, sql: str) -> str:
        """Return a short text that stands for an expression until `resolve`. Raises ComputationTooLarge."""
        if len(sql) < _MIN_SHARED_LENGTH:
            return sql
        if sql not in self._names:
            self._total_length += len(sql)
            check_length(self._total_length, _MAX_TOTAL_LENGTH)
            name = self._names[sql] = f"shared{len(self._names)}"
            self._full_lengths[name] = self._full_length(sql)
        return self._names[sql]

    def resolve(self, sql: str) -> str:
        """Return an expression with the definitions of its names."""
        uses = Counter(_NAME.findall(sql))
        for value, name in reversed(self._names.items()):
            if name in uses:
                uses.update(_NAME.findall(value))
        is_short = self.is_short(sql)
        inlined: dict[str, str] = {}
        arguments: list[tuple[str, str]] = []
        for value, name in self._names.items():
            if name in uses:
                text = _substitute(value, inlined)
                if is_short or (uses[name] == 1 and len(text) <= _MAX_INLINED):
                    inlined[name] = text
                else:
                    arguments.append((name, text))
        return _define(arguments, _substitute(sql, inlined))

    def is_short(self, sql: str) -> bool:
        return self._full_length(sql) < _MAX_WRITTEN_OUT

    def _full_length(self, sql: str) -> int:
        return len(sql) + sum(self._full_lengths[name] for name in _NAME.findall(sql))


def has_names(sql: str) -> bool:
    return _NAME.search(sql) is not None


def check_length(length: int, limit: int) -> None:
    if length > limit:
        raise ComputationTooLarge(
            f"the pipeline is too complex: its SQL exceeds the limit of {limit:,} characters; "
            "use fewer labels, or fewer stages that parse or format"
        )


def _substitute(sql: str, values: Mapping[str, str]) -> str:
    return _NAME.sub(lambda name: values.get(name[0], name[0]), sql)


def _define(values: Sequence[tuple[str, str]], sql: str) -> str:
    """Return an expression in which some names have values. Each value may use the names before it."""
    if not values:
        return sql
    names = [name for name, _ in values]
    if set(names).isdisjoint(_NAME.findall(" ".join(text for _, text in values))):
        arrays = ", ".join(f"[{text}]" for _, text in values)
        return f"arrayMap(({', '.join(names)}) -> {sql}, {arrays})[1]"
    half = len(values) // 2
    body = _define(values[half:], sql)
    names_in_body = set(_NAME.findall(body))
    results = f"({', '.join(name for name in names[:half] if name in names_in_body)})"
    return f"arrayMap({results} -> {body}, [{_define(values[:half], results)}])[1]"
