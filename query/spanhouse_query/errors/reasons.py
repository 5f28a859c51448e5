"""The reason of a failure as a short text without values, from a span or from the attributes of log records."""

import re
from collections import Counter

from spanhouse_query.errors.messages import shorten_message
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.log_patterns import mask_values
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.exception_names import STACK_START, name_exception

_MAX_LENGTH = 140
# Indented lines continue a message. Others hold details, such as a statement with its parameters, as does a link.
_END_OF_MESSAGE = re.compile(r"\n(?![ \t])| \([\w :]* https?://\S+\)$")
_NO_REASONS = ("", "true", "false", "null", "<nil>")
_TYPE_KEYS = ("exception.type", "error.type", "err.type")
_MESSAGE_KEYS = ("exception.message", "error.message", "err.message", "error", "err", "exception", "reason")


def reason_columns(type_: str, message: str, stack: str) -> str:
    """Return the SQL columns for the arguments of `write_reason`. Java lists the root cause only in its stack."""
    return f"""toValidUTF8(left({type_}, 200)) AS type, toValidUTF8(left({message}, 4000)) AS message,
    toValidUTF8(left(extractAll({stack}, '\\nCaused by: ([^\\r\\n]*)')[-1], 1000)) AS root_cause,
    toValidUTF8(left({stack}, {STACK_START})) AS stack_start"""


def write_reason(type_: str, message: str, root_cause: str, stack_start: str = "") -> str:
    """Return a type and a message in one line, which ends with the root cause."""
    type_, message = name_exception(type_, message, stack_start)
    message = _END_OF_MESSAGE.split(message.strip())[0]
    is_in_message = root_cause.rpartition(": ")[2] in message
    causes = mask_values(": ".join(filter(None, (message, "" if is_in_message else root_cause))))
    text = causes if type_.rpartition(".")[2] in causes else ": ".join(filter(None, (type_, causes)))
    return shorten_message(text, _MAX_LENGTH)


async def read_logged_reason(reader: Reader, time_range: TimeRange, q: str) -> str:
    """Return the reason that most of a hundred matching log records have in their attributes, or nothing."""
    type_, message = (
        f"arrayFirst(text -> text NOT IN {_NO_REASONS}, [{', '.join(f'attributes[{key!r}]' for key in keys)}])"
        for keys in (_TYPE_KEYS, _MESSAGE_KEYS)
    )
    columns = reason_columns(type_, message, "attributes['exception.stacktrace']")
    where = await build_log_filter(reader, time_range, q=q, uses_index=False)
    rows = await reader.few_rows(f"SELECT {columns} FROM logs WHERE {where.sql} LIMIT 100", where.parameters)
    votes = Counter(write_reason(row["type"], row["message"], row["root_cause"], row["stack_start"]) for row in rows)
    return next((reason for reason, count in votes.most_common(1) if 2 * count >= len(rows)), "")
