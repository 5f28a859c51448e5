"""Conversion of rows to pandas data frames with typed columns. Only this module imports pandas."""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import pandas

_Rows = Sequence[Mapping[str, Any]]

# Wrappers and parameters do not change how a value is written: `Nullable(DateTime64(9, 'UTC'))` is a DateTime64.
_BASE_TYPE = re.compile(r"(?:LowCardinality\(|Nullable\()*(\w+)")
_INTEGER_TYPE = re.compile(r"U?Int(8|16|32|64)")
_TEXT_TYPES = ("String", "FixedString", "Enum", "UUID", "IPv")
# With at most 15 digits, a number is exact even in a column with fractions. Longer ones are usually ids.
_NUMBER = re.compile(r"-?(0|[1-9][0-9]{0,14})(\.[0-9]*[1-9]|\.0)?")
_BOOLEANS = {"true": True, "false": False}


def convert_objects(rows: _Rows, times: Collection[str]) -> pandas.DataFrame:
    """Return a column for each nested member. times: the members that have nanoseconds since 1970 as text."""
    frame = pandas.json_normalize(list(rows))
    for name in frame.columns.intersection(times):
        nanoseconds = pandas.Series([row[name] and int(row[name]) for row in rows], dtype=object)
        frame[name] = pandas.to_datetime(nanoseconds, unit="ns", utc=True, errors="coerce").dt.as_unit("ns")
    return frame


def convert_traces(rows: _Rows, names: Sequence[str]) -> pandas.DataFrame:
    """Return summaries of traces, with a named column for each of their `values`."""
    frame = convert_objects(rows, ["start"]).drop(columns="values", errors="ignore")
    for name in dict.fromkeys(names):
        texts = [row["values"][names.index(name)] for row in rows]
        frame[f"values.{name}" if name in frame else name] = _infer_type(texts)
    return frame


def convert_table(rows: _Rows, types: Mapping[str, str]) -> pandas.DataFrame:
    """Return the result of an SQL statement. types: ClickHouse's type of each column."""
    return pandas.DataFrame({name: _apply_type([row[name] for row in rows], types[name]) for name in types})


def _infer_type(texts: Sequence[str | None]) -> pandas.Series:
    """Return numbers or booleans if all texts are such. A text such as `007` keeps its column as text."""
    present = [text for text in texts if text is not None]
    if present and all(text in _BOOLEANS for text in present):
        return pandas.Series([text and _BOOLEANS[text] for text in texts], dtype="boolean")
    column = pandas.Series(texts, dtype="string")
    return pandas.to_numeric(column) if present and all(map(_NUMBER.fullmatch, present)) else column


def _apply_type(values: Sequence[Any], clickhouse_type: str) -> pandas.Series:
    match = _BASE_TYPE.match(clickhouse_type)
    base = match[1] if match else ""
    is_nullable = "Nullable(" in clickhouse_type
    if base.startswith("Date"):
        return pandas.to_datetime(pandas.Series(values, dtype=object), utc=True, format="ISO8601").dt.as_unit("ns")
    if _INTEGER_TYPE.fullmatch(base):
        return pandas.Series(values, dtype=base if is_nullable else base.lower())
    if base.startswith(("Float", "Decimal")):
        return pandas.Series(values, dtype="float64")
    if base == "Bool":
        return pandas.Series(values, dtype="boolean" if is_nullable else "bool")
    return pandas.Series(values, dtype="string" if base.startswith(_TEXT_TYPES) else object)
