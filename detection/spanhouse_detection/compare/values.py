"""The values of a measure at the steps of a query. Times are unix seconds."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_query.interface.series import Budget, Floats, Integers, Labels, Matrix, Steps
from spanhouse_runtime.units import MINUTE_MS, MINUTE_S, SECOND_MS, SECOND_NS

from spanhouse_detection.compare.inquiry import DirectMeasure, Inquiry
from spanhouse_detection.compare.latency import MIN_SLOWDOWN, TypicalDuration
from spanhouse_detection.compare.measure import Measure
from spanhouse_detection.compare.scan import Firing, Scan
from spanhouse_detection.compare.watch import Watch
from spanhouse_detection.measure.calm_minute import can_wait_for_rollup
from spanhouse_detection.measure.rows import CALLS

_NEARLY_OVER = 15
"""A minute is judged this many seconds before its end, because rules read the data a little in the past."""


class Slowdown(NamedTuple):
    """A sample of a measure of latency that is above its usual level. at: the instant of its step."""

    labels: Labels
    at: int
    usual_ms: float
    factor: float


class Values(NamedTuple):
    """The result of a comparison.

    matrix: the unusual values, and NaN for series that have data and are usual.
    ends: that of the last minute of each step.
    began: when the series of each cell became unusual.
    """

    matrix: Matrix
    ends: Integers
    began: Floats
    slowdowns: Sequence[Slowdown] = ()

    @classmethod
    def of_steps(cls, matrix: Matrix, steps: Steps) -> Values:
        """Return the values of a measure that has no episodes, and counts a minute before it is over."""
        ends = (steps.instants // MINUTE_MS + 1) * MINUTE_S
        is_unusual = ~np.isnan(matrix.nan_filled)
        begins = np.diff(is_unusual, axis=1, prepend=False) & is_unusual
        return cls(matrix, ends, np.maximum.accumulate(begins * ends.astype(np.float64), axis=1))


async def compare(inquiry: Inquiry, measure: Measure | DirectMeasure) -> Values:
    context, steps, alerts = inquiry.context, inquiry.steps, inquiry.alerts
    if isinstance(measure, DirectMeasure):
        return Values.of_steps(await measure.read(inquiry), steps)
    now = context.reader.now // SECOND_NS
    ends = (steps.instants // SECOND_MS + _NEARLY_OVER) // MINUTE_S * MINUTE_S
    ends[ends > now + _NEARLY_OVER] = 0
    if await _can_skip_minute(inquiry, measure, newest := int(ends.max()) - MINUTE_S):
        ends = np.minimum(ends, newest)
    if not (judged := ends[ends > 0]).size:
        return Values.of_steps(Matrix.empty(steps.count), steps)
    size = measure.default_size if inquiry.size is None else inquiry.size
    samples = _Samples(set(judged.tolist()), alerts, shows_all=inquiry.size is None)
    scan = Scan(context, inquiry.rows, measure, size, alerts, inquiry.levels)
    watch = await scan.run(int(judged[0]), int(judged[-1]), inquiry.checkpoint, samples.take)
    matrix, began = await to_thread.run_sync(samples.build, watch, ends)
    slowdowns = [
        Slowdown(labels, at, usual, factor)
        for at, end in zip(steps.instants.tolist(), ends.tolist(), strict=True)
        for labels, usual, factor in samples.slowdowns.get(end, ())
    ]
    return Values(matrix, ends, began, slowdowns)


async def _can_skip_minute(inquiry: Inquiry, measure: Measure, start: int) -> bool:
    """Return whether a rule without alerts may judge a minute of calls only in its next evaluation."""
    is_quiet_rule = inquiry.rows.shares and inquiry.size is not None and not inquiry.alerts
    if not is_quiet_rule or measure.source is not CALLS or start <= 0:
        return False
    return await can_wait_for_rollup(inquiry.context, start)


class _Samples:
    """Collects the values of a watch at the ends of some minutes."""

    def __init__(self, ends: set[int], alerts: Sequence[Firing], *, shows_all: bool) -> None:
        self._ends, self._alerts, self._shows_all = ends, alerts, shows_all
        self._subjects: Integers | None = None
        self._samples: dict[int, tuple[Integers, Floats, Floats]] = {}
        self.slowdowns: dict[int, list[tuple[Labels, float, float]]] = {}

    def take(self, watch: Watch) -> None:
        if watch.until not in self._ends:
            return
        if self._subjects is None:
            self._subjects = watch.index.find_subjects(alert.labels for alert in self._alerts)
        episodes, has_data = watch.episodes, watch.has_data
        has_value = episodes.is_unusual & ~episodes.is_overdue
        if self._shows_all:
            has_value = has_data & episodes.description.any(axis=0)
        # One series with data shows that the rule has some. The others have, or had, an alert.
        witness = np.flatnonzero(has_data)[: int(not has_data[self._subjects].any())]
        self._subjects = np.union1d(self._subjects, np.append(witness, np.flatnonzero(has_value)))
        Budget().check_cells(len(self._subjects), len(self._ends))
        subjects = self._subjects[(has_value | has_data)[self._subjects]]
        values = np.where(has_value[subjects], watch.measure.value(episodes.description[:, subjects]), np.nan)
        self._samples[watch.until] = subjects, values, episodes.began[subjects]
        if isinstance(watch.measure, TypicalDuration) and not self._shows_all and (values >= MIN_SLOWDOWN).any():
            slow, keys = np.flatnonzero(values >= MIN_SLOWDOWN), list(watch.index.subjects)
            labels = [watch.index.label(keys[subject]) for subject in subjects[slow].tolist()]
            usual = watch.measure.usual_ms(episodes.description[:, subjects[slow]]).tolist()
            self.slowdowns[watch.until] = list(zip(labels, usual, values[slow].tolist(), strict=True))

    def build(self, watch: Watch, ends: Integers) -> tuple[Matrix, Floats]:
        """Return the series, and when the episode of each sample began."""
        all_subjects = np.zeros(0, np.int64) if self._subjects is None else self._subjects
        keys = list(watch.index.subjects)
        matrix = Matrix.blank([watch.index.label(keys[subject]) for subject in all_subjects.tolist()], len(ends))
        began = np.zeros(matrix.shape)
        for step, end in enumerate(ends.tolist()):
            if end:
                subjects, values, starts = self._samples[end]
                cells = np.searchsorted(all_subjects, subjects), step
                matrix.values[cells], matrix.present[cells], began[cells] = values, True, starts
        return matrix, began
