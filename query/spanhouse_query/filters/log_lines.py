"""The line of a log record as it was sent. schema/logs.sql describes the column `layout`."""

import re
from collections.abc import Iterable

HAS_LAYOUT = "notEmpty(layout)"
"""Whether a record has a line of JSON that differs from its body, and that can be restored."""

# As literals of SQL. The backslash is first, because the other escapes add backslashes.
_ESCAPES = {r"\\": r"\\\\", '"': r'\\"', r"\n": r"\\n", r"\r": r"\\r", r"\t": r"\\t"}
_JSON_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n", "\r": r"\r", "\t": r"\t"})
_PLACEHOLDER = re.compile('["\x06]?\x01|[\x02-\x05]')


def restore_line(layout: str, members: Iterable[str], *, body: str, level: str, trace_id: str, span_id: str) -> str:
    """Return the same as `sent_line_sql`, whose planning would nearly double the cost of a small query."""
    columns = {"\x02": body.translate(_JSON_ESCAPES), "\x03": level, "\x04": trace_id, "\x05": span_id}
    remaining_members = iter(members)

    def fill(match: re.Match[str]) -> str:
        placeholder = match[0]
        if placeholder in columns:
            return columns[placeholder]
        member = next(remaining_members, "")
        if placeholder.startswith('"'):
            return '"' + member.translate(_JSON_ESCAPES)
        return "" if placeholder.startswith("\x06") else member

    return _PLACEHOLDER.sub(fill, layout)


def sent_line_sql(otherwise: str = "body") -> str:
    """Return SQL for the line of a row of `logs`.

    otherwise: SQL for the result of rows without a layout.
    """
    pieces = r"splitByChar('\x01', layout)"
    members = f"arrayResize(arraySlice(mapValues(attributes), first_member + 1), length({pieces}) - 1)"
    piece_with_member = rf"""multiIf(
        endsWith(piece, '"'), concat(piece, {_escape("member")}),
        endsWith(piece, '\x06'), substring(piece, 1, length(piece) - 1),
        concat(piece, member))"""
    line = (
        f"arrayStringConcat(arrayMap((piece, member) -> {piece_with_member}, {pieces}, arrayPushBack({members}, '')))"
    )
    columns = {
        r"\x03": "severity_text::String",
        r"\x04": "lower(hex(trace_id))",
        r"\x05": "lower(hex(span_id))",
        r"\x02": _escape("body"),
    }
    for placeholder, text in columns.items():
        line = f"replaceOne({line}, '{placeholder}', {text})"
    return f"if({HAS_LAYOUT}, {line}, {otherwise})"


def sent_number_sql(key: str) -> str:
    """Return SQL for a member that is a number, as a row with a layout spells it. The line is not restored."""
    around = rf"arraySlice(splitByChar('\x01', layout), indexOf(mapKeys(attributes), {key}) - first_member, 2)"
    start = rf"if(endsWith(pieces[1], '\x06'), '', attributes[{key}])"
    return f"arrayMap(pieces -> concat({start}, extract(pieces[2], '^[0-9.eE+-]*')), [{around}])[1]"


def _escape(text: str) -> str:
    for character, escape in _ESCAPES.items():
        text = f"replaceAll({text}, '{character}', '{escape}')"
    return text
