"""The gauge `spanhouse_service_unusual`, which has a value while requests or calls are worse than in their past."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from spanhouse_runtime.units import MINUTE_S, SECOND_MS, SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.selectors import select_labels
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import METRIC_NAME, Labels, Matrix, Selector, Steps, WindowQuery
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.unusual import rows
from spanhouse_query.metrics.unusual.calm_minute import can_wait_for_rollup
from spanhouse_query.metrics.unusual.confirmation.checks import Note, Values, confirm, list_checks
from spanhouse_query.metrics.unusual.delays import MAX_DELAY, Delay, read_delays
from spanhouse_query.metrics.unusual.direct import DirectMeasure, Inquiry
from spanhouse_query.metrics.unusual.errors import ClientErrors, Errors
from spanhouse_query.metrics.unusual.failures import read_failures
from spanhouse_query.metrics.unusual.imports import IMPORT_SECONDS, list_imported_minutes
from spanhouse_query.metrics.unusual.latency import Latency, MessageWait, Percentile, TypicalDuration
from spanhouse_query.metrics.unusual.measure import Measure
from spanhouse_query.metrics.unusual.rare import RARE_MEASURES
from spanhouse_query.metrics.unusual.scan import Checkpoint, Firing, Scan
from spanhouse_query.metrics.unusual.series_index import Level
from spanhouse_query.metrics.unusual.silence import read_silence
from spanhouse_query.metrics.unusual.volume import Consumption, Traffic
from spanhouse_query.metrics.unusual.watch import Watch

UNUSUAL_GAUGE = "spanhouse_service_unusual"
HAS_NO_SAMPLES = f"{UNUSUAL_GAUGE} has no stored samples; write a subquery such as [1h:1m]"
MEASURES: Mapping[str, Measure] = {
    "errors": Errors(rows.REQUESTS, by_service=True, borrowed=200),
    "request_errors": Errors(rows.REQUESTS, borrowed=20),
    "call_errors": Errors(rows.CALLS, borrowed=20),
    "client_errors": ClientErrors(rows.SERVICES),
    "latency": Latency(rows.REQUESTS, by_service=True, borrowed=1),
    "request_latency": Latency(rows.REQUESTS),
    "p95": Percentile(rows.SERVICES),
    "message_wait": MessageWait(rows.MESSAGES),
    "traffic": Traffic(rows.SERVICES),
    "consumption": Consumption(rows.MESSAGES),
}
_DIRECT_MEASURES: Mapping[str, DirectMeasure] = {
    "failures": DirectMeasure(read_failures),
    "silence": DirectMeasure(read_silence, Traffic.family),
    **RARE_MEASURES,
}
_PARAMETERS = ("measure", "above", "below", "confirmed")
_MIN_SLOWDOWN = 1.1
_COLLAPSE_SECONDS = 10 * MINUTE_S
"""A collapse of traffic is found within this time after the last requests."""
_NEARLY_OVER = 15
"""A minute is judged this many seconds before its end, because rules read the data a little in the past."""


class Question(NamedTuple):
    """size: None asks for the values of all series. is_confirmed: whether values need the checks of `confirmation`."""

    measure: str
    size: float | None
    is_confirmed: bool = False

    @classmethod
    def parse(cls, selector: Selector) -> Question:
        """Read the parameters of a selector. Raises BadExpression."""
        matchers = [matcher for matcher in selector.alternatives[0] if matcher.name in _PARAMETERS]
        values = {matcher.name: matcher.value for matcher in matchers if matcher.operator == "="}
        if len(values) < len(matchers) or selector.alternatives[1:]:
            raise BadExpression(f"{UNUSUAL_GAUGE} takes measure, confirmed, and above or below, each once with =")
        name = values.pop("measure", "")
        if name not in (names := (*_DIRECT_MEASURES, *MEASURES)):
            raise BadExpression(f"{UNUSUAL_GAUGE} needs one of these as measure: {', '.join(names)}")
        if (confirmed := values.pop("confirmed", "false")) not in ("true", "false"):
            raise BadExpression(f"{UNUSUAL_GAUGE}: confirmed must be true or false, not {confirmed!r}")
        operator = MEASURES[name].operator if name in MEASURES else "above"
        if values.keys() - {operator}:
            raise BadExpression(f"{UNUSUAL_GAUGE}: the measure {name} takes only {operator}")
        try:
            size = float(values[operator]) if values else None
        except ValueError:
            size = math.nan
        if size is not None and not 0 <= size < math.inf:
            raise BadExpression(f"{UNUSUAL_GAUGE}: {operator} must be a number of at least 0, not {values[operator]!r}")
        if size is None and confirmed == "true":
            raise BadExpression(f"{UNUSUAL_GAUGE}: confirmed needs a threshold in {operator}")
        return cls(name, size, confirmed == "true")

    @property
    def family(self) -> str | None:
        """The measures to which an accepted level applies, or None if this one has no usual level."""
        return MEASURES[self.measure].family if self.measure in MEASURES else _DIRECT_MEASURES[self.measure].family


class Slowdown(NamedTuple):
    """A sample of a measure of latency that is above its usual level. at: the instant of its step."""

    labels: Labels
    at: int
    usual_ms: float
    factor: float


type Checkpoints = dict[Question, Checkpoint]


@dataclass(slots=True)
class UnusualGauge:
    """Evaluates the gauge. checkpoints: those of earlier evaluations, which are updated. levels: accepted by users.

    slowdowns, notes: those that `read` has found.
    """

    reader: rows.RowReader = field(default_factory=rows.RowReader)
    checkpoints: Checkpoints = field(default_factory=dict)
    levels: Sequence[Level] = ()
    slowdowns: list[Slowdown] = field(default_factory=list)
    notes: list[Note] = field(default_factory=list)

    async def read(
        self, context: RequestContext, selector: Selector, query: WindowQuery, alerts: Sequence[Firing] = ()
    ) -> Matrix:
        """Return the unusual series. NaN shows that others have data, for `hide_usual`. Raises BadExpression."""
        if query.function != "instant":
            raise BadExpression(HAS_NO_SAMPLES)
        question = Question.parse(selector)
        checkpoint = self.checkpoints.setdefault(question, Checkpoint())
        inquiry = Inquiry(context, self.reader, query.steps, question.size, alerts, self.levels, checkpoint.memory)
        if measure := MEASURES.get(question.measure):
            values = await self._compare(inquiry, measure, checkpoint)
        else:
            values = Values.of_steps(await _DIRECT_MEASURES[question.measure].read(inquiry), query.steps)
        matrix = values.matrix
        if question.is_confirmed:
            matrix, notes = await confirm(inquiry, list_checks(question.measure, measure, question.size or 0), values)
            self.notes += notes
        labels = [{METRIC_NAME: UNUSUAL_GAUGE, **own} for own in matrix.labels]
        filters = tuple(matcher for matcher in selector.alternatives[0] if matcher.name not in _PARAMETERS)
        is_selected = await select_labels(context.reader, labels, (filters,))
        return Matrix(labels, matrix.values, matrix.present).take(np.flatnonzero(is_selected)).drop_empty()

    async def _compare(self, inquiry: Inquiry, measure: Measure, checkpoint: Checkpoint) -> Values:
        context, steps, alerts = inquiry.context, inquiry.steps, inquiry.alerts
        now = context.reader.now // SECOND_NS
        ends = (steps.instants // SECOND_MS + _NEARLY_OVER) // MINUTE_S * MINUTE_S
        ends[ends > now + _NEARLY_OVER] = 0
        if await self._can_skip_minute(inquiry, measure, newest := int(ends.max()) - MINUTE_S):
            ends = np.minimum(ends, newest)
        if not (judged := ends[ends > 0]).size:
            return Values.of_steps(Matrix.empty(steps.count), steps)
        size = measure.default_size if inquiry.size is None else inquiry.size
        samples = _Samples(set(judged.tolist()), alerts, shows_all=inquiry.size is None)
        scan = Scan(context, self.reader, measure, size, alerts, self.levels)
        watch = await scan.run(int(judged[0]), int(judged[-1]), checkpoint, samples.take)
        matrix, began = await to_thread.run_sync(samples.build, watch, ends)
        for at, end in zip(steps.instants.tolist(), ends.tolist(), strict=True):
            self.slowdowns += [
                Slowdown(labels, at, usual, factor) for labels, usual, factor in samples.slowdowns.get(end, ())
            ]
        if not isinstance(measure, Traffic):
            return Values(matrix, ends, began)
        if self.reader.shares and (checkpoint.has_import or now < checkpoint.started_at + IMPORT_SECONDS):
            matrix = await _wait_for_import(inquiry, matrix, began * (began < checkpoint.started_at - MINUTE_S))
        return Values(await _wait_for_late_spans(context, matrix, began, steps), ends, began)

    async def _can_skip_minute(self, inquiry: Inquiry, measure: Measure, start: int) -> bool:
        """Return whether a rule without alerts may judge a minute of calls only in its next evaluation."""
        is_quiet_rule = self.reader.shares and inquiry.size is not None and not inquiry.alerts
        if not is_quiet_rule or measure.source is not rows.CALLS or start <= 0:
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
        if isinstance(watch.measure, TypicalDuration) and not self._shows_all and (values >= _MIN_SLOWDOWN).any():
            slow, keys = np.flatnonzero(values >= _MIN_SLOWDOWN), list(watch.index.subjects)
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


async def _wait_for_import(inquiry: Inquiry, matrix: Matrix, began: Floats) -> Matrix:
    """Hide a collapse of traffic without an alert if the minutes before it are being imported, as the next may be.

    began: 0 unless the collapse was found in the past.
    """
    if not began.any():
        return matrix
    minutes = await list_imported_minutes(inquiry.context.reader, int(began[began > 0].min()) - _COLLAPSE_SECONDS)
    is_imported = np.searchsorted(minutes, began) > np.searchsorted(minutes, began - _COLLAPSE_SECONDS)
    services = {alert.labels.get("service") for alert in inquiry.alerts}
    has_alert = np.array([labels["service"] in services for labels in matrix.labels], np.bool_)
    return matrix.mask(~is_imported | has_alert[:, np.newaxis] | np.isnan(matrix.values))


async def _wait_for_late_spans(context: RequestContext, matrix: Matrix, began: Floats, steps: Steps) -> Matrix:
    """Hide a collapse of traffic until the spans of its minutes would usually have arrived."""
    is_recent = began > context.reader.now / SECOND_NS - MAX_DELAY
    if not is_recent.any():
        return matrix
    rows = np.flatnonzero(is_recent.any(axis=1)).tolist()
    delays = await read_delays(context.reader, [matrix.labels[row]["service"] for row in rows])
    delay = np.array([[delays.get(labels["service"], Delay()).longest] for labels in matrix.labels])
    return matrix.mask(~is_recent | (steps.instants / SECOND_MS - delay >= began - MINUTE_S))


def hide_usual(matrix: Matrix) -> Matrix:
    return matrix.mask(~np.isnan(matrix.values)).drop_empty()
