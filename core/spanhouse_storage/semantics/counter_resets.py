"""Rule that decides whether a cumulative counter was reset between two data points, for numpy and for SQL.

A counter was reset if its value fell, or if the later point has a new start time that is not before the earlier point
(OpenTelemetry's data model, "Resets and Gaps"). A start time equal to the point's own timestamp means that the start is
unknown: a Collector that begins to scrape a running process sends it. Then only the value can show a reset.

Rollups, PromQL and metric queries use this rule, so that they agree on increases.
"""

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray


class CounterPoint[T](NamedTuple):
    """Data points of a cumulative counter as arrays, or one as SQL expressions. start: since when it counts."""

    ts: T
    start: T
    value: T


def has_new_start(points: CounterPoint[NDArray[Any]], previous: CounterPoint[NDArray[Any]]) -> NDArray[np.bool_]:
    """Return for each data point whether its start time shows a reset. previous: the data point before each."""
    return np.asarray(
        (points.start < points.ts) & (points.start != previous.start) & (points.start >= previous.ts), np.bool_
    )


def is_reset(points: CounterPoint[NDArray[Any]], previous: CounterPoint[NDArray[Any]]) -> NDArray[np.bool_]:
    """Return for each data point whether the counter was reset since the previous data point."""
    return has_new_start(points, previous) | (points.value < previous.value)


def has_new_start_sql(point: CounterPoint[str], previous: CounterPoint[str]) -> str:
    """Return an SQL condition that is true if the start time shows that the counter was reset."""
    return f"{point.start} < {point.ts} AND {point.start} != {previous.start} AND {point.start} >= {previous.ts}"


def is_reset_sql(point: CounterPoint[str], previous: CounterPoint[str], *, is_monotonic: str = "") -> str:
    """Return an SQL condition that is true if the counter was reset between two data points.

    is_monotonic: SQL condition that is false for sums that can also fall; for these, a lower value is no reset.
    """
    fell = f"{point.value} < {previous.value}"
    return f"({has_new_start_sql(point, previous)}) OR {f'{is_monotonic} AND ' if is_monotonic else ''}{fell}"
