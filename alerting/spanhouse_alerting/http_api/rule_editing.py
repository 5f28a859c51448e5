"""Endpoints that change single rules: simple ones that users create, and built-in ones."""

from collections.abc import Iterable
from typing import Any, Literal, Self

import yaml
from pydantic import Field, FiniteFloat, model_validator
from spanhouse_query.interface.endpoints import Answer, Parameters, conflict, invalid_body, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.config_file import suggest

from spanhouse_alerting.evaluation.language import find_language
from spanhouse_alerting.evaluation.rule_set import identify_rule
from spanhouse_alerting.files.rule_file import Rule, RuleGroup
from spanhouse_alerting.files.simple_rule import SimpleRule
from spanhouse_alerting.files.stored_group import SOURCE, StoredGroup
from spanhouse_alerting.http_api.answers import RuleAnswer
from spanhouse_alerting.http_api.editing import edits_configuration
from spanhouse_alerting.http_api.rules import (
    GroupParameters,
    NamedBodyParameters,
    check_limits,
    describe_group,
    listed_groups,
    stored_groups,
)
from spanhouse_alerting.http_api.text_limits import MAX_RECEIVERS, LongText, ShortText
from spanhouse_alerting.records.alert import BUILTIN
from spanhouse_alerting.routing.router import named_receivers
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.rules.descriptions import DESCRIPTIONS
from spanhouse_alerting.rules.overrides import RuleOverride, apply_overrides
from spanhouse_alerting.rules.threshold import find_threshold
from spanhouse_alerting.service import Alerting


class SimpleRuleBody(SimpleRule):
    """A rule that compares a measure of requests, or a PromQL query, with a threshold."""

    name: str = Field("", min_length=1, max_length=200, description="A name other than that of the path renames it.")
    service: ShortText = Field("", description="Default: each service.")
    operation: ShortText = Field("", description="Default: all server and consumer spans together.")
    query: LongText = Field("", description="For promql.")
    receivers: tuple[str, ...] = Field(
        (), max_length=MAX_RECEIVERS, description="Notified in addition to the routes and default receivers."
    )


class PutRuleParameters(NamedBodyParameters):
    replace: bool = Field(True, description="With false, an existing rule is not replaced.")
    body: SimpleRuleBody


class OverrideBody(Parameters):
    """How a built-in rule differs from its file. An empty object restores it."""

    paused: bool = False
    threshold: FiniteFloat | None = Field(None, ge=0)
    receivers: tuple[str, ...] = Field((), max_length=MAX_RECEIVERS)


class PutOverrideParameters(GroupParameters):
    body: OverrideBody


class PreviewBody(Parameters):
    """Either a simple rule, or the id of a rule in /api/v1/alerts/rules."""

    rule: SimpleRuleBody | None = None
    id: str | None = None
    threshold: FiniteFloat | None = Field(None, ge=0, description="Another threshold for a built-in rule.")

    @model_validator(mode="after")
    def _check_rule(self) -> Self:
        if (self.rule is None) == (self.id is None) or (self.rule and self.threshold is not None):
            raise ValueError("set either rule, or id with an optional threshold")
        return self


class PreviewParameters(Parameters):
    body: PreviewBody


class RulePreviewAnswer(Answer):
    """A rule in the forms that other endpoints and files take."""

    query: str = Field(description="The values that it compares with its threshold, or its condition.")
    language: Literal["promql", "logql"] = Field(description="The language of `query`.")
    group: dict[str, Any] = Field(description="A group with only this rule, for /api/v1/alerts/replay.")
    yaml: str = Field(description="A rule file with only this rule.")


@edits_configuration
async def put_rule(alerting: Alerting, context: RequestContext, parameters: PutRuleParameters) -> RuleAnswer:
    tenant, rule, now = context.reader.tenant, parameters.body, alerting.clock()
    groups = stored_groups(alerting, tenant)
    previous = groups.get(parameters.name)
    if rule.name != parameters.name and not previous:
        raise not_found(f"there is no rule {parameters.name!r} to rename")
    if previous and not previous.simple_rule:
        raise conflict(f"{parameters.name!r} is a rule group; change it with PUT /api/v1/alerts/groups/{{name}}")
    if (previous and not parameters.replace) or (rule.name != parameters.name and rule.name in groups):
        raise conflict(f"there is already a rule {rule.name!r}; choose another name")
    # A rule can be older than the built-in rule with its name.
    if rule.name in DESCRIPTIONS and rule.name not in groups:
        raise conflict(f"{rule.name} is a built-in rule; choose another name")
    kept_receivers = named_receivers(previous.group.rules[0].labels) if previous else ()
    check_receivers(alerting, tenant, rule.receivers, kept_receivers)
    group = rule.rule_group()
    check_limits(group, [other for other in groups.values() if other is not previous])
    stored = StoredGroup(
        name=rule.name,
        document=group.model_dump_json(by_alias=True, exclude_defaults=True),
        simple_document=rule.model_dump_json(by_alias=True, exclude_defaults=True),
        is_paused=rule.paused,
        updated_at=now,
    )
    renamed = [previous.deleted(now)] if previous and previous.name != rule.name else []
    await alerting.write(tenant, [*renamed, stored])
    return describe_group(alerting, tenant, f"{SOURCE};{rule.name}", group, stored).rules[0]


@edits_configuration
async def delete_rule(alerting: Alerting, context: RequestContext, parameters: GroupParameters) -> RuleAnswer:
    tenant, name = context.reader.tenant, parameters.name
    stored = stored_groups(alerting, tenant).get(name)
    if stored is None or stored.simple_rule is None:
        raise not_found(f"no rule {name!r} was created through this endpoint; change other rules in their groups")
    deleted = stored.deleted(alerting.clock())
    await alerting.write(tenant, [deleted])
    return describe_group(alerting, tenant, f"{SOURCE};{name}", stored.group, deleted).rules[0]


@edits_configuration
async def put_override(alerting: Alerting, context: RequestContext, parameters: PutOverrideParameters) -> RuleAnswer:
    tenant, name, body = context.reader.tenant, parameters.name, parameters.body
    if name not in DESCRIPTIONS:
        raise not_found(f"there is no built-in rule {name!r}{suggest(name, DESCRIPTIONS)}")
    builtin = {key: group for key, group in alerting.config(tenant).groups.items() if key == f"{BUILTIN};{group.name}"}
    groups = {key: group for key, group in builtin.items() if any(rule.name == name for rule in group.rules)}
    if not groups:
        raise conflict(f"{name} does not apply to this tenant, or builtin_rules or disabled_rules switches it off")
    if body.threshold is not None:
        _check_threshold(name, body.threshold)
    previous = alerting.state(tenant)[RuleOverride].get(name)
    check_receivers(alerting, tenant, body.receivers, previous.receivers if previous else ())
    override = RuleOverride(
        name=name,
        updated_at=alerting.clock(),
        is_paused=body.paused,
        threshold=body.threshold,
        receivers=body.receivers,
    )
    await alerting.write(tenant, [override])
    ((key, group),) = apply_overrides(groups, [override], keeps_paused=True).items()
    return next(rule for rule in describe_group(alerting, tenant, key, group).rules if rule.name == name)


async def preview_rule(alerting: Alerting, context: RequestContext, parameters: PreviewParameters) -> RulePreviewAnswer:
    body = parameters.body
    if body.rule:
        group, query = body.rule.rule_group(), body.rule.values
    else:
        group = _isolate_rule(alerting, context.reader.tenant, body)
        threshold = find_threshold(group.rules[0].expr)
        query = threshold.query if threshold else group.rules[0].expr
    document = group.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    text = yaml.dump({"groups": [document]}, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)
    all_groups = listed_groups(alerting, context.reader.tenant).values()
    language = await find_language(context, group.rules[0].expr, all_groups)
    # With its own name, the group would hide the recorded series of the other rules from a replay.
    return RulePreviewAnswer(query=query, language=language, group=document | {"name": "preview"}, yaml=text)


def check_receivers(alerting: Alerting, tenant: str, names: Iterable[str], previous: Iterable[str]) -> None:
    """Raise Problem for a receiver that a label cannot reach. previous: these may stay, although they are deleted."""
    config = alerting.config(tenant)
    for name in sorted(set(names) - set(previous)):
        if name not in config.destinations.receivers:
            raise invalid_body(f"receivers: there is no receiver {name!r}", "receivers")
        if name not in config.router.subscriptions and not config.router.follows_label(name):
            raise invalid_body(f"receivers: only routes decide which alerts {name!r} gets", "receivers")


def _check_threshold(name: str, threshold: float) -> None:
    unit = DESCRIPTIONS[name].unit
    if unit is None:
        raise invalid_body(f"threshold: {name} has no threshold that can be changed", "threshold")
    if unit == "ratio" and threshold > 1:
        raise invalid_body(f"threshold: that of {name} is from 0 to 1, which is 100%", "threshold")


def _isolate_rule(alerting: Alerting, tenant: str, body: PreviewBody) -> RuleGroup:
    """Return the group of the rule with an id, without its other rules."""
    for key, group in listed_groups(alerting, tenant).items():
        for rule in (rule for rule in group.rules if identify_rule(key, group, rule) == body.id):
            if body.threshold is not None:
                if key != f"{BUILTIN};{group.name}":
                    raise invalid_body("threshold: only that of a built-in rule can be replaced", "threshold")
                _check_threshold(rule.name, body.threshold)
            return group.model_copy(update={"rules": (_with_threshold(group, rule, body.threshold),)})
    raise not_found(f"there is no rule with the id {body.id!r}; it may have been changed")


def _with_threshold(group: RuleGroup, rule: Rule, threshold: float | None) -> Rule:
    if threshold is None:
        return rule
    original = next(own for own in builtin_groups()[group.name].rules if own.name == rule.name)
    expr = RuleOverride(name=rule.name, updated_at=0, threshold=threshold).apply(original).expr
    return rule.model_copy(update={"expr": expr})


class _Dumper(yaml.SafeDumper):
    def represent_scalar(self, tag: str, value: Any, style: str | None = None) -> yaml.ScalarNode:
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)
