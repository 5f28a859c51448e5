"""Endpoints that list rules, and manage the rule groups that are stored instead of written in files."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from pydantic import Field, model_validator
from spanhouse_query.interface.endpoints import Limit, ListMeta, Parameters, conflict, invalid_body, not_found
from spanhouse_query.interface.tenant_data import Reader, RequestContext
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.analysis.slo import BURN_CONDITIONS
from spanhouse_alerting.evaluation.rule_set import identify_rule
from spanhouse_alerting.evaluation.status import GroupStatus, RuleStatus
from spanhouse_alerting.files.rule_file import Rule, RuleGroup
from spanhouse_alerting.files.simple_rule import SimpleRule
from spanhouse_alerting.files.stored_group import SOURCE, StoredGroup
from spanhouse_alerting.http_api.answers import ConfiguredGroupAnswer, RuleAnswer, RuleGroupAnswer, RulesAnswer
from spanhouse_alerting.http_api.editing import edits_configuration
from spanhouse_alerting.http_api.rule_warnings import find_rule_warnings
from spanhouse_alerting.http_api.text_limits import Annotations, Labels, LongText, ShortText
from spanhouse_alerting.incidents.grouping import select_alerts
from spanhouse_alerting.records.alert import BUILTIN, Alert, severity_of
from spanhouse_alerting.routing.router import named_receivers
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.descriptions import DESCRIPTIONS
from spanhouse_alerting.rules.overrides import RuleOverride, apply_overrides
from spanhouse_alerting.rules.threshold import find_threshold
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.shared_records import is_shared

MAX_GROUPS = 1000
MAX_RULES = 10_000
"""The most rules in all stored groups of a tenant."""
_INTERVALS = range(1000, 86_400_001)
_WAITS = "The newest calls are only estimated, so this rule judges each minute once it is rolled up."


class RuleState(NamedTuple):
    """A rule with its last result, if it has one, and its pending and firing alerts."""

    id: str
    rule: Rule
    status: RuleStatus | None
    alerts: list[Alert]

    def seen_by(self, reader: Reader) -> RuleState:
        """Return the state in the reader's environment. It has no value, which may be that of any environment."""
        status = self.status and replace(self.status, value=None, nearness=None)
        return self._replace(status=status, alerts=select_alerts(reader, self.alerts))


class GroupState(NamedTuple):
    key: str
    group: RuleGroup
    status: GroupStatus | None
    rules: list[RuleState]

    @property
    def source(self) -> str:
        return self.key.removesuffix(f";{self.group.name}")

    def seen_by(self, reader: Reader) -> GroupState:
        return self._replace(rules=[rule.seen_by(reader) for rule in self.rules]) if reader.environment else self


class RulesParameters(Parameters):
    search: str = Field("", description="Part of the name or title of a rule, or of the name of its group.")
    limit: Limit = 1000


class RuleBody(Rule):
    """An alerting rule, which has the name `alert`, or a recording rule, which has the name `record`."""

    alert: ShortText = ""
    record: ShortText = ""
    expr: LongText
    labels: Labels = Field(default_factory=dict)
    annotations: Annotations = Field(default_factory=dict)


class RuleGroupBody(RuleGroup):
    """A group in the format of rule files. Its name is the one in the path. A paused group is not evaluated."""

    name: str = Field("", max_length=200)
    labels: Labels = Field(default_factory=dict)
    rules: tuple[RuleBody, ...] = ()
    paused: bool = False
    shared: bool = Field(False, description="Share it with all members of a failover group, until it is deleted.")


class GroupParameters(Parameters):
    name: str = Field(min_length=1, max_length=200)


class NamedBodyParameters(GroupParameters):
    """Parameters whose body has the name in the path, unless it has its own."""

    @model_validator(mode="before")
    @classmethod
    def _name_the_body(cls, values: dict[str, Any]) -> dict[str, Any]:
        body = values["body"]
        return values | {"body": {"name": values["name"]} | body} if isinstance(body, dict) else values


class PutGroupParameters(NamedBodyParameters):
    body: RuleGroupBody


async def list_rules(alerting: Alerting, context: RequestContext, parameters: RulesParameters) -> RulesAnswer:
    tenant, search = context.reader.tenant, parameters.search.casefold()
    stored = {_key(group): group for group in stored_groups(alerting, tenant).values()}
    behind, total, answers = set(alerting.groups_behind(tenant)), 0, []
    for state in group_states(alerting, tenant, listed_groups(alerting, tenant)):
        is_named = search in state.group.name.casefold()
        rules = [rule for rule in state.rules if is_named or search in _searched_text(state, rule.rule)]
        if (rules or is_named) and total < parameters.limit:
            visible = state._replace(rules=rules[: parameters.limit - total]).seen_by(context.reader)
            answers.append(_group_answer(alerting, tenant, visible, stored.get(state.key), state.key in behind))
        total += len(rules)
    listed = [rule for group in answers for rule in group.rules]
    groups = alerting.rule_groups(tenant).values()
    warnings = await find_rule_warnings(context.unfiltered, {rule.expr for rule in listed}, groups)
    for rule in listed:
        rule.warnings.extend(warnings.get(rule.expr, ()))
    return RulesAnswer(groups=answers, meta=ListMeta(total=total, truncated=total > parameters.limit))


async def put_group(
    alerting: Alerting, context: RequestContext, parameters: PutGroupParameters
) -> ConfiguredGroupAnswer:
    if parameters.body.shared or is_shared(stored_groups(alerting, context.reader.tenant).get(parameters.name)):
        return await edits_configuration(partial(_put_group, shares=True))(alerting, context, parameters)
    return await _put_group(alerting, context, parameters, shares=False)


async def delete_group(
    alerting: Alerting, context: RequestContext, parameters: GroupParameters
) -> ConfiguredGroupAnswer:
    stored = stored_groups(alerting, context.reader.tenant).get(parameters.name)
    delete = edits_configuration(_delete_group) if is_shared(stored) else _delete_group
    return await delete(alerting, context, parameters)


async def _put_group(
    alerting: Alerting, context: RequestContext, parameters: PutGroupParameters, *, shares: bool
) -> ConfiguredGroupAnswer:
    tenant, name, body = context.reader.tenant, parameters.name, parameters.body
    if body.name != name:
        raise invalid_body(f"name: the path names the group {name!r}", "name")
    if body.interval not in _INTERVALS:
        raise invalid_body("interval: it must be from 1s to 1d", "interval")
    groups = stored_groups(alerting, tenant)
    if name in groups and groups[name].simple_rule:
        raise conflict(f"{name!r} is a single rule; change it with PUT /api/v1/alerts/rules/{{name}}")
    check_limits(body, [stored for stored in groups.values() if stored.name != name])
    document = body.model_dump_json(by_alias=True, exclude_defaults=True, exclude={"paused", "shared"})
    now = alerting.clock()
    stored = StoredGroup(name=name, document=document, is_paused=body.paused, is_shared=shares, updated_at=now)
    return await _store(alerting, tenant, stored)


async def _delete_group(
    alerting: Alerting, context: RequestContext, parameters: GroupParameters
) -> ConfiguredGroupAnswer:
    tenant = context.reader.tenant
    stored = stored_groups(alerting, tenant).get(parameters.name)
    if stored is None:
        raise not_found(f"no group {parameters.name!r} was created through the API; change other groups in their files")
    return await _store(alerting, tenant, stored.deleted(alerting.clock()))


def check_limits(group: RuleGroup, others: Collection[StoredGroup]) -> None:
    if len(others) >= MAX_GROUPS or len(group.rules) + sum(len(other.group.rules) for other in others) > MAX_RULES:
        raise conflict(f"the API stores at most {MAX_GROUPS:,} groups and {MAX_RULES:,} rules for a tenant; use files")


def stored_groups(alerting: Alerting, tenant: str) -> dict[str, StoredGroup]:
    return {name: stored for name, stored in alerting.state(tenant)[StoredGroup].items() if not stored.is_deleted}


def listed_groups(alerting: Alerting, tenant: str) -> dict[str, RuleGroup]:
    """Return the groups by key, also with paused groups and rules."""
    overrides = alerting.state(tenant)[RuleOverride].values()
    configured = apply_overrides(alerting.config(tenant).groups, overrides, keeps_paused=True)
    paused = {_key(stored): stored.group for stored in stored_groups(alerting, tenant).values() if stored.is_paused}
    return {**alerting.rule_groups(tenant), **configured, **paused}


def describe_group(
    alerting: Alerting, tenant: str, key: str, group: RuleGroup, stored: StoredGroup | None = None
) -> RuleGroupAnswer:
    (state,) = group_states(alerting, tenant, {key: group})
    return _group_answer(alerting, tenant, state, stored, is_behind=False)


def group_states(alerting: Alerting, tenant: str, groups: Mapping[str, RuleGroup]) -> Iterator[GroupState]:
    statuses = alerting.group_statuses(tenant)
    alerts: defaultdict[str, list[Alert]] = defaultdict(list)
    for alert in alerting.state(tenant)[Alert].values():
        if alert.state != "resolved":
            alerts[alert.rule].append(alert)
    for key, group in groups.items():
        status = statuses.get(key)
        results = {result.id: result for result in status.rules} if status else {}
        ids = ((identify_rule(key, group, rule), rule) for rule in group.rules)
        rules = [RuleState(rule_id, rule, results.get(rule_id), alerts[rule_id]) for rule_id, rule in ids]
        yield GroupState(key, group, status, rules)


async def _store(alerting: Alerting, tenant: str, stored: StoredGroup) -> ConfiguredGroupAnswer:
    await alerting.write(tenant, [stored])
    answer = describe_group(alerting, tenant, _key(stored), stored.group, stored)
    return ConfiguredGroupAnswer(**dict(answer), configured=not stored.is_deleted, shared=is_shared(stored))


def _key(stored: StoredGroup) -> str:
    return f"{SOURCE};{stored.name}"


def _searched_text(state: GroupState, rule: Rule) -> str:
    return (f"{rule.name}\n{DESCRIPTIONS[rule.name].title}" if state.source == BUILTIN else rule.name).casefold()


def _group_answer(
    alerting: Alerting, tenant: str, state: GroupState, stored: StoredGroup | None, is_behind: bool
) -> RuleGroupAnswer:
    return RuleGroupAnswer(
        key=state.key,
        name=state.group.name,
        source=state.source,
        file=_file_of(alerting, tenant, state),
        interval_ns=state.group.interval * MILLISECOND_NS,
        paused=bool(stored and stored.is_paused),
        evaluated=state.status.evaluated_at if state.status else None,
        behind=is_behind,
        rules=[_rule_answer(alerting, tenant, state, rule, stored) for rule in state.rules],
    )


def _file_of(alerting: Alerting, tenant: str, state: GroupState) -> str | None:
    if state.source == BUILTIN or state.key not in alerting.config(tenant).groups:
        return None
    return str(alerting.file) if state.source == "analysis" else state.source


def _rule_answer(
    alerting: Alerting, tenant: str, group: GroupState, state: RuleState, stored: StoredGroup | None
) -> RuleAnswer:
    rule_id, rule, status, alerts = state
    labels, config = group.group.labels | rule.labels, alerting.config(tenant)
    is_routed = rule.alert and not config.settings.alertmanagers
    example = Alert(labels={**labels, "alertname": rule.name}, state="firing", active_at=0)
    example = replace(example, severity=severity_of(labels, config.evaluation.severities))
    override = alerting.state(tenant)[RuleOverride].get(rule.name) if group.source == BUILTIN else None
    firing = sum(alert.state == "firing" for alert in alerts)
    return RuleAnswer(
        id=rule_id,
        name=rule.name,
        type="alert" if rule.alert else "record",
        expr=rule.expr,
        for_ns=rule.for_ * MILLISECOND_NS,
        keep_firing_for_ns=rule.keep_firing_for * MILLISECOND_NS,
        labels=labels,
        annotations=rule.annotations,
        health=status.health if status else "unknown",
        error=(status.error or None) if status else None,
        warnings=[_WAITS] if status and status.waits_since and not status.error else [],
        value=status.value if status else None,
        nearness=status.nearness if status else None,
        confidence=_confidence(status) if status and rule.alert else None,
        firing=firing,
        pending=len(alerts) - firing,
        paused=any(record.is_paused for record in (stored, override) if record),
        named_receivers=sorted(named_receivers(labels)),
        receivers=config.router.receivers_of(example) if is_routed else [],
        **_in_words(group, rule, stored.simple_rule if stored else None),
    )


def _in_words(group: GroupState, rule: Rule, simple: SimpleRule | None) -> dict[str, Any]:
    """Return the fields of RuleAnswer that describe the condition."""
    threshold, default = find_threshold(rule.expr) if rule.alert else None, None
    title, condition, unit = rule.name, threshold.query if threshold else rule.expr, ""
    if simple and simple.threshold is not None:
        condition, unit = simple.subject, simple.value_unit
    elif group.source == "analysis" and rule.alert == "ErrorBudgetBurn":
        alerts = [own for own in group.group.rules if own.alert]
        speed, conditions = list(zip(("Fast", "Slow"), BURN_CONDITIONS.values(), strict=True))[alerts.index(rule)]
        title = f"{speed} burn of {group.group.name.removeprefix('slo/')}"
        rates = (f"{rate}\N{MULTIPLICATION SIGN} for {window}" for rate, window, _ in conditions)
        condition = f"Burn rate is above {' or '.join(rates)}"
    elif group.source == BUILTIN:
        description = DESCRIPTIONS[rule.name]
        title, condition, unit = description.title, description.condition, description.unit or ""
        original = next(own for own in builtin_groups()[group.group.name].rules if own.name == rule.name)
        threshold, default = (None, None) if description.unit is None else (threshold, find_threshold(original.expr))
    return {
        "title": title,
        "condition": condition,
        "query": threshold.query if threshold else rule.expr,
        "unit": unit,
        "operator": threshold.operator if threshold else None,
        "threshold": threshold.value if threshold else None,
        "default_threshold": default.value if default else None,
        "definition": simple.model_dump(mode="json", by_alias=True) if simple else None,
    }


def _confidence(status: RuleStatus) -> float | None:
    if status.nearness is not None:
        return min(status.nearness, 1.0)
    return 0.0 if status.health == "no data" else None
