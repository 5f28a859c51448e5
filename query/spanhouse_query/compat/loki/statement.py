"""The conditions and parameters of the SQL for a pipeline, and the values in it that only Python can compute."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import filterfalse
from typing import Any

import orjson
from anyio import to_thread

from spanhouse_query.compat.loki.shared_values import SharedValues, check_length, has_names
from spanhouse_query.filters.compile import Condition
from spanhouse_query.store_access.compute_budget import ComputationTooLarge, charge_text, check_deadline
from spanhouse_query.store_access.reader import Reader

_MAX_LOOKUP_ROWS = 50_000
_MAX_LOOKUP_BYTES = 16 << 20
# ClickHouse cannot be interrupted while it analyses a statement.
_MAX_SQL_LENGTH = 250_000
_RESULTS = "the results of templates"


@dataclass(frozen=True, slots=True)
class _Lookup:
    """A conversion that Python computes for the distinct inputs, and whose results the statement looks up.

    inputs: SQL for an array of texts.
    table, conditions: the rows in which they occur.
    """

    name: str
    inputs: str
    convert: Callable[[Sequence[str]], str]
    subject: str
    table: str
    conditions: tuple[str, ...]


class Statement(SharedValues):
    """The SQL of a LogQL pipeline while it is built.

    conditions: on the rows of `logs`.
    """

    def __init__(self, within: Condition) -> None:
        super().__init__()
        self.conditions = [within.sql]
        self.parameters = dict(within.parameters)
        self._placeholders: dict[tuple[str, str], str] = {}
        self._lookups: dict[tuple[str, object], _Lookup] = {}
        self._result_bytes = 0

    def bind(self, value: Any, type_: str = "String") -> str:
        """Return a placeholder. Equal values share it, so that ClickHouse computes equal expressions once."""
        name = self._placeholders.setdefault((repr(value), type_), f"v{len(self._placeholders)}")
        self.parameters[name] = value
        return f"{{{name}:{type_}}}"

    def look_up(
        self, inputs: Sequence[str], convert: Callable[[Sequence[str]], str], subject: str, table: str = "logs"
    ) -> str:
        """Return SQL for the result of a Python function, which `where` calls once for each distinct input.

        subject: names the inputs in an error.
        """
        array = f"[{', '.join(inputs)}]::Array(String)"
        conditions = tuple(self.conditions) if table == "logs" else ("tenant = {tenant:String}",)
        new_lookup = _Lookup(f"lookup{len(self._lookups)}", array, convert, subject, table, conditions)
        name = self._lookups.setdefault((array + table, convert), new_lookup).name
        return f"transform(cityHash64({array}), {{{name}_keys:Array(UInt64)}}, {{{name}_texts:Array(String)}}, '')"

    async def where(self, reader: Reader, outputs: str = "") -> Condition:
        """Return the condition, with all parameters that it and the resolved SQL in `outputs` need."""
        sql = self._join(self.conditions) + outputs
        check_length(len(sql), _MAX_SQL_LENGTH)
        conditions = list(self.conditions)
        for lookup in self._lookups.values():
            if f"{{{lookup.name}_keys:" not in sql:
                continue
            await self._fill(reader, lookup)
            if lookup.table == "logs":  # records can arrive in the meantime
                conditions.append(f"cityHash64({lookup.inputs}) IN {{{lookup.name}_keys:Array(UInt64)}}")
        charge_text(self._result_bytes, _RESULTS)
        return Condition(self._join(conditions), self.parameters)

    def _join(self, conditions: Sequence[str]) -> str:
        """Join conditions with AND. Those without shared parts stay outside of lambdas, where indexes can see them."""
        sql = " AND ".join(conditions)
        if self.is_short(sql):
            return self.resolve(sql)
        inside = " AND ".join(filter(has_names, conditions)) or "true"
        return " AND ".join([*filterfalse(has_names, conditions), self.resolve(inside)])

    async def _fill(self, reader: Reader, lookup: _Lookup) -> None:
        sql = f"""
SELECT cityHash64(inputs), inputs
FROM (SELECT DISTINCT {self.resolve(lookup.inputs)} AS inputs FROM {lookup.table} WHERE {self._join(lookup.conditions)})
LIMIT {_MAX_LOOKUP_ROWS + 1}"""
        settings = {"max_result_bytes": 2 * _MAX_LOOKUP_BYTES}
        # The results of earlier lookups are sent again.
        charge_text(self._result_bytes, _RESULTS)
        lines = await reader.json_lines(sql, settings=settings, **self.parameters)
        keys, texts = await to_thread.run_sync(_convert_all, lookup, lines)
        self.parameters |= {f"{lookup.name}_keys": keys, f"{lookup.name}_texts": texts}
        self._result_bytes += sum(map(len, texts))


def _convert_all(lookup: _Lookup, lines: Sequence[bytes]) -> tuple[list[int], list[str]]:
    keys, texts, size = [0], [""], 0  # `transform` refuses empty arrays
    for line in lines:
        if len(lines) > _MAX_LOOKUP_ROWS or size > _MAX_LOOKUP_BYTES:
            limit = f"{_MAX_LOOKUP_ROWS:,} values or {_MAX_LOOKUP_BYTES >> 20} MiB"
            raise ComputationTooLarge(f"{lookup.subject} exceed {limit}; filter before them, or ask for a shorter time")
        check_deadline()
        key, inputs = orjson.loads(line)
        data = lookup.convert(inputs).encode(errors="replace")
        keys.append(key)
        texts.append(data.decode())
        size += len(data)
    return keys, texts


def let(name: str, value: str, expression: str) -> str:
    """Return an SQL expression in which a name stands for a value, whose SQL then occurs only once."""
    return f"arrayMap({name} -> {expression}, [{value}])[1]"


def first_text(*texts: str) -> str:
    """Return SQL for the first text that is not empty."""
    *others, last = [text for text in dict.fromkeys(texts) if text != "''"] or ["''"]
    nullables = "".join(f"nullIf({text}, ''), " for text in others)
    return f"coalesce({nullables}{last})" if others else last


def any_of(*conditions: str) -> str:
    return f"({' OR '.join(conditions)})"
