"""The schedule of rule groups, and the decision which results have to be committed.

A group is evaluated at its instants, the multiples of its interval. If a group with an interval of one minute was last
evaluated for 12:00, a call at 12:03:20 evaluates 12:01, 12:02 and 12:03. Each call has these steps:

1. Plan a job for each rule of each due group. Rules that keep timing out are paused, and their groups go last.
   Between its instants, a group is due each minute for the rules that wait for exact calls (waiting.py).
2. Run all jobs in one `Round`, which passes alerts to an `AlertTracker` and recorded series to the store.
3. Give each group a new status, with its last instant and the health of its rules.
4. Return the changed alerts, and those statuses that a new leader would need. The others stay in memory, so that an
   evaluation that changes nothing seldom needs a commit.

Times are in milliseconds.

One thing differs while missed evaluations are made up: `missing_data` does not apply to subqueries.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from anyio import to_thread
from spanhouse_detection.gauge import Checkpoints
from spanhouse_query.interface.series import Selector, Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, warn_of_setback
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS, SECOND_MS

from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel, list_levels
from spanhouse_alerting.evaluation.alert_tracker import AlertTracker
from spanhouse_alerting.evaluation.former_names import add_former_names
from spanhouse_alerting.evaluation.group_health import report_failures
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.recorders import StoreRecorder
from spanhouse_alerting.evaluation.round import Round
from spanhouse_alerting.evaluation.rule_set import PreparedGroup, RuleSet
from spanhouse_alerting.evaluation.service_labels import add_service_labels
from spanhouse_alerting.evaluation.status import GroupStatus, Health, RuleStatus
from spanhouse_alerting.evaluation.unusual import UnusualReader
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

__all__ = ["MAX_CATCH_UP", "EvaluationOptions", "RuleEvaluator"]

MAX_CATCH_UP = HOUR_MS
"""How far back missed instants are evaluated."""
REFRESH_INTERVAL = 5 * MINUTE_MS
"""How often an alert that keeps its state gets a new value and new annotations."""
CHECKPOINT_INTERVAL = 15 * MINUTE_MS
"""How often the status of a group is committed if nothing changes. A new leader repeats the instants since then."""
MAX_BACKOFF = 5 * MINUTE_MS
"""Longest pause of a rule that keeps exceeding the time limit, and so delays the alerts of all other rules."""
_MAX_BACKOFF_DOUBLINGS = 20
_RETRY_INTERVAL = MINUTE_MS


@dataclass(frozen=True, slots=True)
class _DueGroup:
    """The plan for a group. refreshes: whether alerts that keep their state get a new value and new annotations.

    retried_at: the current minute if only the waiting rules are due, or else 0.
    """

    group: PreparedGroup
    previous: GroupStatus | None
    instants: Steps
    refreshes: bool
    jobs: Sequence[Job]
    retried_at: int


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
        self._checkpoints: dict[str, Checkpoints] = {}
        self._paused_until: dict[str, int] = {}
        self._slow_groups: set[str] = set()
        self._has_deferred = False
        self._committed_at: dict[str, int] = {}
        self.statuses: Mapping[str, GroupStatus] = {}

    def next_due(self, groups: Mapping[str, RuleGroup], state: TenantState, now: int) -> int | None:
        """Return when `evaluate` has something to do, which may be in the past, or None if there are no rules."""
        if _deleted_statuses(groups, state):
            return now
        return min((_due_at(group, self._status(key, state), now) for key, group in groups.items()), default=None)

    def signals(self, groups: Mapping[str, RuleGroup]) -> list[str]:
        """Return the signals that the rules may read."""
        signals = ["traces", "metrics"]
        if self._may_read_logs(groups):
            signals.append("logs")
        return signals

    def _may_read_logs(self, groups: Mapping[str, RuleGroup]) -> bool:
        if not self._rules.has_definitions(groups):  # They are not parsed yet.
            return True
        expressions = (rule.expression for group in self._rules.groups.values() for rule in group.rules)
        # An invalid rule has its error message in place of an expression.
        return any(not isinstance(expression, str) and expression.may_read_logs for expression in expressions)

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
        previous = self._resume(groups, state, now)
        committed, alerts = dict(state[GroupStatus]), dict(state[Alert])
        deleted = [replace(status, deleted_at=now) for status in _deleted_statuses(groups, state)]
        levels = list(state[AcceptedLevel].values())

        def prepare() -> tuple[AlertTracker, list[_DueGroup]]:
            if not self._rules.has_definitions(groups):
                self._load(groups)
            plans = (self._plan(group, previous.get(key), now, options) for key, group in self._rules.groups.items())
            return AlertTracker(alerts, self._rules, options, levels), self._defer_slow(list(filter(None, plans)))

        tracker, due_groups = await to_thread.run_sync(prepare)
        jobs = [job for due in due_groups for job in due.jobs]
        await self._recorder.end_series(self._ends_of_removed_rules(due_groups, now))
        unusual = UnusualReader(list_levels(state), self._checkpoints)
        by_rule = {rule.id: rule for status in previous.values() for rule in status.rules}
        evaluation = Round(
            self._queries, now, options, self._rules, tracker, self._recorder, self._failing_selectors, unusual, by_rule
        )
        await evaluation.run(jobs)
        await add_service_labels(self._queries, tracker, self._rules, state, now, options)
        duration = round((self._monotonic() - start) * SECOND_MS)
        statuses = await to_thread.run_sync(self._conclude, due_groups, tracker, duration, now)

        versions = await add_former_names(self._queries, now, tracker.versions)

        changed_groups = {alert.group for alert in tracker.versions}
        # Such a rule must not repeat an instant, because it would read the result of the first time.
        changed_groups |= {job.rule.group for job in jobs if job.rule.reads_own_series}
        changes = [new for new in statuses if new.key in changed_groups or _is_update(new, committed.get(new.key))]
        # This is what the state will show if the commit succeeds. `_status` checks it.
        self._committed_at = {key: status.attempted_at for key, status in committed.items()}
        self._committed_at |= {status.key: status.attempted_at for status in changes}
        self.statuses = previous | {status.key: status for status in statuses}
        return [*tracker.past_versions, *versions, *changes, *deleted]

    def _resume(self, groups: Mapping[str, RuleGroup], state: TenantState, now: int) -> dict[str, GroupStatus]:
        """Return the statuses to continue from. If the clock was set back, drop those in the future, and all pauses."""
        statuses = {key: status for key in groups if (status := self._status(key, state))}
        future_instants = [status.attempted_at for status in statuses.values() if _is_ahead(status, now)]
        if not future_instants:
            return statuses
        warn_of_setback("the evaluation of rules", max(future_instants) - now, tenant=self._queries.tenant)
        self._paused_until.clear()
        return {key: status for key, status in statuses.items() if not _is_ahead(status, now)}

    def _status(self, key: str, state: TenantState) -> GroupStatus | None:
        """Return the status in memory, unless a commit has failed or another leader has continued."""
        committed = state[GroupStatus].get(key)
        if committed is None or committed.deleted_at is not None:
            return None
        if committed.attempted_at != self._committed_at.get(key):
            return committed
        return self.statuses.get(key, committed)

    def _load(self, groups: Mapping[str, RuleGroup]) -> None:
        self._rules = rules = RuleSet(groups, self._rules)
        self._failing_selectors.clear()
        self._slow_groups &= groups.keys()
        self._checkpoints = {rule_id: own for rule_id, own in self._checkpoints.items() if rule_id in rules.ids}
        for rule_id in self._paused_until.keys() - rules.ids:
            del self._paused_until[rule_id]

    def _ends_of_removed_rules(self, groups: Sequence[_DueGroup], now: int) -> dict[str, int]:
        """Return when the series of edited and deleted recording rules end, once their group is due or deleted.

        They end just before the next instant, so that an edited rule continues them without a gap.
        """
        advancing = (due for due in groups if due.jobs and not due.retried_at)
        starts = {due.group.id: due.instants.start - due.jobs[0].offset for due in advancing}
        waiting = {group.id for group in self._rules.groups.values() if group.rules} - starts.keys()
        earliest_start = min(starts.values(), default=now)
        ends = {}
        for rule_id in self._recorder.last_series.keys() - self._rules.ids:
            group_id, _, _ = rule_id.partition("-")  # The id of a rule is GROUP-DEFINITION.
            if group_id not in waiting:
                ends[rule_id] = starts.get(group_id, earliest_start) - 1
        return ends

    def _plan(
        self, group: PreparedGroup, previous: GroupStatus | None, now: int, options: EvaluationOptions
    ) -> _DueGroup | None:
        """Return the instants and jobs of a group, or None if it is not due."""
        if _due_at(group.definition, previous, now) > now:
            return None
        interval = group.definition.interval
        first = _next_instant(group.definition, previous, now)
        last = _round_down(now, interval)
        retried_at = _round_down(now, _RETRY_INTERVAL) if first > last else 0
        first = min(first, last)
        oldest_allowed = last - _round_down(MAX_CATCH_UP, interval)
        instants = Steps(max(first, oldest_allowed), last, interval)

        offset = options.offset_of(group.definition)
        is_new_or_edited = previous is None or previous.digest != group.digest
        refreshes = is_new_or_edited or _crosses_multiple(first - interval, last, REFRESH_INTERVAL)

        waiting = {status.id: status.waits_since for status in previous.rules} if previous else {}
        jobs = []
        for rule in group.rules:
            is_paused = previous is not None and self._paused_until.get(rule.id, 0) > max(last, retried_at)
            waits_since = waiting.get(rule.id)
            if is_paused or (retried_at and not waits_since):
                continue
            start = max(_round_down(waits_since or instants.start, interval), oldest_allowed - interval)
            # A rule that keeps failing must not hold back its readers forever.
            waits_on_error = waits_since if waits_since and now - waits_since <= MAX_CATCH_UP else None
            jobs.append(Job(rule, Steps(start, last, interval), offset, refreshes, waits_on_error))
        return _DueGroup(group, previous, instants, refreshes, jobs, retried_at)

    def _defer_slow(self, groups: list[_DueGroup]) -> list[_DueGroup]:
        """Leave the groups with a rule that timed out to the next call, so that the others are committed first.

        That call defers nothing, or they could wait forever. Groups with recording rules stay: others may need them.
        """
        if self._has_deferred:
            self._has_deferred = False
            return groups
        immediate = [due for due in groups if not self._can_defer(due)]
        if not immediate:
            return groups
        self._has_deferred = len(immediate) < len(groups)
        return immediate

    def _can_defer(self, due: _DueGroup) -> bool:
        return due.group.key in self._slow_groups and not any(job.rule.definition.record for job in due.jobs)

    def _conclude(
        self, groups: Sequence[_DueGroup], tracker: AlertTracker, duration: int, now: int
    ) -> list[GroupStatus]:
        """Return the new statuses. Also update the alerts whose rule is gone, and those about failing rules."""
        tracker.settle_orphans(now)
        statuses = []
        for due in groups:
            rules = self._count_failures(due)
            key, digest = due.group.key, due.group.digest
            status = GroupStatus(
                group=key, evaluated_at=due.instants.last, duration=duration, digest=digest, rules=rules
            )
            if due.previous and due.retried_at:
                status = replace(due.previous, rules=rules, retried_at=due.retried_at)
            report_failures(due.group, status, tracker, refreshes=due.refreshes)
            statuses.append(status)
        return statuses

    def _count_failures(self, due: _DueGroup) -> tuple[RuleStatus, ...]:
        """Return the status of each rule, and pause those that have timed out repeatedly."""
        previous = {status.id: status for status in due.previous.rules} if due.previous else {}
        statuses = dict(previous)  # A paused rule has no job, and keeps its status.
        have_all_rules_run = len(due.jobs) == len(due.group.rules)
        if any(job.has_timed_out for job in due.jobs):
            self._slow_groups.add(due.group.key)
        elif have_all_rules_run:
            self._slow_groups.discard(due.group.key)
        for job in due.jobs:
            status, before = job.status, previous.get(job.rule.id)
            if status.failures and before:
                status = replace(status, failures=before.failures + 1)
            if job.has_timed_out and status.failures > 1:
                doublings = min(status.failures - 1, _MAX_BACKOFF_DOUBLINGS)
                pause = min(due.instants.step * 2**doublings, MAX_BACKOFF)
                self._paused_until[status.id] = max(due.instants.last, due.retried_at) + pause
            statuses[status.id] = status
        return tuple(statuses[rule.id] for rule in due.group.rules if rule.id in statuses)


def _due_at(group: RuleGroup, status: GroupStatus | None, now: int) -> int:
    """Return the next instant, or an earlier time at which waiting rules are evaluated again."""
    instant = _next_instant(group, status, now)
    if status and group.interval > _RETRY_INTERVAL and any(rule.waits_since for rule in status.rules):
        return min(instant, _round_down(status.attempted_at, _RETRY_INTERVAL) + _RETRY_INTERVAL)
    return instant


def _next_instant(group: RuleGroup, status: GroupStatus | None, now: int) -> int:
    """Return the first instant that was not evaluated. A new group begins with the last one before now."""
    if status is None or _is_ahead(status, now):
        return _round_down(now, group.interval)
    return _round_down(status.evaluated_at, group.interval) + group.interval


def _round_down(value: int, step: int) -> int:
    return value - value % step


def _crosses_multiple(start: int, end: int, interval: int) -> bool:
    """Return whether a multiple of an interval is reached on the way from one time to another."""
    return start // interval != end // interval


def _is_ahead(status: GroupStatus, now: int) -> bool:
    """Return whether a group was last evaluated before the clock was set back. It then begins like a new one."""
    return status.attempted_at > now + CLOCK_TOLERANCE_MS


def _deleted_statuses(groups: Mapping[str, RuleGroup], state: TenantState) -> list[GroupStatus]:
    return [status for key, status in state[GroupStatus].items() if key not in groups and status.deleted_at is None]


def _is_update(status: GroupStatus, committed: GroupStatus | None) -> bool:
    """Return whether a status has to be committed although no alert has changed.

    A new leader repeats the instants since the committed status. They changed nothing, so they change nothing again.
    """
    if committed is None or committed.deleted_at is not None:
        return True
    is_edited = status.digest != committed.digest
    is_clock_set_back = status.attempted_at < committed.attempted_at
    is_checkpoint_due = _crosses_multiple(committed.evaluated_at, status.evaluated_at, CHECKPOINT_INTERVAL)
    has_new_health = _list_health(status) != _list_health(committed)
    return is_edited or is_clock_set_back or is_checkpoint_due or has_new_health


def _list_health(status: GroupStatus) -> list[tuple[Health, bool]]:
    return [(rule.health, rule.waits_since is None) for rule in status.rules]
