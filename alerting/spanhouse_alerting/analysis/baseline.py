"""Baselines, which report when a series differs from what is usual at this time of the week."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import ClassVar
from zoneinfo import ZoneInfo

import numpy as np
from anyio import to_thread
from pydantic import field_validator
from spanhouse_query.interface.series import Integers, Matrix, Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.durations import parse_duration_ms
from spanhouse_runtime.units import DAY_MS, HOUR_MS

from spanhouse_alerting.analysis.base import STEP, Result, Sample, latest_step
from spanhouse_alerting.analysis.expected_range import (
    CONSECUTIVE_STEPS,
    HISTORY_STEPS,
    STEPS_PER_DAY,
    fit_range,
    lasting_deviation,
)
from spanhouse_alerting.analysis.insight import Finding
from spanhouse_alerting.analysis.series_analysis import SeriesAnalysis, split_series
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import fingerprint
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

LEARNING_STEPS = HISTORY_STEPS + STEPS_PER_DAY
_HISTORY = LEARNING_STEPS * STEP
MODEL_STEPS = 6 * HOUR_MS // STEP


@dataclass(frozen=True, slots=True, kw_only=True)
class BaselineModel(Record):
    """The expected ranges of a baseline for some hours. It is stored, because reading four weeks is expensive.

    digest: of the configuration. start: time of the first step. expected, margins: for each step, by fingerprint of the
    series. Series that are learning have none.
    """

    kind: ClassVar[str] = "baseline_model"

    analysis: str
    digest: str
    start: int
    expected: Mapping[str, tuple[float | None, ...]]
    margins: Mapping[str, tuple[float | None, ...]]

    @property
    def key(self) -> str:
        return self.analysis

    @property
    def expires_at(self) -> int:
        return self.start + MODEL_STEPS * STEP


class Baseline(SeriesAnalysis):
    """A comparison of each series of `expr` with the same time of the week in the last four weeks.

    The series are `NAME:expected`, `NAME:low`, `NAME:high` and `NAME:anomaly`, which is beyond 1 or -1 if the last
    three steps were above or below the range. A series is learning, and has none of them, until it is four weeks old.
    A missing value is not an anomaly.

    false_alarms: the target for each series, written as `1 in 30d`; milliseconds between them. Real series can have
    more. location: time zone in which the weeks repeat, so that daylight saving time is not an anomaly; UTC by default.
    """

    type: ClassVar[str] = "baseline"

    false_alarms: int = 30 * DAY_MS
    location: ZoneInfo | None = None

    @field_validator("false_alarms", mode="before")
    @classmethod
    def _parse_rate(cls, value: object) -> int:
        match = re.fullmatch(r"([1-9][0-9]*)\s+(?:in|per)\s+(.+)", str(value))
        if match is None:
            raise ValueError(f"{value!r} is not a rate such as 1 in 30d")
        interval = parse_duration_ms(match[2]) // int(match[1])
        if not DAY_MS <= interval <= 365 * DAY_MS:
            raise ValueError("four weeks of history support rates from 1 in 1d to 1 in 1y")
        return interval

    def rule_group(self) -> RuleGroup:
        summary = f"{self.name} is {{{{ if gt $value 0.0 }}}}higher{{{{ else }}}}lower{{{{ end }}}} than usual"
        expr = f"{self.name}:anomaly > 1 or {self.name}:anomaly < -1"
        return self._warning("Anomaly", expr, summary)

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result:
        if queries.config.retention.minutes * 1000 < _HISTORY:
            raise ValueError("a baseline needs retention_minutes of at least 29d, or it would never finish learning")
        step = latest_step(now)
        steps = Steps(step - (CONSECUTIVE_STEPS - 1) * STEP, step, STEP)
        stored = model = state[BaselineModel].get(self.id)
        if model is None or model.digest != self.digest or not model.start <= steps.start < step < model.expires_at:
            history = Steps(steps.start - _HISTORY, steps.start - STEP, STEP)
            matrix = await evaluate_expression(queries, self.expr, history, now)
            model = await to_thread.run_sync(self._fit, matrix, history)
        recent = await evaluate_expression(queries, self.expr, steps, now)
        return Result(*self._compare(recent, steps, model), records=[] if model is stored else [model])

    def _fit(self, matrix: Matrix, history: Steps) -> BaselineModel:
        """Fit the ranges to four weeks. The day before them shows which series are old enough."""
        matrix = matrix.take(np.flatnonzero(matrix.present[:, :STEPS_PER_DAY].any(axis=1)))
        start = history.last + STEP
        # The position of each step in local time. Values of a repeated hour overwrite each other.
        positions = (history.instants + self._offsets(history) - start - self._offset(start)) // STEP + HISTORY_STEPS
        is_used = (positions >= 0) & (positions < HISTORY_STEPS)
        expected, margins = {}, {}
        for labels, values in split_series(matrix):
            local = np.full(HISTORY_STEPS, np.nan)
            local[positions[is_used]] = values[is_used]
            expected[fingerprint(labels)], margins[fingerprint(labels)] = (
                tuple(float(f"{value:.6g}") if math.isfinite(value) else None for value in week[:MODEL_STEPS])
                for week in fit_range(local, self.false_alarms / DAY_MS)
            )
        return BaselineModel(analysis=self.id, digest=self.digest, start=start, expected=expected, margins=margins)

    def _offset(self, instant: int) -> int:
        offset = datetime.fromtimestamp(instant // 1000, self.location or UTC).utcoffset() or timedelta()
        return offset // timedelta(milliseconds=1)

    def _offsets(self, steps: Steps) -> Integers:
        return np.array([self._offset(instant) for instant in steps.instants.tolist()], np.int64)

    def _compare(self, recent: Matrix, steps: Steps, model: BaselineModel) -> tuple[list[Finding], list[Sample]]:
        first = (steps.start - model.start) // STEP
        findings: list[Finding] = []
        samples: list[Sample] = []
        learning = 0
        for labels, values in split_series(recent):
            key = fingerprint(labels)
            if key not in model.expected:
                learning += 1
                continue
            expected, margin = (
                np.array(ranges[key][first : first + CONSECUTIVE_STEPS], np.float64)
                for ranges in (model.expected, model.margins)
            )
            (anomaly,) = lasting_deviation((values - expected) / margin)
            series = {"expected": expected[-1], "low": (expected - margin)[-1], "high": (expected + margin)[-1]}
            numbers = {name: float(value) for name, value in series.items() if math.isfinite(value)}
            samples += self._samples(
                labels, steps.last, numbers if math.isnan(anomaly) else numbers | {"anomaly": anomaly}
            )
            if abs(anomaly) > 1:
                summary = f"{self.name} is {'higher' if anomaly > 0 else 'lower'} than usual"
                findings.append(
                    Finding(type=self.type, category="anomaly", summary=summary, labels=labels, values=numbers)
                )
        return [self._overview(len(recent.labels), learning), *findings], samples

    def _overview(self, series: int, learning: int) -> Finding:
        summary = f"{self.name} compares {series} series with the last four weeks"
        if learning:
            summary = f"{self.name} is learning: {learning} of {series} series are under four weeks old"
        return self._status(series, learning, summary, {"compared": series - learning})
