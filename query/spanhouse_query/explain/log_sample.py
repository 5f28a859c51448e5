"""The patterns that the examined spans have logged."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.explain.finding import is_among, quoted
from spanhouse_query.explain.forest import Forest
from spanhouse_query.filters.log_filter import LOG_MINUTES
from spanhouse_query.filters.values import Bindings, is_among_numbers
from spanhouse_query.logs.records import severity_name
from spanhouse_query.logs.shapes import Shape, read_shapes
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.sample_plan import Plan

MAX_RECORDS = 5_000_000
"""Records of each range that ClickHouse reads to find those of the sample. Above this, it reads the latest minutes."""

_MINUTES_SQL = f"""
SELECT toUnixTimestamp(ts) AS start, sum(records) AS stored FROM {LOG_MINUTES}
WHERE {SPANS_IN_RANGE} GROUP BY start ORDER BY start DESC
"""
_SORTED_BY = 300  # seconds
_WARNINGS = {"warn": "the warning ", "error": "the error ", "fatal": "the fatal error "}


class Message(NamedTuple):
    service: str
    severity: str
    pattern: str

    @property
    def is_warning(self) -> bool:
        return self.severity in _WARNINGS

    @property
    def is_error(self) -> bool:
        return self.severity in ("error", "fatal")

    @property
    def quotation(self) -> str:
        # The end of a long message often has its cause.
        text = self.pattern if len(self.pattern) <= 120 else f"{self.pattern[:50]}…{self.pattern[-70:]}"
        return _WARNINGS.get(self.severity, "") + quoted(text)

    @property
    def filter(self) -> str:
        conditions = is_among("service", [self.service]), is_among("pattern", [self.pattern])
        return " and ".join([*conditions, f"severity = {self.severity}"])


class LoggedSpans(NamedTuple):
    """Pairs of an index of a span in the forest and an index of a message that it has logged."""

    messages: list[Message]
    span: Integers
    message: Integers


async def read_logged_spans(reader: Reader, forest: Forest, plans: Sequence[Plan]) -> LoggedSpans | None:
    """Return the messages of the spans, or None if they have none. plans: of the baseline and the window."""
    reaches = [slice_.reach.align(MINUTE_NS) for plan in plans for slice_ in plan.slices]
    extent = TimeRange(min(reach.start for reach in reaches), max(reach.end for reach in reaches))
    minutes = await reader.few_rows(_MINUTES_SQL, range_parameters(extent))
    periods = [condition for plan in plans if (condition := _choose_periods(plan, minutes))]
    if not periods:
        return None
    bind = Bindings("traces")
    traces = np.unique(np.where(forest.in_window, ~forest.spans.trace, forest.spans.trace)).tolist()
    shapes = await read_shapes(
        reader,
        f"tenant = {{tenant:String}} AND ({' OR '.join(periods)}) "
        f"AND {is_among_numbers('cityHash64(trace_id)', traces, bind)}",
        bind.parameters,
        spans="groupUniqArrayIf(cityHash64(trace_id, span_id), notEmpty(span_id))",
        traces="groupUniqArrayIf(cityHash64(trace_id), empty(span_id))",
    )
    return await to_thread.run_sync(_match_spans, forest, shapes) if shapes else None


def _choose_periods(plan: Plan, minutes: Sequence[Mapping[str, int]]) -> str:
    """Return the SQL condition for the records to read, or none. minutes: their counts, the latest first."""
    reaches = [slice_.reach for slice_ in plan.slices]
    starts, total = [], 0
    for minute in minutes:
        start = minute["start"] * SECOND_NS
        if total <= MAX_RECORDS and any(reach.start - MINUTE_NS < start < reach.end for reach in reaches):
            starts.append(minute["start"])
            total += minute["stored"]
    if not starts:
        return ""
    keys = ", ".join(map(str, sorted({start // _SORTED_BY * _SORTED_BY for start in starts})))
    return f"toStartOfFiveMinutes(ts) IN ({keys}) AND ts >= toDateTime({starts[-1]}, 'UTC') AND ({plan.reach_sql})"


def _match_spans(forest: Forest, shapes: Sequence[Shape]) -> LoggedSpans:
    """Find the spans of the records. A record with only a trace id belongs to the first span of its service."""
    spans = forest.spans
    services = {name: index for index, name in enumerate(forest.names)}
    key, trace = (np.where(forest.in_window, ~column, column) for column in (spans.key, spans.trace))
    by_start = np.argsort(spans.start, kind="stable")
    keys, first = np.unique(np.concatenate([key, (trace + spans.service)[by_start]]), return_index=True)
    span_of_key = np.concatenate([np.arange(len(spans)), by_start])[first]
    messages: dict[Message, int] = {}
    logged, numbers = [], []
    for shape in shapes:
        of_traces = np.array(shape["traces"], np.uint64) + np.uint64(services.get(shape["service"], len(services)))
        logged.append(np.concatenate([np.array(shape["spans"], np.uint64), of_traces]))
        message = Message(shape["service"], severity_name(shape["severity"]), shape["pattern"])
        numbers.append(messages.setdefault(message, len(messages)))
    all_logged = np.concatenate(logged)
    number = np.repeat(numbers, [len(shape_keys) for shape_keys in logged])
    position = np.searchsorted(keys[:-1], all_logged)
    has_span = keys[position] == all_logged
    span, number = span_of_key[position[has_span]], number[has_span]
    rows = group_rows(span, number)[1]
    return LoggedSpans(list(messages), span[rows], number[rows])
