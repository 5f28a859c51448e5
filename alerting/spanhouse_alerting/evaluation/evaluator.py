"""The schedule of rule groups, and the decision which results have to be committed."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from anyio import to_thread
from spanhouse_query.interface.series import Selector, Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, warn_of_setback

from spanhouse_alerting.alert import Alert
from spanhouse_alerting.evaluation.alert_tracker import AlertTracker
from spanhouse_alerting.evaluation.group_health import report_failures
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.recorders import StoreRecorder
from spanhouse_alerting.evaluation.round import Round
from spanhouse_alerting.evaluation.rule_set import PreparedGroup, RuleSet
from spanhouse_alerting.evaluation.status import GroupStatus, RuleStatus
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.record import Record
from spanhouse_alerting.state import TenantState

__all__ = ["MAX_CATCH_UP", "EvaluationOptions", "RuleEvaluator"]

MAX_CATCH_UP = 3_600_000
REFRESH_INTERVAL = 300_000
"""How often an alert that keeps its state gets a new value and new annotations."""
CHECKPOINT_INTERVAL = 900_000
"""How often the status of a group is committed if nothing changes. A new leader repeats the instants since then."""
MAX_BACKOFF = 300_000
"""Longest pause of a rule that keeps exceeding the time limit, and so delays the alerts of all other rules."""


@dataclass(frozen=True, slots=True)
class _DueGroup:
    group: PreparedGroup
    previous: GroupStatus | None
    instants: Steps
    refreshes: bool
    jobs: Sequence[Job]


class RuleEvaluator:
    """Evaluates the rules of a tenant. statuses: of the last evaluations, which are committed only now and then.

    Groups are evaluated at the multiples of their interval. All of them start at once, because they share queries.
    """

    def __init__(self, queries: TenantQueries, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._queries = queries
        self._monotonic = monotonic
        self._rules = RuleSet({})
        self._recorder = StoreRecorder(queries)
        self._failing_selectors: set[Selector] = set()
        self._paused_until: dict[str, int] = {}
        self._slow_groups: set[str] = set()
        self._has_deferred = False
        self._committed_at: dict[str, int] = {}
        self.statuses: Mapping[str, GroupStatus] = {}

    def next_due(self, groups: Mapping[str, RuleGroup], state: TenantState, now: int) -> int | None:
        """Return when `evaluate` has something to do, which may be in the past, or None if there are no rules."""
        if _deleted_statuses(groups, state):
            return now
        return min((_next_instant(group, self._status(key, state), now) for key, group in groups.items()), default=None)

    def signals(self, groups: Mapping[str, RuleGroup]) -> list[str]:
        """Return the signals that the rules may read."""
        expressions = (rule.expression for group in self._rules.groups.values() for rule in group.rules)
        may_read_logs = not self._rules.has_definitions(groups) or any(
            not isinstance(expression, str) and expression.may_read_logs for expression in expressions
        )
        return ["traces", "metrics", "logs"] if may_read_logs else ["traces", "metrics"]

    async def evaluate(
        self, groups: Mapping[str, RuleGroup], state: TenantState, now: int, options: EvaluationOptions
    ) -> list[Record]:
        """Evaluate all instants that are due, store recorded series, and return the records to commit together.

        Slow groups may stay due for the next call. An alert can have several versions, in order. If the records are
        not committed, the next call repeats the instants. Raises StoreError and TimeoutError if the store does not
        answer.
        """
        due_at = self.next_due(groups, state, now)
        if due_at is None or due_at > now:
            return []
        start = self._monotonic()
        previous = {key: status for key in groups if (status := self._status(key, state))}
        if ahead := [status for status in previous.values() if _is_ahead(status, now)]:
            setback = max(status.evaluated_at for status in ahead) - now
            warn_of_setback("the evaluation of rules", setback, tenant=self._queries.tenant)
            previous = {key: status for key, status in previous.items() if not _is_ahead(status, now)}
            self._paused_until.clear()
        committed, alerts = dict(state[GroupStatus]), dict(state[Alert])
        deleted = [replace(status, deleted_at=now) for status in _deleted_statuses(groups, state)]

        def prepare() -> tuple[AlertTracker, list[_DueGroup]]:
            if not self._rules.has_definitions(groups):
                self._load(groups)
            plans = (self._plan(group, previous.get(key), now, options) for key, group in self._rules.groups.items())
            return AlertTracker(alerts, self._rules, options), self._defer_slow([plan for plan in plans if plan])

        tracker, due_groups = await to_thread.run_sync(prepare)
        jobs = [job for due in due_groups for job in due.jobs]
        await self._recorder.end_series(self._ends_of_removed_rules(due_groups, now))
        await Round(self._queries, now, options, self._rules, tracker, self._recorder, self._failing_selectors).run(
            jobs
        )
        duration = round((self._monotonic() - start) * 1000)
        statuses = await to_thread.run_sync(self._conclude, due_groups, tracker, duration, now)

        changed_groups = {alert.group for alert in tracker.versions}
        changes = [new for new in statuses if new.key in changed_groups or _is_update(new, committed.get(new.key))]
        self._committed_at = {key: status.evaluated_at for key, status in committed.items()}
        self._committed_at |= {status.key: status.evaluated_at for status in changes}
        self.statuses = previous | {status.key: status for status in statuses}
        return [*tracker.past_versions, *tracker.versions, *changes, *deleted]

    def _status(self, key: str, state: TenantState) -> GroupStatus | None:
        """Return the status in memory, unless a commit has failed or another leader has continued."""
        committed = state[GroupStatus].get(key)
        if committed is None or committed.deleted_at is not None:
            return None
        return self.statuses.get(key, committed) if committed.evaluated_at == self._committed_at.get(key) else committed

    def _load(self, groups: Mapping[str, RuleGroup]) -> None:
        self._rules = rules = RuleSet(groups, self._rules)
        self._failing_selectors.clear()
        self._slow_groups &= groups.keys()
        for rule_id in self._paused_until.keys() - rules.ids:
            del self._paused_until[rule_id]

    def _ends_of_removed_rules(self, groups: Sequence[_DueGroup], now: int) -> dict[str, int]:
        """Return when the series of edited and deleted recording rules end, once their group is due or deleted.

        They end just before the next instant, so that an edited rule continues them without a gap.
        """
        starts = {due.group.id: due.jobs[0].steps.start for due in groups if due.jobs}
        waiting = {group.id for group in self._rules.groups.values() if group.rules} - starts.keys()
        removed = {
            rule_id: rule_id.partition("-")[0] for rule_id in self._recorder.last_series.keys() - self._rules.ids
        }
        earliest = min(starts.values(), default=now)
        return {rule_id: starts.get(group, earliest) - 1 for rule_id, group in removed.items() if group not in waiting}

    def _plan(
        self, group: PreparedGroup, previous: GroupStatus | None, now: int, options: EvaluationOptions
    ) -> _DueGroup | None:
        interval, own_offset = group.definition.interval, group.definition.query_offset
        first, last = _next_instant(group.definition, previous, now), now - now % interval
        if first > last:
            return None
        instants = Steps(max(first, last - MAX_CATCH_UP // interval * interval), last, interval)
        offset = options.query_offset if own_offset is None else own_offset
        is_changed = previous is None or previous.digest != group.digest
        refreshes = is_changed or (first - interval) // REFRESH_INTERVAL != last // REFRESH_INTERVAL
        rules = (rule for rule in group.rules if not previous or self._paused_until.get(rule.id, last) <= last)
        return _DueGroup(
            group, previous, instants, refreshes, [Job(rule, instants, offset, refreshes) for rule in rules]
        )

    def _defer_slow(self, groups: list[_DueGroup]) -> list[_DueGroup]:
        """Leave the groups with a rule that timed out to the next call, so that the others are committed first.

        That call defers nothing, or they could wait forever. Groups with recording rules stay: others may need them.
        """
        fast = [
            due
            for due in groups
            if due.group.key not in self._slow_groups or any(job.rule.definition.record for job in due.jobs)
        ]
        self._has_deferred = not self._has_deferred and 0 < len(fast) < len(groups)
        return fast if self._has_deferred else groups

    def _conclude(
        self, groups: Sequence[_DueGroup], tracker: AlertTracker, duration: int, now: int
    ) -> list[GroupStatus]:
        tracker.settle_orphans(now)
        statuses = []
        for due in groups:
            rules = self._count_failures(due)
            key, digest = due.group.key, due.group.digest
            status = GroupStatus(
                group=key, evaluated_at=due.instants.last, duration=duration, digest=digest, rules=rules
            )
            report_failures(due.group, status, tracker, refreshes=due.refreshes)
            statuses.append(status)
        return statuses

    def _count_failures(self, due: _DueGroup) -> tuple[RuleStatus, ...]:
        """Return the status of each rule, and pause those that have timed out repeatedly."""
        previous = {status.id: status for status in due.previous.rules} if due.previous else {}
        statuses = dict(previous)
        if any(job.has_timed_out for job in due.jobs):
            self._slow_groups.add(due.group.key)
        elif len(due.jobs) == len(due.group.rules):
            self._slow_groups.discard(due.group.key)
        for job in due.jobs:
            status, before = job.status, previous.get(job.rule.id)
            if status.failures and before:
                status = replace(status, failures=before.failures + 1)
            if job.has_timed_out and status.failures > 1:
                pause = min(due.instants.step << min(status.failures - 1, 20), MAX_BACKOFF)
                self._paused_until[status.id] = due.instants.last + pause
            statuses[status.id] = status
        return tuple(statuses[rule.id] for rule in due.group.rules if rule.id in statuses)


def _next_instant(group: RuleGroup, status: GroupStatus | None, now: int) -> int:
    """Return the first instant that was not evaluated. A new group begins with the last one before now."""
    if status is None or _is_ahead(status, now):
        return now // group.interval * group.interval
    return (status.evaluated_at // group.interval + 1) * group.interval


def _is_ahead(status: GroupStatus, now: int) -> bool:
    """Return whether a group was last evaluated before the clock was set back. It then begins like a new one."""
    return status.evaluated_at > now + CLOCK_TOLERANCE_MS


def _deleted_statuses(groups: Mapping[str, RuleGroup], state: TenantState) -> list[GroupStatus]:
    return [status for key, status in state[GroupStatus].items() if key not in groups and status.deleted_at is None]


def _is_update(status: GroupStatus, committed: GroupStatus | None) -> bool:
    """Return whether a status has to be committed although no alert has changed.

    A new leader repeats the instants since the committed status. They changed nothing, so they change nothing again.
    """
    return (
        committed is None
        or committed.deleted_at is not None
        or status.digest != committed.digest
        or status.evaluated_at < committed.evaluated_at
        or status.evaluated_at // CHECKPOINT_INTERVAL != committed.evaluated_at // CHECKPOINT_INTERVAL
        or [rule.health for rule in status.rules] != [rule.health for rule in committed.rules]
    )
