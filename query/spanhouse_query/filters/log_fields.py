"""Translation of comparisons with the fields that only log records have, such as `severity >= warn`, to SQL."""

from spanhouse_query.filters.ast import Operator
from spanhouse_query.filters.comparisons import operation
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.log_keys import LEVEL_KEYS, MESSAGE_KEYS
from spanhouse_query.filters.log_patterns import fits_pattern
from spanhouse_query.filters.values import EVENT_NAME, LOG_COLUMNS, SEVERITY_LEVEL, Bindings

# The members that records of migration 0023 may have lost, which do not tell the key.
_FORMER_MESSAGE_KEYS = {
    "formattedMessage",
    "message",
    "msg",
    "@m",
    "RenderedMessage",
    "Message",
    "@mt",
    "MessageTemplate",
    "event",
}
_FORMER_LEVEL_KEYS = {"level", "severity", "levelname", "log.level", "@l", "Level", "LogLevel"}
_HAS_LOST_KEYS = "bitAnd(marks, 16) > 0 AND message_key = '' AND level_key = ''"
_EVENT = f"multiIf({EVENT_NAME} != '', {EVENT_NAME}, message_key = 'event', body, attributes['event'])"


def moved_member(name: str, key: str, condition: str, *, needs_key: bool) -> str:
    """Return the SQL condition on a member of a line that is stored as the body or the level, or an empty text.

    name, key: the key of the member, and its placeholder. condition: SQL condition on the map `attributes`.
    needs_key: whether to leave out records that do not tell the key, because most of them would satisfy the condition.
    """
    if name in MESSAGE_KEYS:
        column, is_moved = "body", f"message_key = {key}"
        if name in _FORMER_MESSAGE_KEYS and not needs_key:
            is_moved += f" OR {_HAS_LOST_KEYS} AND NOT startsWith(body, '{{')"
    elif name in LEVEL_KEYS:
        column, is_moved = "severity_text", f"level_key = {key}"
        if name in ("level", "severity_text"):
            is_moved = "severity_text != ''"
        elif name in _FORMER_LEVEL_KEYS and not needs_key:
            is_moved += f" OR {_HAS_LOST_KEYS} AND bitAnd(marks, 4) > 0"
    else:
        return ""
    in_member = f"arrayExists(attributes -> {condition}, [map({key}, {column}::String)])"
    return f"(({is_moved}) AND NOT mapContains(attributes, {key}) AND {in_member})"


def compare_log_field(name: FieldName, operator: Operator, value: str, bind: Bindings) -> str:
    if name == "severity":
        return operation(SEVERITY_LEVEL, operator, bind(SEVERITIES.index(value), "UInt8"))
    if name == "pattern":
        return f"{'NOT ' if operator == '!=' else ''}{fits_pattern(value, bind)}"
    return operation(_EVENT if name == "event" else LOG_COLUMNS[name], operator, bind(value))
