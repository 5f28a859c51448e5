"""The evaluation of one rule at some instants, from series that were read for many rules."""

import math
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

import numpy as np
from promql_parser import VectorSelector
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_detection.gauge import hide_usual
from spanhouse_query.interface.promql import LOOKBACK, BadExpression, SelectorReader, selector_of
from spanhouse_query.interface.series import Grouping, Matrix, Steps, WindowQuery, aggregate

from spanhouse_alerting.evaluation.expression import Expression, Reading
from spanhouse_alerting.evaluation.read import Read
from spanhouse_alerting.evaluation.results import Expand, Inputs, RuleResult
from spanhouse_alerting.evaluation.rule_set import ALERTS, PreparedRule
from spanhouse_alerting.evaluation.status import Health, RuleStatus
from spanhouse_alerting.evaluation.waiting import Wait

type MatchGroups = Callable[[Sequence[str], str], Sequence[Sequence[str] | None]]


_GROWTH = 8  # five evaluations then cover a week without a change


class _Selectors(SelectorReader):
    """Gives an evaluator the series that a function returns, instead of those of a source."""

    def __init__(self, fetch: Callable[[Read], Matrix], match_groups: MatchGroups) -> None:
        self._fetch = fetch
        self._match = match_groups
        self.lookback = LOOKBACK
        self.results: list[tuple[Read, Matrix]] = []

    def match_groups(self, texts: Sequence[str], expression: str) -> Mapping[str, Sequence[str] | None]:
        return dict(zip(texts, self._match(texts, expression), strict=True)) if texts else {}

    def evaluate(self, node: VectorSelector, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        read = Read(selector_of(node), query, grouping)
        self.results.append((read, matrix := self._fetch(read)))
        if read.selector.metric_name != UNUSUAL_GAUGE:
            return matrix
        return aggregate(hide_usual(matrix), grouping) if grouping else hide_usual(matrix)


@dataclass(slots=True, eq=False)
class Job:
    """A rule that is due.

    offset: how much earlier than the instants the data is read. refreshes: whether steady alerts get a new value and
    annotations. waits_since: the first instant that still waits if the job fails. status, has_timed_out: the outcome,
    without the failures of earlier jobs. later: the instants that `keep_first` has left.
    """

    rule: PreparedRule
    instants: Steps
    offset: int
    refreshes: bool = False
    waits_since: int | None = None
    status: RuleStatus = field(init=False)
    has_timed_out: bool = False
    later: Steps | None = None

    @property
    def steps(self) -> Steps:
        """The times of the data. Single instants of groups with different intervals are equal, so they share reads."""
        steps = self.instants.offset(self.offset)
        return steps if steps.count > 1 else Steps.at(steps.start)

    @property
    def can_continue(self) -> bool:
        """Whether the evaluated job can go on with later instants in the same round."""
        return self.status.waits_since is None and not self.has_timed_out

    def keep_first(self, count: int) -> None:
        """Leave all but the first instants for `resume`."""
        remaining = replace(self.instants, end=(self.later or self.instants).end)
        first, self.later = remaining.split(min(count, remaining.count))
        self.instants = first or self.instants

    def resume(self) -> None:
        """Go on with the instants that `keep_first` has left.

        The results after the next change are computed in vain, so this takes only some times as many as were kept.
        """
        count = _GROWTH * self.instants.count
        self.instants = self.later or self.instants
        self.keep_first(count)
        self.waits_since = self.waits_since and self.instants.start

    def plan(self) -> list[Read]:
        """Return what the rule will read, by evaluating it without data. Errors are left to `evaluate`.

        That costs half as much as the evaluation, so the plan of a single instant is reused for later ones.
        """
        steps = self.steps
        if steps.count == 1 and self.rule.plan:
            planned_at, reads = self.rule.plan
            return [read.later(steps.start - planned_at) for read in reads]
        selectors = _Selectors(lambda read: Matrix.empty(read.query.steps.count), lambda texts, _: [None] * len(texts))
        with suppress(Exception):
            self._expression.evaluate(selectors, steps)
            if steps.count == 1 and not self._expression.has_fixed_times:
                self.rule.plan = steps.start, [read for read, _ in selectors.results]
        return [read for read, _ in selectors.results]

    def evaluate(
        self, fetch: Callable[[Read], Matrix], match_groups: MatchGroups, expand: Expand
    ) -> tuple[RuleResult, Inputs | None]:
        """Evaluate the rule and set `status`. Return also its inputs, if their absence means that data is missing."""
        expression, selectors = self._expression, _Selectors(fetch, match_groups)
        matrix, reading = expression.evaluate(selectors, self.steps)
        if matrix.histograms is not None and matrix.histograms.present.any():
            raise BadExpression("the result has native histograms; apply a function such as histogram_quantile")
        result = RuleResult.of(self.rule, matrix, expand)
        values = matrix.values[:, -1][matrix.present[:, -1]].tolist() if matrix.labels else []
        has_data = values or not selectors.results or any(read.labels for _, read in selectors.results)
        self.finish("error" if result.error else "ok" if has_data else "no data", result.error, reading, values)
        return result, self._inputs(selectors.results)

    def _inputs(self, results: Sequence[tuple[Read, Matrix]]) -> Inputs | None:
        # Without a comparison, an alert can only recover by disappearing. `absent` and `vector` handle that too.
        expression = self._expression
        ends_with_series = self.rule.definition.alert and not expression.has_comparison
        # Other alerts are no data: that they end is no loss, and that they fire is no evidence.
        results = [(read, matrix) for read, matrix in results if read.selector.metric_name != ALERTS]
        reads_only_alerts = ALERTS in (expression.names or ()) and not results
        if ends_with_series or not expression.needs_data or reads_only_alerts:
            return None
        if expression.requires_presence:  # the other operands may still see the past
            results = results[-1:]
        count = self.instants.count
        # Those of subqueries and of `@` have other steps, so a sample at any of them counts.
        matrices = [matrix if matrix.shape[1] == count else _at_any_step(matrix, count) for _, matrix in results]
        selectors = [
            (read.selector, read.query.steps if read.query.steps.count == count else self.steps) for read, _ in results
        ]
        # A label that only has a default, as in the rules for hosts, still names the series.
        own_labels = (
            name for name, text in self.rule.labels.items() if not text.startswith(f"{{{{ or $labels.{name} ")
        )
        return Inputs(matrices, frozenset(("alertname", *own_labels, *expression.written_labels)), selectors)

    def postpone(self, wait: Wait | None, result: RuleResult) -> RuleResult | None:
        """Remove the instants without exact data from the evaluated job. Return the rest of its result, if any."""
        count = int((self.steps.instants <= wait.after).sum()) if wait else self.instants.count
        exact, waiting = self.instants.split(count)
        if not wait or not waiting:
            return result
        if wait.error:
            failures = int(wait.is_failure or self.status.failures)
            self.finish("error", wait.error)
            self.status = replace(self.status, failures=failures)
        self.status = replace(self.status, waits_since=waiting.start)
        self.waits_since = self.waits_since or waiting.start
        self.instants = exact or self.instants
        return result.first_steps(count) if exact else None

    def finish(
        self, health: Health, error: str = "", reading: Reading | None = None, values: Sequence[float] = ()
    ) -> None:
        """Set the status. values: of the result at the last instant."""
        nearness = reading.nearness if reading else float(bool(values))
        self.status = RuleStatus(
            id=self.rule.id,
            name=self.rule.definition.name,
            health=health,
            error=error,
            failures=int(health == "error"),
            value=reading.value if reading else max(filter(math.isfinite, values), default=None),
            nearness=nearness if self.rule.definition.alert and (health == "ok" or reading) else None,
        )

    @property
    def _expression(self) -> Expression:
        if isinstance(self.rule.expression, str):
            raise BadExpression(self.rule.expression)
        return self.rule.expression


def _at_any_step(matrix: Matrix, count: int) -> Matrix:
    has_sample = np.asarray(matrix.has_sample.any(axis=1, keepdims=True))
    return Matrix(matrix.labels, matrix.values[:, :1], has_sample).repeat(count)
