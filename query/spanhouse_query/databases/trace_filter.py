"""Filters that find the spans of a statement in the trace search."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from spanhouse_storage.semantics.conventions import DB_COLLECTION, SERVER_ADDRESS, SERVER_SERVICE
from spanhouse_storage.semantics.span_columns import STATEMENT_TAGS

from spanhouse_query.databases.statement_query import DATABASE_KEYS
from spanhouse_query.filters.formatting import format_name, format_value
from spanhouse_query.traces.database_tags import CALL_KEYS
from spanhouse_query.traces.normalization import KEY_PREFIX, KEY_VALUE, TEXT_KEYS, build_pattern, dialect_of

_MAX_EXACT_LENGTH = 600
_LOCAL_ADDRESS = re.compile(r"(?:localhost|127\..*|\[?::1\]?)(?::\d+)?|/.*")  # as in native/src/traces/peers.rs


def database_filter(name: str, databases: Collection[Sequence[str]]) -> str:
    """Return a filter for the calls to a database. databases: the values of DATABASE_KEYS that its spans have."""
    # A client that reports no namespace belongs to a database such as `postgresql:shop` only by its address.
    needs_address = "@" in name or (":" in name and any(map(_is_unnamed, databases)))
    local = [database for database in databases if "@" in name and _is_local(database)]
    others = [database for database in databases if database not in local]
    conditions = [_attributes_filter(DATABASE_KEYS, others, () if needs_address else SERVER_ADDRESS)] if others else []
    if local:  # the address in the name is that of the caller
        conditions.append(
            f"{_attributes_filter(DATABASE_KEYS, local)} and host.name = {_quote(name.rpartition('@')[2])}"
        )
    return _any_of(conditions)


def statement_filter(name: str, row: Mapping[str, Any]) -> str:
    """Return a filter for the calls of a statement. name: that of the database. row: from `statements_sql`."""
    conditions = [database_filter(name, row["databases"])]
    if row["collection"]:
        conditions.append(_attributes_filter(DB_COLLECTION, row["collection_values"]))
    conditions.append(_any_of([_text_filter(source, row) for source in sorted(row["sources"])]))
    return " and ".join(conditions)


def _is_local(database: Sequence[str]) -> bool:
    values = dict(zip(DATABASE_KEYS, database, strict=True))
    is_named = any(values[key] for key in SERVER_SERVICE)
    return not is_named and bool(_LOCAL_ADDRESS.fullmatch(next(filter(None, map(values.get, SERVER_ADDRESS)), "")))


def _is_unnamed(database: Sequence[str]) -> bool:
    keys = {key for key, value in zip(DATABASE_KEYS, database, strict=True) if value}
    return keys <= {*CALL_KEYS, *SERVER_ADDRESS}


def _text_filter(source: int, row: Mapping[str, Any]) -> str:
    key = format_name("span", TEXT_KEYS[source - 1]) if source else "operation"
    texts, statement, dialect = row["texts"], row["statement"], dialect_of(row["any_system"])
    if len(texts) == 1 and len(texts[0]) <= _MAX_EXACT_LENGTH:
        conditions = [f"{key} = {_quote(texts[0])}"]
    else:
        pattern = build_pattern(statement, dialect, has_comments=row["has_comments"], is_cut=row["is_cut"])
        conditions = [f"{key} =~ {_quote(pattern)}"]
        if dialect is KEY_VALUE and statement.endswith(" ?"):
            conditions.append(f"{key} !~ " + _quote(rf"^\s*\S+\s+{KEY_PREFIX}\S"))
    if not source or key == TEXT_KEYS[-1]:
        # Spans with a query text have a name and a summary too, but belong to the statement of their text.
        others = (
            other
            for index, other in enumerate(TEXT_KEYS, 1)
            if other not in STATEMENT_TAGS or index in row["all_sources"]
        )
        conditions += [f"not {format_name('span', other)} exists" for other in others if other != key]
    return " and ".join(conditions)


def _attributes_filter(keys: Sequence[str], rows: Iterable[Sequence[str]], ignored: Collection[str] = ()) -> str:
    """Return a filter for spans with the values of one of the rows. Empty values are attributes that are not set."""
    alternatives: dict[tuple[str, ...], dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for row in rows:
        attributes = {key: value for key, value in zip(keys, row, strict=True) if value and key not in ignored}
        for key, value in attributes.items():
            alternatives[tuple(attributes)][key].add(value)
    return _any_of(
        [
            " and ".join(_one_of(key, values) for key, values in alternatives[keys].items())
            for keys in sorted(alternatives)
        ]
    )


def _one_of(key: str, values: Collection[str]) -> str:
    if key in STATEMENT_TAGS:
        return f"{format_name('span', key)} exists"
    quoted = ", ".join(map(_quote, sorted(values)))
    return f"{key} = {quoted}" if len(values) == 1 else f"{key} in ({quoted})"


def _any_of(conditions: Sequence[str]) -> str:
    return conditions[0] if len(conditions) == 1 else f"({' or '.join(conditions)})"


def _quote(text: str) -> str:
    return format_value(text, "string")
