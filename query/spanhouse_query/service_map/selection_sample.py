"""A sample of the selected traces, if matching all of them would take longer than `query_timeout`.

With a timeout of ten seconds and two cores or more, the budget is two million spans:

    spans in the range   selected traces   what is read
    30 million           100               all of them, by their ids, so that the filter runs once
    30 million           50,000            the same; a sample of them if that takes over six seconds
    3 million            200,000           all of them, by the filter; a sample if that takes over six seconds
    30 million           2 million         those of them that are among one in 15 traces
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace

import numpy as np
from anyio import move_on_after
from numpy.typing import NDArray
from spanhouse_calls.matching import SMALL
from spanhouse_calls.regions import array_sql
from spanhouse_runtime.resources import own_resources
from spanhouse_runtime.units import ceil_div
from spanhouse_storage import QueryTooLarge

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.selection import Selection
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, range_parameters

_BUDGET_PER_SECOND = 100_000
"""A core matches so many spans in about a third of a second."""
_USED_CORES = 2
_EXACT_SHARE_OF_TIMEOUT = 0.6
_MAX_EXACT_IDS, _MAX_SAMPLE_IDS = 100_000, 300_000  # each statement has to parse them
_FEW_IDS = 1000
"""A sample of so few traces would show nearly nothing, and save no time."""
_COUNT_SQL = f"SELECT count() AS spans FROM spans_v2 WHERE {SPANS_IN_RANGE}"


async def read_in_time[Result](
    context: RequestContext, selection: Selection, read: Callable[[Selection], Awaitable[Result]], *, windows: int = 1
) -> Result:
    """Call a function with the selection, or with a sample of it. Work that no client has requested stays exact.

    windows: how many selections the request reads. Their samples share its time.
    """
    spans = await _count_spans(context, selection) if context.admission else 0
    if spans <= SMALL:
        return await read(selection)
    seconds = context.reader.store.queries.limits.seconds
    budget = max(round(_BUDGET_PER_SECOND * min(own_resources().cores, _USED_CORES) * seconds), 1)
    ids = await _find_ids(context, selection, _MAX_EXACT_IDS)
    selection = _with_ids(selection, ids)
    if ids is not None and len(ids) <= _FEW_IDS:
        return await read(selection)
    if spans <= 2 * budget or ids is not None:
        with suppress(QueryTooLarge), move_on_after(seconds * _EXACT_SHARE_OF_TIMEOUT - context.reader.elapsed):
            return await read(selection)
        budget = ceil_div(min(budget, spans), 8)  # little time is left, and the machine is slower than expected
    budget = ceil_div(budget, windows)
    sample = replace(selection, one_in=ceil_div(spans, budget), spans=budget)
    if ids is None:
        sample = _with_ids(sample, await _find_ids(context, sample, _MAX_SAMPLE_IDS))
    return await read(sample)


async def _count_spans(context: RequestContext, selection: Selection) -> int:
    gaps = selection.rolled.gaps(selection.window)
    return sum([(await context.reader.rows(_COUNT_SQL, range_parameters(gap)))[0]["spans"] for gap in gaps])


async def _find_ids(context: RequestContext, selection: Selection, limit: int) -> NDArray[np.void] | None:
    """Return the ids of the selected traces, or None if they are too many. The search then ends early."""
    if selection.traces is None:
        return None
    sql = f"{selection.trace_ids} LIMIT {limit + 1}"
    ids = np.frombuffer(await context.reader.raw(sql, output="RowBinary", **selection.parameters), "V16")
    return ids if len(ids) <= limit else None


def _with_ids(selection: Selection, ids: NDArray[np.void] | None) -> Selection:
    return selection if ids is None else replace(selection, listed=array_sql("FixedString(16)", ids))
