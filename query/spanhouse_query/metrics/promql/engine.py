"""Execution of PromQL queries in a worker thread, with a time limit."""

from collections.abc import Callable

import anyio
from anyio.lowlevel import checkpoint_if_cancelled

from spanhouse_query.metrics.promql.evaluator import Evaluator
from spanhouse_query.metrics.promql.functions import FUNCTIONS
from spanhouse_query.metrics.promql.selectors import MatchGroups, SelectorReader
from spanhouse_query.metrics.promql.worker_thread import EventLoopCaller, run_in_worker
from spanhouse_query.metrics.series import SeriesSource, Steps
from spanhouse_query.store_access.compute_budget import within_deadline

LOOKBACK = 300_000
"""Default age up to which a sample is the value of an instant vector, milliseconds."""


async def run_query[T](
    source: SeriesSource,
    match_groups: MatchGroups,
    steps: Steps,
    evaluate: Callable[[Evaluator], T],
    *,
    lookback: int = LOOKBACK,
    max_seconds: float,
) -> T:
    """Run a PromQL query in a worker thread, and return its result.

    evaluate: computes the result with the Evaluator that it gets. lookback: greatest age of a sample that counts as the
    current value, in milliseconds. max_seconds: time limit of the whole query. Raises TimeoutError and QueryError.
    """

    def work(call: EventLoopCaller) -> T:
        return evaluate(Evaluator(SelectorReader(source, match_groups, call, lookback), FUNCTIONS, steps))

    with anyio.fail_after(max_seconds):
        result = await within_deadline(run_in_worker(work))
        await checkpoint_if_cancelled()  # a thread is not cancelled, so it may have finished too late
    return result
