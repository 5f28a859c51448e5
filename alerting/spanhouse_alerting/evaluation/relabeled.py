"""Alerts whose series have got more labels, which tell their resource from one that has just appeared.

Labels apply to the past too, so such a series was already true at the previous evaluation. Its alert keeps its labels
until it resolves, and has those of the series as its `coverage`. It then continues while a series in there is true.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import cache

from spanhouse_query.interface.series import Steps

from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.results import Inputs, RuleResult
from spanhouse_alerting.records.alert import Alert, Labels, fingerprint


def create_previous_check(
    job: Job, evaluate: Callable[[Job], tuple[RuleResult, Inputs | None]]
) -> Callable[[Labels], bool]:
    """Return a function that tells whether a rule has some labels in its result for the instant before a job."""

    @cache
    def read_keys() -> set[str]:
        previous = job.instants.start - job.instants.step
        result, _ = evaluate(Job(job.rule, Steps(previous, previous, job.instants.step), job.offset))
        return {fingerprint(output.labels) for output in result.outputs}

    return lambda labels: fingerprint(labels) in read_keys()


def pair_relabeled(
    alerts: Mapping[str, Alert], series: Mapping[str, Labels], was_true: Callable[[Labels], bool]
) -> dict[str, str]:
    """Return the key of a series for each alert that continues. alerts, series: those that lack each other."""
    # The keys of alerts, by the names and the values of their last labels.
    waiting: defaultdict[tuple[str, ...], dict[tuple[str | None, ...], str]] = defaultdict(dict)
    for key, alert in alerts.items():
        labels = alert.series[-1]
        names = tuple(sorted(labels))
        waiting[names][tuple(map(labels.get, names))] = key

    pairs: dict[str, str] = {}
    for series_key, labels in series.items():
        for names, keys in waiting.items():
            values = tuple(map(labels.get, names))
            if values in keys and was_true(labels):
                pairs[keys.pop(values)] = series_key
                break
    return pairs
