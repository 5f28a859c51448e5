"""The reads of `spanhouse_service_unusual`, which depend on the alerts of their rule."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import anyio
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_detection.compare.scan import Firing
from spanhouse_detection.compare.series_index import Level
from spanhouse_detection.gauge import Checkpoints, UnusualGauge
from spanhouse_detection.measure.rows import RowReader
from spanhouse_query.interface.metric_sources import refuse_range
from spanhouse_query.interface.series import METRIC_NAME, Matrix
from spanhouse_query.interface.tenant_data import InexactCalls, TenantQueries
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_MS, humanize_duration

from spanhouse_alerting.evaluation.read import Read
from spanhouse_alerting.evaluation.rule_set import PreparedRule
from spanhouse_alerting.records.alert import Alert, Labels, fingerprint


@dataclass(slots=True)
class UnusualReader:
    """Serves one round. checkpoints: by the id of the rule, from earlier rounds; None in a replay."""

    levels: Sequence[Level] = ()
    checkpoints: dict[str, Checkpoints] | None = None
    rows: RowReader = field(init=False)
    _details: defaultdict[tuple[str, str, int], dict[str, str]] = field(default_factory=lambda: defaultdict(dict))

    def __post_init__(self) -> None:
        self.rows = RowReader(shares=self.checkpoints is not None)

    async def read(
        self, queries: TenantQueries, now: int, rule: PreparedRule, alerts: Iterable[Alert], read: Read
    ) -> tuple[Matrix, InexactCalls | None]:
        """alerts: those of the rule, or of the one that it has replaced."""
        if read.query.function != "instant":
            raise refuse_range(read.selector)
        # A user's rule may also fire because a measure is usual, as with `unless`.
        is_proof = rule.is_builtin or rule.definition.expr.strip().rfind(UNUSUAL_GAUGE) == 0
        firing = [
            Firing(labels, alert.active_at // SECOND_MS, alert.rule != rule.id, is_proof)
            for alert in alerts
            if alert.state != "resolved"
            for labels in alert.series
        ]
        checkpoints = {} if self.checkpoints is None else self.checkpoints.setdefault(rule.id, {})
        with queries.context(now) as context, anyio.fail_after(queries.store.queries.limits.seconds):
            gauge = UnusualGauge(self.rows, checkpoints, self.levels)
            matrix = await gauge.read(context, read.selector, read.query.steps, firing)
        for labels, at, usual_ms, factor in gauge.slowdowns:
            present, usual = (humanize_duration(round(usual_ms * own * MILLISECOND_NS)) for own in (factor, 1))
            # The first selector of an expression gives its value.
            self._details[rule.id, _identify(labels), at].setdefault("durations", f"{present} instead of {usual}")
        for labels, at, name in gauge.notes:
            self._details[rule.id, _identify(labels), at][name] = "true"
        return matrix, context.reader.inexact_calls

    def add_details(self, rule: PreparedRule, labels: Labels, at: int) -> Labels:
        """Return the labels for a template, with what else the gauge has found, such as `durations`."""
        details = self._details and self._details.get((rule.id, _identify(labels), at))
        return {**labels, **details} if details else labels


def _identify(labels: Labels) -> str:
    return fingerprint({name: value for name, value in labels.items() if name != METRIC_NAME})
