"""SQL for the exceptions in log records, without those that spans have recorded too."""

from spanhouse_query.filters import LOG
from spanhouse_query.filters.exception_events import HAS_EXCEPTION
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE, build_log_filter
from spanhouse_query.filters.trace_reach import SPANS_DURING_RANGE
from spanhouse_query.store_access.ownership import LOG_IN_ENVIRONMENT
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

_NAME = r"[A-Za-z_][\w.$+`<>\x{80}-\x{10FFFF}]*"
_EXCEPTION = rf"(?:{_NAME})?(?:Exception|Error|Throwable)"
# Node.js and .NET can put a code between type and message.
_MESSAGE = r"(?: \[\w+\]| \(\w+\))?(?:: ?([^\r\n]*))?\r?(?:\n|$)"
_UNCAUGHT = r'(?:Exception in thread "[^"]*" |Unhandled exception\. )'
# Each finds a type and the first line of its message.
STACK_PATTERNS = {
    # Python prints them after the frames of its last traceback. Groups of exceptions have a margin of `|`.
    "after_frames": rf"\n(?: *\| )?({_NAME}){_MESSAGE}",
    # Others print them before the frames: in a line of their own, after the prefix of a log line, or with any name.
    "own_line": rf"(?s)(?:.*\n|^)[ \t]*({_EXCEPTION}){_MESSAGE}",
    "within_line": rf"\s({_EXCEPTION}){_MESSAGE}",
    "last_line": rf"(?:^|\n)[ \t]*{_UNCAUGHT}?({_NAME})(?:: ?([^\r\n]*))?\s*$",
    "frames": r"(?s)\n[ \t]+at .*",
    "go_panic": r"\b(panic|fatal error|^SIG[A-Z]+)(?: serving \S+| recovered)?:\s+([^\r\n]*)",
    "rails": r"(?m)(?:^|\s)([A-Z][\w:]*) \(([^\n]*)\):\r?$",
    # Ruby prints the message first, after a frame or the prefix of its logger.
    "ruby": r"(?m)^(?:\S+:in [`'][^'\n]*': |[^\n]*? -- [^:\n]*: )?([^\n]*) \(([A-Z][\w:]*)\)\r?$",
    # These find frames.
    "go_frame": r"(?m)^(\S+?)(?:\([^()\n]*\))?\r?\n\t[^\n]*\.go:\d",
    "ruby_frame": r"([^\s/:]+):\d+:in [`']([^'\n]*)'",
}

# By the semantic conventions, an exception at the levels trace and debug is no problem.
IS_LOGGED_EXCEPTION = f"{HAS_EXCEPTION} AND severity NOT BETWEEN 1 AND 8"

# Python prints this between an exception and the one that was raised `from` it.
DIRECT_CAUSE = "The above exception was the direct cause"
direct_chain = "splitByString('During handling of the above exception', {})[-1]".format
short_type = "extract({}, '[^.$+]*$')".format


def _list_names(type_: str, message: str, stack: str) -> str:
    """Return SQL for the texts by which an exception is recognized, including the types of its direct causes."""
    causes = f"arrayPopBack(splitByString('{DIRECT_CAUSE}', {direct_chain(stack)}))"
    types = f"arrayMap(part -> {short_type('extract(part, {after_frames:String})')}, {causes})"
    return f"arrayFilter(text -> text != '', arrayConcat([{short_type(type_)}, {message}], {types}))"


# The same exception has the same type, with or without its module, or the same message: on spans, Node.js replaces
# the type by the error's code. Web servers log it after its span has ended, so without a trace its second is compared.
_EVENT_NAMES = _list_names(*(f"event.attributes['exception.{key}']" for key in ("type", "message", "stacktrace")))
_PLACE = "if(empty(trace_id), toString(toUnixTimestamp(ts)), hex(trace_id))"
_OF_SPANS = f"""
        SELECT cityHash64(service, place, arrayJoin({_EVENT_NAMES}))
        FROM
        (
            SELECT service, trace_id, arrayJoin(arrayFilter(e -> e.name = 'exception', events)) AS event
            FROM spans_v2
            PREWHERE {SPANS_DURING_RANGE} AND has(events.name, 'exception')%s
        )
        ARRAY JOIN arrayPushBack(
            arrayMap(n -> toString(intDiv(event.time, 1000000000) + n), [-1, 0, 1]), hex(trace_id)) AS place"""


async def has_logged_exceptions(reader: Reader, time_range: TimeRange, service: str | None) -> bool:
    """Return whether `logged_exceptions_sql` can find anything. ClickHouse takes much longer to plan that query."""
    if not await reader.freshness(LOG.resources):
        return False
    where = await build_log_filter(reader, time_range, service=service)
    sql = f"SELECT 1 AS found FROM logs WHERE {where.sql} AND {IS_LOGGED_EXCEPTION} LIMIT 1"
    return bool(await reader.rows(sql, where.parameters))


def logged_exceptions_sql(*, of_service: bool, of_environment: bool = False, where: str | None = None) -> str:
    """Build the SQL subquery for the exceptions in a time range, with their `type`, `full_text` and `stack`.

    `plain_frames` has the frames of Go and Ruby, unless a type or message was sent: groups of such records and of spans
    have stored states under ids without these frames.

    It needs STACK_PATTERNS as parameters. of_service, of_environment: whether to read only {service} or {environment}.
    where: SQL condition for the only records that are read.
    """
    service = " AND service = {service:String}" if of_service else ""
    environment = f" AND {LOG_IN_ENVIRONMENT}" if of_environment else ""
    selected = f" AND ({where})" if where else ""
    return f"""
    SELECT
        service, ts, trace_id, span_id, resource_id,
        if(sent_type = '', parsed[1], sent_type) AS type,
        multiIf(sent_text != '', sent_text, parsed[2] != '', parsed[2], line) AS full_text,
        stack, plain_frames
    FROM
    (
        SELECT *, arrayFirst(groups -> notEmpty(groups), multiIf(
            notEmpty(go_frames), [extractGroups(stack, {{go_panic:String}})],
            notEmpty(ruby_frames), [
                extractGroups(stack, {{rails:String}}), arrayReverse(extractGroups(stack, {{ruby:String}}))], [
            extractGroups(traceback, {{after_frames:String}}), extractGroups(head, {{own_line:String}}),
            extractGroups(head, {{within_line:String}}), extractGroups(head, {{last_line:String}})])) AS parsed
        FROM
        (
            SELECT
                service, ts, trace_id, span_id, resource_id,
                attributes['exception.type'] AS sent_type,
                attributes['exception.message'] AS sent_text,
                attributes['exception.stacktrace'] AS sent_stack,
                sent_stack = '' AND match(body, '\\n[ \\t|]+(at|File) ') AS is_in_body,
                if(sent_stack = '', body, sent_stack) AS text,
                if(sent_type = '' AND sent_text = '' AND NOT is_in_body, text, '') AS plain,
                -- The frames above `panic` are those of the code that recovered from it.
                arrayFilter(frame -> NOT match(frame, '^runtime[./]'),
                    extractAll(splitByString('\\npanic(', plain)[-1], {{go_frame:String}})) AS go_frames,
                arrayMap(groups -> arrayStringConcat(groups, ' '),
                    extractAllGroupsVertical(plain, {{ruby_frame:String}})) AS ruby_frames,
                arrayConcat(go_frames, ruby_frames) AS plain_frames,
                if(is_in_body OR notEmpty(plain_frames), text, sent_stack) AS stack,
                if(is_in_body, '', substringIndex(body, '\\n', 1)) AS line,
                if(sent_type = '' OR sent_text = '', stack, '') AS unparsed,
                splitByString('Traceback (most recent call last):', unparsed) AS parts,
                if(length(parts) > 1, parts[-1], '') AS traceback,
                replaceRegexpOne(parts[1], {{frames:String}}, '') AS head
            FROM logs
            WHERE {LOGS_IN_RANGE}{service}{environment} AND {IS_LOGGED_EXCEPTION}{selected}
        )
    )
    WHERE (type != '' OR sent_text != '' OR sent_stack != '' OR notEmpty(plain_frames))
        -- Two conditions would run their subquery twice.
        AND arrayAll(key -> key NOT IN ({_OF_SPANS % service}),
            arrayMap(text -> cityHash64(service, {_PLACE}, text), {_list_names("type", "full_text", "stack")}))"""
