"""SQL for the exceptions in log records, without those that spans have recorded too."""

from __future__ import annotations

from spanhouse_query.filters import LOG
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE, TRACE_MARGIN, build_log_filter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

_NAME = r"[A-Za-z_][\w.$+`<>\x{80}-\x{10FFFF}]*"
_EXCEPTION = rf"(?:{_NAME})?(?:Exception|Error|Throwable)"
# Node.js and .NET can put a code between type and message.
_MESSAGE = r"(?: \[\w+\]| \(\w+\))?(?:: ?([^\r\n]*))?\r?(?:\n|$)"
# Each finds a type and the first line of its message.
STACK_PATTERNS = {
    # Python prints them after the frames of its last traceback. Groups of exceptions have a margin of `|`.
    "after_frames": rf"\n(?: *\| )?({_NAME}){_MESSAGE}",
    # Others print them before the frames: in a line of their own, after the prefix of a log line, or with any name.
    "own_line": rf"(?s)(?:.*\n|^)[ \t]*({_EXCEPTION}){_MESSAGE}",
    "within_line": rf"\s({_EXCEPTION}){_MESSAGE}",
    "last_line": rf"(?:^|\n)[ \t]*({_NAME})(?:: ?([^\r\n]*))?\s*$",
    "frames": r"(?s)\n[ \t]+at .*",
}

# The mark is only set for a type or a stack trace. The keys of attributes are read without their values.
_HAS_EXCEPTION = "(bitAnd(marks, 64) != 0 OR has(attributes.keys, 'exception.message'))"

# The same exception has the same type, with or without its module, or the same message: on spans, Node.js replaces
# the type by the error's code. Web servers log it after its span has ended, so without a trace its second is compared.
_SHORT_TYPE = "extract({}, '[^.$+]*$')".format
_PLACE = "if(empty(trace_id), toString(toUnixTimestamp(ts)), hex(trace_id))"
_OF_SPANS = f"""
        SELECT cityHash64(service, place, arrayJoin(arrayFilter(text -> text != '', [
            {_SHORT_TYPE("event.attributes['exception.type']")}, event.attributes['exception.message']])))
        FROM
        (
            SELECT service, trace_id, arrayJoin(arrayFilter(e -> e.name = 'exception', events)) AS event
            FROM all_spans
            PREWHERE tenant = {{tenant:String}} AND has(events.name, 'exception')%s
                AND ts >= fromUnixTimestamp64Nano({{from:Int64}} - {TRACE_MARGIN}, 'UTC')
                AND ts < fromUnixTimestamp64Nano({{to:Int64}} + {TRACE_MARGIN}, 'UTC')
        )
        ARRAY JOIN arrayPushBack(
            arrayMap(n -> toString(intDiv(event.time, 1000000000) + n), [-1, 0, 1]), hex(trace_id)) AS place"""


async def has_logged_exceptions(reader: Reader, time_range: TimeRange, service: str | None) -> bool:
    """Return whether `logged_exceptions_sql` can find anything. ClickHouse takes much longer to plan that query."""
    if not await reader.freshness(LOG.resources):
        return False
    where = await build_log_filter(reader, time_range, service=service)
    sql = f"SELECT 1 AS found FROM logs WHERE {where.sql} AND {_HAS_EXCEPTION} LIMIT 1"
    return bool(await reader.rows(sql, where.parameters))


def logged_exceptions_sql(*, of_service: bool, spans: str | None = None) -> str:
    """Build the SQL subquery for the exceptions in a time range, with their `type`, `full_text` and `stack`.

    It needs STACK_PATTERNS as parameters. of_service: whether to read only the service {service}.
    spans: subquery for the ids of the only spans whose records are read.
    """
    service = " AND service = {service:String}" if of_service else ""
    of_spans = f" AND (trace_id, span_id) IN ({spans})" if spans else ""
    return f"""
    SELECT
        service, ts, trace_id, span_id, resource_id,
        if(sent_type = '', parsed[1], sent_type) AS type,
        multiIf(sent_text != '', sent_text, parsed[2] != '', parsed[2], line) AS full_text,
        stack
    FROM
    (
        SELECT *, arrayFirst(groups -> notEmpty(groups), [
            extractGroups(traceback, {{after_frames:String}}), extractGroups(head, {{own_line:String}}),
            extractGroups(head, {{within_line:String}}), extractGroups(head, {{last_line:String}})]) AS parsed
        FROM
        (
            SELECT
                service, ts, trace_id, span_id, resource_id,
                attributes['exception.type'] AS sent_type,
                attributes['exception.message'] AS sent_text,
                attributes['exception.stacktrace'] AS sent_stack,
                sent_stack = '' AND match(body, '\\n[ \\t|]+(at|File) ') AS is_in_body,
                if(is_in_body, body, sent_stack) AS stack,
                if(is_in_body, '', substringIndex(body, '\\n', 1)) AS line,
                if(sent_type = '' OR sent_text = '', stack, '') AS unparsed,
                splitByString('Traceback (most recent call last):', unparsed) AS parts,
                if(length(parts) > 1, parts[-1], '') AS traceback,
                replaceRegexpOne(parts[1], {{frames:String}}, '') AS head
            FROM logs
            WHERE {LOGS_IN_RANGE}{service} AND {_HAS_EXCEPTION}{of_spans}
        )
    )
    WHERE (type != '' OR sent_text != '' OR sent_stack != '')
        AND cityHash64(service, {_PLACE}, {_SHORT_TYPE("type")}) NOT IN ({_OF_SPANS % service})
        AND cityHash64(service, {_PLACE}, full_text) NOT IN ({_OF_SPANS % service})"""
