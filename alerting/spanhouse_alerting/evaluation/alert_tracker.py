"""The alerts of a tenant while rules are evaluated: which rule they belong to, and their new versions."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from spanhouse_alerting.evaluation import transitions
from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel, reports_silence
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.relabeled import pair_relabeled
from spanhouse_alerting.evaluation.results import FALSE, UNKNOWN, Expand, Output, RuleResult
from spanhouse_alerting.evaluation.rule_set import PreparedRule, RuleSet
from spanhouse_alerting.records.alert import Alert, Coverage, Labels, fingerprint, severity_of
from spanhouse_alerting.records.record import PastVersion
from spanhouse_alerting.tenant_scope import alerts_page_url


@dataclass(frozen=True, slots=True)
class Observation:
    """The result of a job. is_missing: whether the alert with some labels has no data at a step.

    was_true: whether the rule returns some labels if it is now evaluated for the instant before the job.
    """

    job: Job
    result: RuleResult
    is_missing: Callable[[Labels, int], bool]
    was_true: Callable[[Labels], bool]
    expand: Expand


class AlertTracker:
    """Applies the results of rules to alerts. versions: all new ones; those of each alert are in order.

    past_versions: those of instants that were missed, for the history.

    An alert is identified by its labels, and belongs to one rule while it is active. Other rules and programs that
    produce the same labels do not change it. If its rule no longer exists, the first rule that produces it takes over.
    """

    def __init__(
        self,
        alerts: Mapping[str, Alert],
        rules: RuleSet,
        options: EvaluationOptions,
        levels: Sequence[AcceptedLevel] = (),
    ) -> None:
        self.versions: list[Alert] = []
        self.past_versions: list[PastVersion] = []
        self._alerts = dict(alerts)
        self._rules = rules
        self._options = options
        self._levels = levels
        self._keys_by_rule: defaultdict[str, list[str]] = defaultdict(list)
        self._successors: dict[str, PreparedRule | None] = {}
        self._orphans: defaultdict[PreparedRule | None, list[str]] = defaultdict(list)
        for key, alert in self._alerts.items():
            if alert.group and _is_active(alert):
                self._keys_by_rule[alert.rule].append(key)
                if alert.rule not in rules.ids:
                    self._successors[key] = successor = rules.find_successor(alert)
                    self._orphans[successor].append(key)
        self._initial = dict(self._alerts)
        self._observations: dict[PreparedRule | None, Observation | None] = dict.fromkeys(self._successors.values())

    def has_alerts(self, rule: PreparedRule) -> bool:
        return rule.id in self._keys_by_rule or rule in self._observations

    def list_alerts(self, rule: PreparedRule) -> list[Alert]:
        """Return the alerts that a rule had before the round, and those that it may take over."""
        return [self._initial[key] for key in self._list_keys(rule) if key in self._initial]

    def get(self, key: str) -> Alert | None:
        return self._alerts.get(key)

    def add(self, key: str, alert: Alert) -> None:
        self._alerts[key] = alert
        self.versions.append(alert)

    def change_versions(self, change: Callable[[Alert], Alert]) -> None:
        """Apply a function to the new versions. It must not change their keys."""
        changed = {id(alert): change(alert) for alert in self.versions}
        self._alerts = {key: changed.get(id(alert), alert) for key, alert in self._alerts.items()}
        self.past_versions = [replace(past, record=changed[id(past.record)]) for past in self.past_versions]
        self.versions = [changed[id(alert)] for alert in self.versions]

    def episodes(self) -> Collection[Alert]:
        """Return the last version of each period in which an alert of a rule was active."""
        versions = (*self._initial.values(), *self.versions)
        return {(alert.key, alert.active_at): alert for alert in versions if alert.group}.values()

    def count_steps_to_change(self, job: Job, result: RuleResult) -> int:
        """Return the number of steps up to and including the first at which an alert of the rule may change."""
        states = {key: self._alerts[key].state for key in self._list_keys(job.rule)}
        active = {key for key, state in states.items() if state != "resolved"}
        outputs = {fingerprint(output.labels): output for output in result.outputs}
        if "pending" in states.values() or active - outputs.keys():
            return 1
        may_change = np.zeros(job.instants.count, np.bool_)
        for key, output in outputs.items():
            may_change |= (output.rows != FALSE) != (key in active)
        return int(may_change.argmax()) + 1 if may_change.any() else job.instants.count

    def observe(self, observation: Observation) -> None:
        rule = observation.job.rule
        outputs = {fingerprint(output.labels): output for output in observation.result.outputs}
        done = self._advance_relabeled(outputs, observation)
        for key, output in outputs.items():
            if key not in done and self._may_change(key, rule):
                self._advance(key, output, observation)
        own_keys = (key for key in self._keys_by_rule.get(rule.id, ()) if self._alerts[key].rule == rule.id)
        self._advance_absent((key for key in own_keys if key not in outputs and key not in done), observation)
        if observation.job.later:  # at which the new alerts may be absent
            new_keys = (key for key in outputs if (alert := self.get(key)) and alert.rule == rule.id)
            self._keys_by_rule[rule.id] = list(dict.fromkeys((*self._keys_by_rule[rule.id], *new_keys)))
        if rule in self._observations:
            # `settle_orphans` runs after the round, when no more series can be read.
            steps = range(observation.job.instants.count)
            orphans = ((key, self._alerts[key]) for key in self._orphans[rule] if key not in outputs)
            gaps = {
                (key, step) for key, alert in orphans for step in steps if observation.is_missing(alert.labels, step)
            }
            self._observations[rule] = replace(
                observation, is_missing=lambda labels, step: (fingerprint(labels), step) in gaps
            )

    def settle_orphans(self, now: int) -> None:
        """Decide on the alerts of former rules that no rule has taken over, once their successor was evaluated."""
        for key, successor in self._successors.items():
            alert, observation = self._alerts[key], self._observations[successor]
            if alert.rule in self._rules.ids or (successor and not observation):
                continue
            if successor and observation and successor.continues(alert):
                self._advance_absent([key], observation)
            elif alert.state == "resolved":
                self.add(key, replace(alert, is_flapping=False))
            else:
                # At the last instant, so that another rule can begin the next episode at the following one.
                at = observation.job.instants.last if observation else now
                self.add(key, transitions.resolve(alert, max(at, transitions.changed_at(alert)), "rule deleted"))

    def _list_keys(self, rule: PreparedRule) -> list[str]:
        return [*self._keys_by_rule.get(rule.id, ()), *self._orphans.get(rule, ())]

    def _may_change(self, key: str, rule: PreparedRule) -> bool:
        alert = self._alerts.get(key)
        if alert is None or alert.state == "resolved" or alert.rule == rule.id:
            return True
        return bool(alert.group) and alert.rule not in self._rules.ids

    def _advance_relabeled(self, outputs: Mapping[str, Output], observation: Observation) -> set[str]:
        """Continue the alerts that stand for series with other labels. Return their keys and those of the series."""
        rule = observation.job.rule
        alerts = {key: self._alerts[key] for key in self._list_keys(rule) if self._may_change(key, rule)}
        new_series = {key: output.labels for key, output in outputs.items() if key not in alerts}
        done: set[str] = set()

        def advance(key: str, coverage: Coverage, series_keys: Sequence[str]) -> None:
            rows = np.stack([outputs[series_key].rows for series_key in series_keys]).max(axis=0)
            self._advance(key, Output(alerts[key].labels, rows), observation)
            if self._alerts[key].coverage != coverage:
                self.add(key, replace(self._alerts[key], coverage=coverage))
            done.update((key, *series_keys))

        for key, alert in alerts.items():
            covered = [series_key for series_key in map(fingerprint, alert.series[1:]) if series_key in new_series]
            if alert.coverage and covered:
                advance(key, alert.coverage, [key, *covered] if key in outputs else covered)
        absent = {key: alert for key, alert in alerts.items() if key not in outputs and key not in done}
        own_absent = {key: alert for key, alert in absent.items() if alert.rule == rule.id}
        free_series = {key: labels for key, labels in new_series.items() if key not in done}
        for key, series_key in pair_relabeled(own_absent, free_series, observation.was_true).items():
            advance(key, Coverage((free_series[series_key],)), [series_key])
        return done

    def _advance_absent(self, keys: Iterable[str], observation: Observation) -> None:
        for key in keys:
            rows = np.where(observation.result.is_failed, UNKNOWN, FALSE)
            self._advance(key, Output(self._alerts[key].labels, rows), observation)

    def _advance(self, key: str, output: Output, observation: Observation) -> None:
        """Take an alert through all instants of a job."""
        job, rule = observation.job, observation.job.rule
        alert = self._alerts.get(key)
        done_until = transitions.changed_at(alert) if alert else -1
        steps = np.flatnonzero((job.instants.instants > done_until) & (output.rows != UNKNOWN))
        for step, row in zip(steps.tolist(), output.rows[steps].tolist(), strict=True):
            at = job.instants.start + step * job.instants.step
            if alert and alert.state != "resolved":
                if row == FALSE and any(level.covers(alert, rule.definition.expr) for level in self._levels):
                    version = transitions.resolve(alert, at, "retired" if reports_silence(alert) else "accepted")
                elif row == FALSE:
                    is_missing = observation.is_missing(alert.labels, step)
                    missing_data = self._options.missing_data
                    version = transitions.when_false(alert, at, rule.definition, missing_data, is_missing=is_missing)
                else:
                    version = transitions.when_true(alert, at, rule.definition)
            elif row != FALSE:
                pending = transitions.begin(alert, Alert(labels=output.labels, state="pending", active_at=at))
                version = transitions.when_true(pending, at, rule.definition)
            elif alert and alert.is_flapping:
                version = alert
            else:
                continue
            if version.is_flapping:
                version = transitions.calm_down(version, at)
            is_last = at == job.instants.last and not job.later
            if version is not alert or version.rule != rule.id or (job.refreshes and is_last):
                version = self._describe(version, observation, row, step)
                if repr(version) != repr(alert):  # NaN is not equal to itself
                    self.add(key, alert := version)
                    if not is_last:
                        self.past_versions.append(PastVersion(at, version))

    def _describe(self, alert: Alert, observation: Observation, row: int, step: int) -> Alert:
        """Return an alert with its rule, and with the current value and annotations if its condition is true."""
        rule, matrix = observation.job.rule, observation.result.matrix
        alert = replace(alert, group=rule.group, rule=rule.id)
        if row == FALSE:
            return alert
        series, value, url = matrix.labels[row], float(matrix.values[row, step]), self._options.external_url
        annotations = rule.definition.annotations.items()
        return replace(
            alert,
            value=value,
            severity=severity_of(alert.labels, self._options.severities),
            annotations={name: observation.expand(text, series, value, step) for name, text in annotations},
            generator_url=alerts_page_url(url, self._options.tenant, "rules", search=alert.name),
        )


def _is_active(alert: Alert) -> bool:
    return alert.state != "resolved" or alert.is_flapping
