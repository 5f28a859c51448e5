"""Estimates of range functions for times of which only coarse rollups remain.

Suppose that only totals by hour remain, and a query asks for `increase(orders[5m])` at 14:20. No stored sample lies in
that window. So the function is evaluated over the hour from 14:00 to 15:00, and the result is scaled to five minutes.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np
from spanhouse_runtime.units import HOUR_MS, ceil_div, round_up

from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.arrays import Bools
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.samples import Samples, Windows
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.metrics.series.window_reduction import take_values

# Their results grow with the length of the window.
_TOTALS = ("increase", "delta", "sum_over_time", "count_over_time")
# They compare neighbouring points, of which the first and the last of an hour say nothing.
_OF_NEIGHBOURS = ("changes", "idelta")
# In a window of so many rollup windows, the one at its start hardly matters, but its end may have newer data.
_LONG_WINDOW = 24
# A step may move by this share of the distance between steps, so that few more windows are evaluated than requested.
_TOLERANCE = 10


@dataclass(frozen=True, slots=True)
class Resolution:
    """The finest rollup that remains of the time before `until`, which is the end of one of its windows.

    name: such as `hour`. window: the length of the rollup's windows. All times are milliseconds.
    """

    name: str
    window: int
    until: int


def warn_of_estimate(rollup: str) -> None:
    by = rollup.replace("_", " ")
    add_warning(f"the points of this time are deleted, so the result is an estimate from rollups by {by}")


def split_by_resolution(
    query: WindowQuery, resolutions: Sequence[Resolution], now: int
) -> Iterator[tuple[WindowQuery, Resolution | None]]:
    """Split a query into consecutive steps, each with its resolution, or with None where no data is deleted.

    resolutions: the coarsest first. now: unix milliseconds.
    """
    remaining: Steps | None = query.steps
    for resolution in resolutions:
        if remaining is None:
            return
        is_long = query.window >= _LONG_WINDOW * resolution.window
        end = resolution.until if is_long else min(resolution.until + query.window, now - resolution.window)
        count = min(remaining.count, max(0, ceil_div(end - remaining.start, remaining.step)))
        steps, remaining = remaining.split(count)
        if steps is not None:
            if query != query.plain:  # rollups lack the samples around the ends of a window
                warn_of_estimate(resolution.name)
            yield replace(query, steps=steps).plain, resolution
    if remaining is not None:
        yield replace(query, steps=remaining), None


async def evaluate_whole_windows(
    query: WindowQuery, resolution: Resolution, evaluate: Callable[[WindowQuery], Awaitable[Matrix]]
) -> Matrix:
    """Evaluate a range function over the nearest whole windows of a rollup, and warn if they differ from its own."""
    steps, unit = query.steps, resolution.window
    if query.function in _OF_NEIGHBOURS and unit >= HOUR_MS:
        add_warning(f"{query.function}() has no result where only rollups by {resolution.name} remain")
        return Matrix.empty(steps.count)
    window = max(1, round(query.window / unit)) * unit
    ends = round_up(steps.instants, unit)
    has_whole_start = (steps.instants - query.window) % unit == 0
    has_stored_end = (ends == steps.instants) | (steps.instants >= resolution.until)
    function = "rate" if query.function == "irate" else query.function  # rollups lack the last two points
    if function == query.function and (has_whole_start & has_stored_end).all():
        return await evaluate(query)
    warn_of_estimate(resolution.name)
    spacing = steps.step if steps.step % unit == 0 else max(1, steps.step // _TOLERANCE // unit) * unit
    first = int(ends[0])
    columns = (ends - first) // spacing
    grid = Steps(first, first + int(columns[-1]) * spacing, spacing)
    matrix = await evaluate(WindowQuery(function, grid, window, query.parameters))
    matrix = matrix.take_steps(columns).drop_empty()
    return matrix.scale(query.window / window) if function in _TOTALS else matrix


def needs_presence(query: WindowQuery, resolution: Resolution) -> bool:
    """Return whether a function gives a series its full value in a rollup window, however briefly it existed there."""
    is_of_values = query.function.endswith("_over_time") and query.function not in _TOTALS
    return is_of_values and query.window < resolution.window


async def evaluate_where_present(
    query: WindowQuery, resolution: Resolution, evaluate: Callable[[WindowQuery], Awaitable[Matrix]]
) -> Matrix:
    """Do what `evaluate_whole_windows` does, but leave out the steps at which a series did not exist.

    If a pod is replaced every two hours, a day has twelve series. Without this, their sum would be twelve times too
    high at each step. evaluate: must not aggregate series.
    """
    estimate = await evaluate_whole_windows(query, resolution, evaluate)
    newest = await evaluate(WindowQuery("instant", query.steps, query.window))
    # Joined as if they were consecutive, both have each series in the same row.
    both, count = Matrix.join_steps([estimate, newest]), query.steps.count
    return both.take_steps(np.arange(count)).mask(both.present[:, count:]).drop_empty()


def find_current(samples: Samples, steps: Steps, lookback: int, unit: int) -> Bools:
    """Return at which steps each series has a value, given the first and the last sample of each rollup window.

    With the samples at 14:01 and 14:30 of an hour, a series has a value from 14:01 until `lookback` after 14:30.
    unit: the length of the rollup's windows.
    """
    rollup_window = ceil_div(samples.ts, unit)
    continues = np.append(samples.has_previous[1:] & (np.diff(rollup_window) == 0), False)
    windows = Windows.over(samples, steps, lookback)
    is_between_samples = (windows.high > 0) & (take_values(continues.astype(np.int64), windows.high - 1) > 0)
    return windows.has_samples | is_between_samples
