"""Endpoints that search log records, and return those around one record."""

import math
from functools import partial
from typing import Literal, NamedTuple

from pydantic import Field
from spanhouse_runtime.units import DAY_NS, SECOND_NS
from spanhouse_storage import QueryTimeout

from spanhouse_query.filters import LOG
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.grammar import read_search
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.values import Bindings
from spanhouse_query.filters.word_index import narrow_to_whole_id
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.cursor import checked_number, checked_range, decode_cursor, encode_cursor, hash_parameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, Parameters
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.logs.records import LogPosition, LogRecord, RecordLimit, StoredLog, describe_records, read_records
from spanhouse_query.logs.selection import SelectionParameters, explain_selection, log_meta, select_logs
from spanhouse_query.logs.windows import LogPage, find_records
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

# Attributes in which shippers name the source of a record, if they do not put it into the resource.
_SOURCE_KEYS = (
    *("log.file.path", "log.file.name", "kubernetes.pod_name", "kubernetes.pod.name"),
    *("kubernetes.container_name", "kubernetes.container.name", "_HOSTNAME", "_SYSTEMD_UNIT", "CONTAINER_ID"),
)
# Within a line, these may describe its subject instead.
_OUTER_SOURCE_KEYS = (
    *("k8s.pod.name", "k8s.container.name", "container.id", "container.name", "container_id", "container_name"),
    "host.name",
)
# Ends the cursors of a search that has found nothing yet, so that its last page can explain an empty result.
_NO_RECORDS = "empty"


class LogSearchParameters(SelectionParameters):
    sort: Literal["recent", "oldest"] = Field("recent", description="Which records come first.")
    limit: RecordLimit = 100
    cursor: str | None = Field(
        None,
        description="`cursor` of the previous page, which also determines the time range. Other parameters must be "
        "repeated.",
    )
    answer_after: Duration | None = Field(
        None,
        description="Return an unfinished page after about this time, such as 1s, to show progress. By default, the "
        "search takes most of `query_timeout`.",
    )


class PageStart(NamedTuple):
    """The range of a search, and the position after which a page begins. is_first: whether no record came before."""

    time_range: TimeRange
    after: LogPosition | None
    is_first: bool


class PageAnswer(Answer):
    cursor: str | None = Field(description="Parameter `cursor` of the next page; null on the last one.")
    searched_until: str | None = Field(
        description="Set if the time was over before the page was full: how far the search came, in nanoseconds "
        "since 1970. `cursor` continues there."
    )
    meta: Meta


class LogsAnswer(PageAnswer):
    """One page of matching log records."""

    logs: list[LogRecord]
    preview: list[LogRecord] | None = Field(
        None,
        description="With `answer_after`, the first page of a search for a long hexadecimal id can have only this: "
        "the records that an index finds at once. The following pages have them again, in order with all others.",
    )


class ContextParameters(Parameters):
    id: str = Field(pattern="^[0-7][0-9a-f]{15}[0-7][0-9a-f]{23}$", description="Id of a log record.")
    before: int = Field(50, ge=0, le=1000, description="Maximum number of earlier records.")
    after: int = Field(50, ge=0, le=1000, description="Maximum number of later records.")


class ContextAnswer(Answer):
    """A log record among the others of its resource and file, within a day."""

    logs: list[LogRecord] = Field(description="The oldest first.")
    meta: Meta


async def search_logs(context: RequestContext, parameters: LogSearchParameters) -> LogsAnswer:
    digest = hash_parameters(parameters.selection | {"sort": parameters.sort})
    time_range, after, is_first = read_page_cursor(parameters.cursor, digest, parameters.range)
    where = await select_logs(context.reader, time_range, parameters)
    is_descending = parameters.sort == "recent"
    seconds = math.inf if parameters.answer_after is None else parameters.answer_after / SECOND_NS
    find = partial(
        find_records, context.reader, limit=parameters.limit, is_descending=is_descending, answer_after=seconds
    )
    if after is None and (quick := _preview_condition(where, parameters)) and (preview := (await find(quick)).logs):
        start = LogPosition(where.parameters["to"]) if is_descending else LogPosition(where.parameters["from"], -1)
        return LogsAnswer(
            logs=[],
            preview=await describe_records(context, preview),
            **continuation(LogPage([], start, is_late=True), time_range, digest),
            meta=await log_meta(context, time_range),
        )
    page = await find(where, after=after)
    has_early_records = bool(page.logs) and parameters.answer_after is not None
    if is_first and (has_early_records or not page.is_late):
        await explain_selection(context.reader, parameters, is_empty=not page.logs)
    return LogsAnswer(
        logs=await describe_records(context, page.logs),
        preview=None,
        **continuation(page, time_range, digest, is_empty=is_first and not page.logs),
        meta=await log_meta(context, time_range),
    )


def _preview_condition(where: Condition, parameters: LogSearchParameters) -> Condition | None:
    if parameters.answer_after is None or not (parameters.q or "").strip():
        return None
    return narrow_to_whole_id(where, read_search(parameters.q or "", LOG).node)


def continuation(page: LogPage, time_range: TimeRange, digest: str, *, is_empty: bool = False) -> dict[str, str | None]:
    """Return the fields `cursor` and `searched_until` of a response. is_empty: whether no page had records so far."""
    if page.after is None:
        return {"cursor": None, "searched_until": None}
    marks = [_NO_RECORDS] if is_empty else []
    cursor = encode_cursor([time_range.start, time_range.end, *page.after, *marks], digest)
    return {"cursor": cursor, "searched_until": str(page.after.ts) if page.is_late else None}


def read_page_cursor(text: str | None, digest: str, time_range: TimeRange) -> PageStart:
    """Return where a page begins. Raises Problem."""

    def parse(start: object, end: object, *position: object) -> PageStart:
        is_first = position[-1:] == (_NO_RECORDS,)
        after = LogPosition(*map(checked_number, position[:-1] if is_first else position))
        if not 0 <= after.ts <= MAX_STORED_TIME:
            raise ValueError("no time")
        return PageStart(checked_range(start, end), after, is_first)

    return PageStart(time_range, None, is_first=True) if text is None else decode_cursor(text, digest, parse)


async def log_context(context: RequestContext, parameters: ContextParameters) -> ContextAnswer:
    reader, key = context.reader, LogPosition.from_id(parameters.id)
    instant = await build_log_filter(reader, TimeRange(key.ts, key.ts + 1))
    sql = f"{instant.sql} AND toUnixTimestamp64Nano(arrived) = {{arrived:Int64}} AND position = {{position:UInt32}}"
    is_record = Condition(sql, instant.parameters | {"arrived": key.arrived, "position": key.position})
    logs = await read_records(reader, is_record, 1, is_descending=False, is_small=True)
    if not logs:
        raise not_found(f"there is no log record {parameters.id}")
    (record,) = logs
    near = await build_log_filter(reader, TimeRange(max(0, key.ts - DAY_NS), key.ts + DAY_NS), service=record.service)
    source = _same_source(record)
    where = Condition(f"{near.sql} AND {source.sql}", near.parameters | source.parameters)
    is_truncated = False
    for limit, is_earlier in ((parameters.before, True), (parameters.after, False)):
        if limit:
            share = 0.5 if is_earlier and parameters.after else 1
            try:
                page = await find_records(reader, where, limit, is_descending=is_earlier, after=key, time_share=share)
            except QueryTimeout:
                page = LogPage([], key, is_late=True)
            logs += page.logs
            is_truncated |= page.is_late
    logs.sort(key=lambda log: log.key)
    return ContextAnswer(
        logs=await describe_records(context, logs), meta=await log_meta(context, truncated=is_truncated)
    )


def _same_source(record: StoredLog) -> Condition:
    """Return the condition for the records of the same resource, file and container."""
    bind, values = Bindings("source"), dict(reversed(record.attributes))
    outer_keys = [key for key, _ in record.attributes[: record.first_member] if key in _OUTER_SOURCE_KEYS]
    conditions = [f"resource_id = {bind(record.resource_id, 'UInt64')}"]
    conditions += [f"attributes['{key}'] = {bind(values.get(key, ''))}" for key in (*_SOURCE_KEYS, *outer_keys)]
    return Condition(" AND ".join(conditions), bind.parameters)
