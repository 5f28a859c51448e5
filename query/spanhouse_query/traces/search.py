"""Endpoint that searches traces by conditions on their spans."""

from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Literal

from pydantic import BaseModel, Field, model_validator
from pydantic_core import PydanticCustomError

from spanhouse_query.filters import FilterError, parse_names, parse_traces
from spanhouse_query.filters.ast import Compare, InTrace, Node, leaves
from spanhouse_query.filters.condition import report_readings
from spanhouse_query.filters.literals import PATTERNS
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.span_filter import SpanFilter, SpanKind, SpanStatus, build_span_filter
from spanhouse_query.filters.subject import SPAN
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.http_api.cursor import TracePosition, hash_parameters, read_cursor, write_cursor
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, RangeParameters
from spanhouse_query.http_api.problems import filter_problem, invalid_parameter
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.time_range import MAX_INT64, TimeRange
from spanhouse_query.traces.empty_results import explain_result
from spanhouse_query.traces.entries import find_arriving, read_entries
from spanhouse_query.traces.extent import TraceExtent, locate_traces, read_extents
from spanhouse_query.traces.matches import Column, MatchingTrace, add_matches
from spanhouse_query.traces.recent_traces import TraceLookup, find_newest_traces
from spanhouse_query.traces.summaries import (
    DurationRange,
    Sort,
    TracePage,
    TraceSummary,
    find_ranked_traces,
    read_summaries,
)

_FIRST_POSITION = TracePosition(-MAX_INT64, "0" * 32)
PATTERN_HINT = "=~ and !~ match anywhere in a value, unlike in TraceQL; for the whole value write ^(?:…)$"
_MAX_COLUMNS = 20


class SearchParameters(RangeParameters):
    """Conditions on spans and traces. A trace matches if a single span in the time range matches all those on spans."""

    service: str | None = Field(None, description="Service of the span.")
    operation: str | None = Field(None, description="Name of the span.")
    kind: SpanKind | None = Field(None, description="Kind of the span.")
    status: SpanStatus | None = Field(None, description="Status of the span. `error` selects all failed spans.")
    error: Literal["true", "false"] | None = Field(
        None, description="true: the span has failed, by its status or its attributes; false: it has not."
    )
    q: str | None = Field(
        None,
        description="Filter for the span; its `duration` is the span's own, unlike min_duration and max_duration. "
        'Or a condition on the trace, with filters in braces: {service = "web"} >> {status = error} and '
        "trace.spans > 9. Plain text, such as 4711, is searched in all names and attributes.",
    )
    min_duration: Duration | None = Field(
        None, description="Minimum duration of the whole trace; for a span's own duration, use `duration` in q."
    )
    max_duration: Duration | None = Field(
        None, description="Maximum duration of the whole trace; for a span's own duration, use `duration` in q."
    )
    sort: Sort = Field("recent", description="Sort by start, duration, number of errors or of spans, descending.")
    total: Literal["bound", "exact"] = Field(
        "bound",
        description="bound: `total` may be a lower bound, so that the latest traces are found without reading the "
        "whole range. exact: count all traces.",
    )
    limit: int = Field(20, ge=1, le=1000, description="Maximum number of traces on a page.")
    cursor: str | None = Field(
        None,
        description="`cursor` of the previous page, which also determines the time range. Other parameters must be "
        "repeated.",
    )

    @model_validator(mode="after")
    def _check_status(self) -> SearchParameters:
        # A span without a status can have failed or not.
        if self.error is not None and self.status in ("ok", "error") and self.has_error != (self.status == "error"):
            context = {"parameter": "status", "error": self.error}
            raise PydanticCustomError("status", "error={error} contradicts the status", context)
        return self

    @property
    def has_error(self) -> bool | None:
        return None if self.error is None else self.error == "true"

    @property
    def condition(self) -> Node | None:
        """Condition in the parameter `q`. Raises FilterError if it is invalid."""
        return parse_traces(self.q) if self.q and self.q.strip() else None

    @property
    def digest(self) -> str:
        """Hash of the request parameters that must be the same for all pages of a search."""
        names = SearchParameters.model_fields.keys() - {"from_", "to", "limit", "cursor", "total"}
        return hash_parameters(self.model_dump(include=names) | {"environment": self.selected_environment})


class ListParameters(SearchParameters):
    """Parameters of a search, and what to return about each trace."""

    matching_span: Literal["true", "false"] = Field(
        "false", description="Whether to return the id of the first span that matches."
    )
    entry: Literal["true", "false"] = Field(
        "false", description="Whether to return the route and the status code of the first server span."
    )
    columns: str | None = Field(
        None,
        examples=["http.route,resource.host.name"],
        description=f"Up to {_MAX_COLUMNS} attributes or fields, separated by commas, whose values to return. "
        "With the prefix `root.`, the value is that of the root span.",
    )

    @property
    def reads_until(self) -> int | None:
        """With these parameters, later spans can decide which traces are found, and not only describe them."""
        has_durations = self.min_duration is not None or self.max_duration is not None
        return None if self.q or self.cursor or has_durations or self.sort != "recent" else self.range.end

    @property
    def column_names(self) -> list[Column]:
        """Names in the parameter `columns`. Raises Problem if they are invalid."""
        try:
            names = parse_names(self.columns) if self.columns else []
        except FilterError as error:
            raise filter_problem("columns", error) from error
        if len(names) > _MAX_COLUMNS:
            raise invalid_parameter("columns", f"at most {_MAX_COLUMNS} columns are allowed")
        return [Column.of(name) for name in names]


class TracesAnswer(BaseModel):
    """One page of matching traces."""

    traces: list[MatchingTrace] = Field(description="In the order that `sort` selects.")
    total: int = Field(description="Number of traces on all pages, or a lower bound if it is not exact.")
    total_exact: bool = Field(description="Whether `total` is exact.")
    cursor: str | None = Field(description="Parameter `cursor` of the next page; null on the last one.")
    hints: list[str] = Field(description="How patterns of the filter match, and the messages of `meta.hints`.")
    meta: Meta


async def search(context: RequestContext, parameters: ListParameters) -> TracesAnswer:
    columns = parameters.column_names
    find = partial(find_traces, context.reader, parameters)
    page, time_range, where = await context.recent_data.read_traces(find, lambda found: found[0].traces)
    positions = page.positions[: parameters.limit]
    has_more = len(page.positions) > parameters.limit
    traces = [MatchingTrace.model_construct(**dict(page.traces[position.trace_id])) for position in positions]
    if traces and (columns or parameters.matching_span == "true"):
        traces = await add_matches(context.reader, traces, where, columns)
    if parameters.entry == "true":
        entries = await read_entries(context.reader, traces)
        arriving = await find_arriving(context.reader, traces)
        for trace in traces:
            trace.entry = entries[trace.trace_id]
            trace.arriving = trace.trace_id in arriving
    filter_search = read_traces(parameters.q) if parameters.q and parameters.q.strip() else Search("", SPAN)
    report_readings(context.reader, filter_search)
    if parameters.cursor is None:
        await explain_result(
            context.reader, filter_search, time_range, service=parameters.service, is_empty=not positions
        )
    meta = await context.reader.meta(
        truncated=where.later.is_truncated, kept_from=context.spans_missing_before(time_range.start)
    )
    return TracesAnswer(
        traces=traces,
        total=page.total,
        total_exact=page.is_exact and not context.reader.is_incomplete,
        cursor=write_cursor(time_range, positions[-1], parameters.digest) if has_more else None,
        hints=[*_pattern_hints(parameters.condition), *(hint.message for hint in meta.hints or [])],
        meta=meta,
    )


async def find_traces(
    reader: Reader, parameters: SearchParameters
) -> tuple[TracePage[TraceSummary], TimeRange, SpanFilter]:
    """Return a page of traces that match the search parameters, with the time range and the filter of the search."""
    time_range, after = parameters.range, _FIRST_POSITION
    if parameters.cursor is not None:
        time_range, after = read_cursor(parameters.cursor, parameters.digest)
    names, condition = ("service", "operation", "kind", "status"), parameters.condition
    values = {name: value for name in names if (value := getattr(parameters, name)) is not None}
    if isinstance(condition, InTrace) and not values and parameters.error is None and not reader.environment:
        # Without other conditions on the span, it is enough that any span of the trace matches.
        condition = condition.operand
    values["error"] = parameters.has_error
    where = await build_span_filter(reader, time_range, condition, q=parameters.q, **values, or_started=True)
    max_duration = MAX_INT64 if parameters.max_duration is None else parameters.max_duration
    durations = DurationRange(parameters.min_duration or 0, max_duration)
    limit, page, reach = parameters.limit, None, _reach(time_range, where)
    if parameters.sort == "recent" and parameters.total == "bound":
        lookup = replace(_summary_lookup(reader, reach, durations), needs_total=True)
        page = await find_newest_traces(reader, where, reach, lookup, after, limit)
    page = page or await find_ranked_traces(reader, where, reach, durations, after, limit, parameters.sort)
    return page, time_range, where


async def find_recent_traces(
    reader: Reader, time_range: TimeRange, where: SpanFilter, limit: int
) -> list[TraceSummary]:
    """Return the latest traces with a span that matches the filter."""
    time_range = _reach(time_range, where)
    lookup = _summary_lookup(reader, time_range, DurationRange())
    page = await find_newest_traces(reader, where, time_range, lookup, _FIRST_POSITION, limit)
    page = page or await find_ranked_traces(reader, where, time_range, DurationRange(), _FIRST_POSITION, limit)
    return [page.traces[position.trace_id] for position in page.positions[:limit]]


async def locate_recent_traces(
    reader: Reader, time_range: TimeRange, where: SpanFilter, limit: int
) -> list[TraceExtent]:
    """Return where the latest traces with a matching span are stored. This is cheaper than their summaries."""
    time_range = _reach(time_range, where)
    lookup = TraceLookup(partial(read_extents, reader), attrgetter("first"))
    if page := await find_newest_traces(reader, where, time_range, lookup, _FIRST_POSITION, limit):
        return [page.traces[position.trace_id] for position in page.positions[:limit]]
    ranked = await find_ranked_traces(reader, where, time_range, DurationRange(), _FIRST_POSITION, limit)
    return await locate_traces(reader, [position.trace_id for position in ranked.positions[:limit]])


def _reach(time_range: TimeRange, where: SpanFilter) -> TimeRange:
    """Extend a time range to all spans that a filter selects."""
    return TimeRange(time_range.start, max(period.end for period in (time_range, *where.later.periods)))


def _summary_lookup(reader: Reader, time_range: TimeRange, durations: DurationRange) -> TraceLookup[TraceSummary]:
    return TraceLookup(
        read=lambda trace_ids: read_summaries(reader, time_range, trace_ids, durations),
        start=lambda summary: int(summary.start),
        is_selective=durations != DurationRange(),
    )


def _pattern_hints(condition: Node | None) -> list[str]:
    comparisons = [leaf for leaf in leaves(condition) if isinstance(leaf, Compare)] if condition else []
    patterns = [str(leaf.value) for leaf in comparisons if leaf.operator in PATTERNS and not leaf.is_generated]
    is_unanchored = any(not pattern.startswith("^") and not pattern.endswith("$") for pattern in patterns)
    return [PATTERN_HINT] if is_unanchored else []
