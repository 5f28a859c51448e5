"""The choice of a few spans of the sample, and of short periods, which are read in more detail."""

from collections.abc import Sequence

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.forest import Forest
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.extent import TRACE_ID_IN
from spanhouse_query.traces.sample_plan import Plan

KEY = "cityHash64(trace_id, span_id)"

# ClickHouse reads the attributes of a whole granule for each span, so a large store affords few spans.
_SMALL_STORE = 300_000
_SPANS_IN_SMALL_STORE, _SPANS = 200, 30


def choose_spans(forest: Forest, spans: Integers, plans: Sequence[Plan]) -> Integers:
    """Return random spans: the first of the given ones in each trace."""
    limit = _SPANS_IN_SMALL_STORE if sum(plan.rows for plan in plans) <= _SMALL_STORE else _SPANS
    return spans[np.unique(forest.trace[spans], return_index=True)[1]][:limit]


def choose_periods(forest: Forest, affected: Integers, length: int) -> list[TimeRange]:
    """Return the last part of the baseline that has spans, and a part of the window with the last affected one."""
    start = forest.spans.start
    before, after = start[~forest.in_window], start[forest.in_window]
    last_affected = start[affected].max() if len(affected) else after.max()
    extents = (before.min(), before.max()), (after.min(), min(after.max(), last_affected + length // 4))
    return [TimeRange(max(int(first), int(last) - length), int(last) + SECOND_NS) for first, last in extents]


def stored_keys(forest: Forest, spans: Integers) -> list[int]:
    """Return the values of KEY. The forest inverts those of the window."""
    keys: list[int] = np.where(forest.in_window[spans], ~forest.spans.key[spans], forest.spans.key[spans]).tolist()
    return keys


def select_traces(forest: Forest, spans: Integers, plans: Sequence[Plan]) -> SpanFilter:
    periods = " OR ".join(plan.reach_sql for plan in plans if plan.slices)
    trace_ids = [trace_id.tobytes() for trace_id in forest.spans.trace_id[spans]]
    return SpanFilter(f"tenant = {{tenant:String}} AND ({periods}) AND {TRACE_ID_IN}", {"trace_ids": trace_ids})


def select_spans(forest: Forest, spans: Integers, plans: Sequence[Plan]) -> SpanFilter:
    traces = select_traces(forest, spans, plans)
    keys = {"keys": stored_keys(forest, spans)}
    return SpanFilter(f"{traces.sql} AND {KEY} IN {{keys:Array(UInt64)}}", {**traces.parameters, **keys})
