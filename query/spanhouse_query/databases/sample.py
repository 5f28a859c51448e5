"""Selection of the periods whose spans are read, so that the cost of grouping statements has a limit."""

import math

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.store_access.time_range import TimeRange

MAX_SPANS = 1_000_000
"""Spans of any kind in the periods. Their attributes are decompressed."""
MAX_CALLS = 50_000
"""Calls to the database in the periods. Each may have a query text of its own, which must be normalized."""
# Spans are sorted by periods of this length, so shorter ones cost as much.
_UNIT = 10 * SECOND_NS
_MAX_PERIODS = 60
_GOLDEN_RATIO = (1 + math.sqrt(5)) / 2


def select_periods(window: TimeRange, spans: float, calls: float) -> list[TimeRange]:
    """Return the whole range if it is within the limits, otherwise short periods that are spread over it.

    window: a range of whole minutes. spans, calls: how many are stored in it.
    """
    share = min(MAX_SPANS / max(spans, 1), MAX_CALLS / max(calls, 1))
    if share >= 1:
        return [window]
    units = (window.end - window.start) // _UNIT
    selected = max(1, int(units * share))
    length = math.ceil(selected / _MAX_PERIODS)
    count = selected // length
    periods = []
    for number in range(count):
        first, end = units * number // count, units * (number + 1) // count
        # Equal distances would always or never meet a job that runs at regular times.
        start = first + int((number + 1) * _GOLDEN_RATIO % 1 * (end - first - length + 1))
        periods.append(TimeRange(window.start + start * _UNIT, window.start + (start + length) * _UNIT))
    return periods
