"""Functions to build SQL statements from names and settings. Values from users must be bound as parameters."""

import re
from collections.abc import Mapping
from typing import Any

# ClickHouse servers accept 128 KiB per parameter, and a character can have four bytes.
_MAX_ARRAY_LENGTH = 32_000
# The backslash comes first, because other replacements contain it. `translate` is ten times slower for long strings.
_ESCAPES = {"\\": "\\\\", "'": "\\'", "\0": "\\0", "\n": "\\n", "\r": "\\r", "\t": "\\t"}


def literal(value: str) -> str:
    """Return a string as an SQL string literal, with quotes and escapes."""
    for character, escape in _ESCAPES.items():
        value = value.replace(character, escape)
    return f"'{value}'"


def identifier(name: str) -> str:
    """Return a name as a quoted SQL identifier. Raises ValueError for names that ClickHouse does not support."""
    if not name or "\0" in name:
        raise ValueError(f"not an identifier: {name!r}")
    return "`" + name.replace("\\", "\\\\").replace("`", "\\`") + "`"


def split_long_arrays(sql: str, parameters: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Divide long arrays into several parameters, because ClickHouse limits the length of each parameter."""
    split_parameters = dict(parameters)
    for name, value in parameters.items():
        chunks = _split(value) if isinstance(value, list) else []
        if len(chunks) > 1:
            del split_parameters[name]
            chunk_parameters = {f"{name}_{number}": chunk for number, chunk in enumerate(chunks)}
            split_parameters |= chunk_parameters
            references = ", ".join(f"{{{chunk_name}:\\1}}" for chunk_name in chunk_parameters)
            sql = re.sub(rf"\{{{name}:([^}}]*)\}}", f"arrayConcat({references})", sql)
    return sql, split_parameters


def _split(values: list[Any]) -> list[list[Any]]:
    starts, size = [0], 0
    for index, value in enumerate(values):
        length = len(str(value)) + 4  # with quotes, comma and space
        size += length
        if size > _MAX_ARRAY_LENGTH and index > starts[-1]:
            starts.append(index)
            size = length
    return [values[start:end] for start, end in zip(starts, [*starts[1:], None], strict=True)]


def settings_clause(settings: Mapping[str, str | int | float]) -> str:
    """Return the SQL clause `SETTINGS a = 'b', ...`, or an empty string if there are no settings."""
    if not settings:
        return ""
    return "SETTINGS " + ", ".join(f"{identifier(name)} = {literal(str(value))}" for name, value in settings.items())


def statements(script: str) -> list[str]:
    """Split an SQL script into statements. Each statement ends with a semicolon at the end of a line."""
    parts = (part.strip() for part in script.split(";\n"))
    return [part for part in parts if any(line and not line.startswith("--") for line in part.splitlines())]
