"""The decision whether an alert has recovered or has lost its data, through any number of recording rules.

A recorded series also ends when a condition in its rule becomes false. It is missing only if that rule fails or lacks
its own inputs. To find out, the rule is evaluated again. That needs no state, and happens only for an active alert
whose series are absent.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

from spanhouse_query.interface.series import METRIC_NAME, Bools, Matcher, Selector, Steps
from spanhouse_runtime.regex import matches_whole
from spanhouse_storage import StoreUnavailable

from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS
from spanhouse_alerting.evaluation.results import Inputs, RuleResult
from spanhouse_alerting.evaluation.rule_set import PreparedRule, RuleSet
from spanhouse_alerting.records.alert import Labels


@dataclass(slots=True)
class MissingData:
    """Follows the inputs of alerts during one round."""

    rules: RuleSet
    options: EvaluationOptions
    evaluate: Callable[[Job], tuple[RuleResult, Inputs | None]]
    _results: dict[tuple[PreparedRule, Steps], tuple[Bools, Inputs | None] | None] = field(default_factory=dict)

    def is_missing(self, inputs: Inputs | None, labels: Labels, step: int) -> bool:
        """Return whether an alert has no data at a step. Raises StoreUnavailable."""
        return not self._has_data(inputs, labels, step, set())

    def _has_data(self, inputs: Inputs | None, labels: Labels, step: int, visited: set[object]) -> bool:
        if inputs is None or inputs.exist(labels, step):
            return True
        labels = {name: value for name, value in labels.items() if name not in inputs.ignored_labels}
        for selector, steps in inputs.selectors:
            for rule, series in self._recording_rules(selector, labels):
                if (rule, selector) in visited:  # rules can read their own series
                    continue
                visited.add((rule, selector))
                job = self._job(rule, steps)
                position = (steps.start + step * steps.step - job.steps.start) // job.instants.step
                if result := self._evaluate_once(job):
                    is_failed, own_inputs = result
                    if not is_failed[position] and self._has_data(own_inputs, series, position, visited):
                        return True
        return False

    def _recording_rules(self, selector: Selector, labels: Labels) -> Iterator[tuple[PreparedRule, Labels]]:
        """Yield the rules that could record a selected series with some labels, each with the labels that it needs."""
        for matchers in selector.alternatives:
            series = {**labels, **{matcher.name: matcher.value for matcher in matchers if matcher.operator == "="}}
            series.pop(METRIC_NAME, None)
            for rule in self.rules.writers_of(selector.metric_name):
                fixed = {**rule.labels, METRIC_NAME: rule.definition.record}
                if all(series.get(name, value) == value for name, value in fixed.items()) and _allow(matchers, fixed):
                    yield rule, series

    def _job(self, rule: PreparedRule, steps: Steps) -> Job:
        """Return the evaluations of a rule whose results are the latest at some times of the data."""
        group = self.rules.groups[rule.group].definition
        offset = self.options.offset_of(group)
        first, last = ((at + offset) // group.interval * group.interval for at in (steps.start, steps.last))
        return Job(rule, Steps(first, last, group.interval), offset)

    def _evaluate_once(self, job: Job) -> tuple[Bools, Inputs | None] | None:
        """Return at which instants a rule fails and its inputs, or None if its query fails."""
        if (key := (job.rule, job.instants)) not in self._results:
            try:
                result, inputs = self.evaluate(job)
                self._results[key] = result.is_failed, inputs
            except StoreUnavailable:
                raise
            except QUERY_ERRORS:  # the status of that rule reports it
                self._results[key] = None
        return self._results[key]


def _allow(matchers: Sequence[Matcher], labels: Labels) -> bool:
    """Return whether a series that has some labels, and any others, can satisfy all matchers."""
    for matcher in matchers:
        if (value := labels.get(matcher.name)) is not None:
            is_equal = matches_whole(matcher.value, value) if "~" in matcher.operator else matcher.value == value
            if is_equal == matcher.operator.startswith("!"):
                return False
    return True
