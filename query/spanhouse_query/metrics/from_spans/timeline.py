"""Division of a query's time range into intervals (cells) in which calls and spans are counted.

Cells begin and end at whole minutes, or at whole hours and days where the finer rollups are deleted. Calls are spread
evenly over their minute. The current minute ends at the end of the query if that is about now, and otherwise with the
newest spans.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MILLISECOND_NS, MINUTE_MS, SECOND_NS, ceil_div, round_up
from spanhouse_storage import Retention

from spanhouse_query.metrics.series.limits import TooManySamples
from spanhouse_query.metrics.series.resolution import Resolution
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.store_access.tiers import HOUR_TIER, MINUTE_TIER, Tier, retention_start
from spanhouse_query.store_access.time_range import TimeRange

type Integers = NDArray[np.int64]

# Spans are never dated more than an hour after their arrival.
_MAX_AHEAD = 2 * HOUR_MS
# Rules and dashboards ask for a time up to this long ago, but mean all calls until now.
_ABOUT_NOW = 15_000
# Spans are usually stored so long after their end.
_SPAN_DELAY = 4000
_MAX_NODES = 200_000
_MAX_NODES_TO_SEARCH = 500


@dataclass(frozen=True, slots=True)
class Timeline:
    """The time range of a query, divided into intervals (cells).

    nodes: the boundaries of the cells, at least two, as ascending unix seconds. instants: the same boundaries in
    milliseconds, except that the current minute ends now.
    """

    nodes: Integers
    instants: Integers

    @property
    def cells(self) -> int:
        return self.nodes.size - 1

    @property
    def range(self) -> TimeRange:
        return TimeRange(int(self.nodes[0]) * SECOND_NS, int(self.nodes[-1]) * SECOND_NS)

    def find_cells(self, seconds: NDArray[np.integer]) -> Integers:
        """Return the number of the time interval that contains each timestamp."""
        return np.searchsorted(self.nodes, seconds, side="right").astype(np.int64) - 1

    def fits(self, tier: Tier, start: int) -> bool:
        """Return whether an hour or day for which a rollup has a row lies within one interval of the timeline.

        start: start of the hour or day in unix nanoseconds.
        """
        nodes: list[int] = self.nodes.tolist()
        if len(nodes) > _MAX_NODES_TO_SEARCH:
            return not (self.nodes % (tier.unit // SECOND_NS)).any()
        return bisect_right(nodes, start // SECOND_NS) == bisect_left(nodes, (start + tier.unit) // SECOND_NS)

    @property
    def days(self) -> Integers:
        """For each time interval, the index of the first interval of the same day (UTC).

        The timeline needs a boundary at the start of each day.
        """
        return np.searchsorted(self.nodes, self.nodes[:-1] // 86_400 * 86_400).astype(np.int64)


@dataclass(frozen=True, slots=True)
class TimelineBuilder:
    """A builder of timelines, which divide the time range of a query into intervals.

    All times are unix milliseconds. minutes_since, hours_since: start of the stored rollups by minute and by hour.
    """

    now: int
    minutes_since: int
    hours_since: int

    @classmethod
    def at(cls, now: int, retention: Retention) -> TimelineBuilder:
        """Return a timeline builder for the current time `now`, in unix nanoseconds."""
        minutes, hours = (retention_start(tier, retention, now) // MILLISECOND_NS for tier in (MINUTE_TIER, HOUR_TIER))
        return cls(now // MILLISECOND_NS, minutes, hours)

    @property
    def resolutions(self) -> list[Resolution]:
        return [Resolution("day", DAY_MS, self.hours_since), Resolution("hour", HOUR_MS, self.minutes_since)]

    def for_windows(self, steps: Steps, windows: Sequence[int], edges: Sequence[int] = ()) -> Timeline | None:
        """Return a timeline with boundaries at both ends of each time window of a query.

        Return None if the windows are out of range. windows: lengths of the windows in milliseconds. edges: further
        boundaries, of which those within the windows are used.
        """
        ends = steps.instants
        inner = [edge for edge in edges if steps.start - max(windows) < edge < steps.last]
        return self._build(np.concatenate([ends, inner, *(ends - window for window in windows)]), steps.last)

    def for_samples(self, steps: Steps, window: int) -> Timeline | None:
        """Return a timeline with an interval for each minute in the time windows of a query.

        It also has a boundary at the start of each day since the first window.
        """
        ends = steps.instants
        if (steps.last - steps.start + window) // MINUTE_MS > 20 * _MAX_NODES:
            raise _too_many_nodes()
        if steps.step <= window or steps.count == 1:
            minutes = np.arange((steps.start - window) // MINUTE_MS, ceil_div(steps.last, MINUTE_MS) + 1) * MINUTE_MS
        else:
            offsets = np.arange(ceil_div(window, MINUTE_MS) + 1) * MINUTE_MS
            if offsets.size * ends.size > _MAX_NODES:
                raise _too_many_nodes()
            minutes = ((ends - window) // MINUTE_MS * MINUTE_MS)[:, np.newaxis] + offsets
        days = np.arange((steps.start - window) // DAY_MS, steps.last // DAY_MS + 1) * DAY_MS
        return self._build(np.concatenate([np.ravel(minutes), days, ends]), steps.last)

    def _build(self, instants: Integers, last: int) -> Timeline | None:
        nodes = np.unique(self._ends_of_units(instants.astype(np.int64)))
        if nodes.size < 2:
            return None
        if nodes.size > _MAX_NODES:
            raise _too_many_nodes()
        refers_to = nodes.copy()
        current_minute = self.now // MINUTE_MS * MINUTE_MS
        end = min(self.now, last) if last > current_minute else self.now
        if current_minute < last < self.now - _ABOUT_NOW:
            end = self.now - _SPAN_DELAY
        if end > current_minute:
            refers_to[nodes == current_minute + MINUTE_MS] = end
        return Timeline(nodes // 1000, refers_to)

    def _ends_of_units(self, instants: Integers) -> Integers:
        """Return the start and the end of the stored time interval around each timestamp.

        The interval is a minute, or an hour or a day where finer rollups are deleted.
        """
        latest = (self.now + _MAX_AHEAD) // MINUTE_MS * MINUTE_MS
        instants = np.clip(instants, DAY_MS, latest)
        coarse = np.where(instants >= self.hours_since, HOUR_MS, DAY_MS)
        unit = np.where(instants >= self.minutes_since, MINUTE_MS, coarse)
        return np.concatenate([instants // unit * unit, round_up(instants, unit)])


def _too_many_nodes() -> TooManySamples:
    return TooManySamples(
        f"the windows have more than {_MAX_NODES:,} minutes; ask for a shorter range, or for rate or increase"
    )
