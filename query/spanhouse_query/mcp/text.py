"""The formats of values in the results of tools."""

import json
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from difflib import get_close_matches
from typing import Any

from spanhouse_runtime.units import humanize_duration

from spanhouse_query.filters import FilterError, parse
from spanhouse_query.traces.calls import Call
from spanhouse_query.traces.normalization import omit_columns

type Json = Mapping[str, Any]

MAX_FILTER_LENGTH = 1500
"""Filters may be longer than other text, because a part of one is useless."""
_MAX_TEXT_LENGTH = 300
_MAX_NAMES = 5
_MAX_CALL_TEXT_LENGTH = 120


def escape(text: str) -> str:
    """Replace line breaks and invisible characters by JSON escapes."""
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else json.dumps(char)[1:-1] for char in text)


def quote(text: str, length: int = _MAX_TEXT_LENGTH) -> str:
    """Return received text as a JSON string in one line. An ellipsis follows it if it is cut."""
    return escape(json.dumps(text[:length], ensure_ascii=False)) + ("…" if len(text) > length else "")


def quote_all(names: Sequence[str]) -> str:
    others = len(names) - _MAX_NAMES
    return ", ".join(map(quote, names[:_MAX_NAMES])) + (f" and {others:,} more" if others > 0 else "")


def instant(unix_nanoseconds: str | int, *, precise: bool = False) -> str:
    time = datetime.fromtimestamp(int(unix_nanoseconds) // 10**6 / 1000, UTC)
    return time.isoformat(timespec="milliseconds" if precise else "seconds").replace("+00:00", "Z")


def period(time_range: Json) -> str:
    return f"from {instant(time_range['from'])} to {instant(time_range['to'])}"


def duration(nanoseconds: int | None) -> str:
    if nanoseconds is None:
        return "unknown"
    sign = "-" if nanoseconds < 0 else ""
    return sign + humanize_duration(abs(nanoseconds))


def percent(share: float) -> str:
    return "<0.1%" if 0 < share < 0.0005 else f"{round(share * 100, 1):g}%"


def operation(row: Json) -> str:
    return f"{quote(row['service'])} {quote(row['operation'])}"


def call_details(call: Call) -> str:
    """Return the texts that are set, each after a space. A long statement loses its columns, so that its table fits."""
    statement = omit_columns(call.statement) if len(call.statement) > _MAX_CALL_TEXT_LENGTH else call.statement
    texts = {"code": call.status_code, "peer": call.peer, "statement": statement}
    return "".join(f" {name}={quote(text, _MAX_CALL_TEXT_LENGTH)}" for name, text in texts.items() if text)


def span_filter(q: str = "", **fields: str) -> str:
    """Return one filter, for pages that have no parameters for these fields."""
    conditions = [f"{name} = {json.dumps(value, ensure_ascii=False)}" for name, value in fields.items() if value]
    combined = " and ".join([*conditions, f"({q})"] if q else conditions)
    try:
        parse(combined)
    except FilterError:  # pasted text and conditions on traces cannot be combined in this way
        return q
    return combined if conditions else q


def log_row(record: Json, *, with_trace: bool = True) -> str:
    keys = ["trace_id", "span_id"] if with_trace else ["span_id"]
    ids = (f" {key}={record[key]}" for key in keys if record[key])
    start = f"{instant(record['time'], precise=True)} {record['severity']} {quote(record['service'])}"
    reported = f" reported_time={instant(record['reported_time'])}" if record["reported_time"] else ""
    return f"{start} {quote(record['body'] or record['event'])}{''.join(ids)}{reported}"


def newest_data(answer: Json, subject: str = "span or metric") -> str:
    freshness = answer["meta"]["freshness"]
    return f"The newest {subject} arrived at {instant(freshness)}." if freshness else f"No {subject} has arrived yet."


def similar_names(name: str, names: Iterable[str]) -> str:
    """Return a sentence with the names that resemble `name`, or an empty text."""
    name = name[:_MAX_TEXT_LENGTH].lower()
    by_spelling = {other.lower(): other for other in names}
    matches = get_close_matches(name, by_spelling) or [other for other in by_spelling if name in other]
    return f" Similar names: {quote_all([by_spelling[match] for match in matches])}." if matches else ""
