"""Evaluation of a rule group on past data, without storing anything."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from anyio import to_thread
from spanhouse_query.interface.promql import BadExpression
from spanhouse_query.interface.series import Steps
from spanhouse_query.interface.tenant_data import TenantQueries
from spanhouse_runtime.units import round_up

from spanhouse_alerting.evaluation.alert_tracker import AlertTracker
from spanhouse_alerting.evaluation.jobs import Job
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.round import Round
from spanhouse_alerting.evaluation.rule_set import PreparedRule, RuleSet
from spanhouse_alerting.evaluation.status import RuleStatus
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Alert

MAX_INSTANTS = 100_000


@dataclass(frozen=True, slots=True)
class Replay:
    """What a group would have done.

    alerts: the last version of each episode, by `active_at`. Value and annotations are those of its last change.
    rules: their status at the last instant, followed by that of the evaluated rules of other groups. A rule whose
    query fails has the error there, and its alerts no longer change.
    """

    alerts: tuple[Alert, ...]
    rules: tuple[RuleStatus, ...]


async def replay(
    queries: TenantQueries,
    group: RuleGroup,
    start: int,
    end: int,
    now: int,
    options: EvaluationOptions,
    *,
    other_groups: Sequence[RuleGroup] = (),
    groups_in_use: Collection[RuleGroup] = (),
) -> Replay:
    """Evaluate a group at its instants from `start` to `end`, but not after `now`, as if it had been added at `start`.

    The rules of other groups that it depends on are evaluated too, except for the recording rules of groups in use,
    whose series are stored. A new group replaces one in use that has its name.

    Raises BadExpression for a range without instants or with too many, and StoreError or TimeoutError if the store
    does not answer.
    """
    first, end = round_up(start, group.interval), min(end, now)
    if first > end:
        raise BadExpression("the range has no instant at which the group is evaluated; use a longer range")
    new_groups = [other for other in other_groups if other != group and other not in groups_in_use]
    replaced = {new.name for new in (group, *new_groups) if new not in groups_in_use}
    in_use = (other for other in groups_in_use if other != group and other.name not in replaced)
    stored = {f"{group.name};in use {index}": other for index, other in enumerate(in_use)}
    added = {f"{group.name};new {index}": other for index, other in enumerate(new_groups)}
    rules = await to_thread.run_sync(RuleSet, {group.name: group, **added, **stored})
    jobs = [
        _job(rule, rules.groups[rule.group].definition, first, end, options)
        for rule in rules.with_dependencies(rules.groups[group.name].rules)
        if not (rule.group in stored and rule.definition.record)
    ]
    tracker = AlertTracker({}, rules, options)
    await Round(queries, now, options, rules, tracker).run(jobs)
    for job in jobs:
        if job.later and job.waits_since is None:  # it has not stopped to wait for exact calls
            problem = f"{job.status.name} reads its own results, so it is evaluated step by step"
            raise BadExpression(f"{problem}, and time ran out before {job.later.count:,} instants; use a shorter range")
    episodes = await to_thread.run_sync(lambda: sorted(tracker.episodes(), key=lambda alert: alert.active_at))
    return Replay(tuple(alert for alert in episodes if alert.group == group.name), tuple(job.status for job in jobs))


def _job(rule: PreparedRule, group: RuleGroup, start: int, end: int, options: EvaluationOptions) -> Job:
    instants = Steps(start - start % group.interval, end - end % group.interval, group.interval)
    if instants.count > MAX_INSTANTS:
        problem = f"the range has {instants.count:,} instants, more than {MAX_INSTANTS:,}"
        raise BadExpression(f"{problem}; use a shorter range or a longer interval")
    return Job(rule, instants, options.offset_of(group))
