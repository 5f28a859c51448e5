"""The endpoints of Prometheus' API for rules and alerts, which Grafana's alert lists use."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal

import orjson
from anyio import to_thread
from pydantic import Field
from spanhouse_query.interface.endpoints import NoParameters, Parameters
from spanhouse_query.interface.promql import format_number
from spanhouse_query.interface.tenant_data import RequestContext
from starlette.responses import Response

from spanhouse_alerting.delivery.message import format_time
from spanhouse_alerting.http_api.rules import GroupState, RuleState, group_states
from spanhouse_alerting.incidents.grouping import select_alerts
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.service import Alerting

_HEALTH = {"ok": "ok", "no data": "ok", "error": "err"}
_NEVER = "0001-01-01T00:00:00Z"


class PrometheusRulesParameters(Parameters):
    unsupported = ("match[]",)
    type: Literal["", "alert", "record"] = ""
    rule_names: list[str] = Field([], alias="rule_name[]")
    group_names: list[str] = Field([], alias="rule_group[]")
    files: list[str] = Field([], alias="file[]")
    exclude_alerts: bool = False
    group_limit: int = Field(0, ge=0, description="Maximum number of groups; 0 is unlimited.")
    group_next_token: str = Field("", pattern="^[0-9]{0,9}$", description="`groupNextToken` of the previous page.")

    def includes(self, group: GroupState, rule: RuleState) -> bool:
        filters = (self.rule_names, rule.rule.name), (self.group_names, group.group.name), (self.files, group.source)
        has_type = self.type in ("", "alert" if rule.rule.alert else "record")
        return has_type and all(not names or name in names for names, name in filters)


async def prometheus_rules(
    alerting: Alerting, context: RequestContext, parameters: PrometheusRulesParameters
) -> Response:
    tenant = context.reader.tenant
    states = [state.seen_by(context.reader) for state in group_states(alerting, tenant, alerting.rule_groups(tenant))]
    return await to_thread.run_sync(_describe_groups, states, parameters)


def _describe_groups(states: Iterable[GroupState], parameters: PrometheusRulesParameters) -> Response:
    groups = [
        {
            "name": state.group.name,
            "file": state.source,
            "rules": rules,
            "interval": state.group.interval / 1000,
            "limit": state.group.limit,
            "evaluationTime": state.status.duration / 1000 if state.status else 0,
            "lastEvaluation": _last_evaluation(state),
        }
        for state in states
        if (rules := [_rule(state, rule, parameters) for rule in state.rules if parameters.includes(state, rule)])
    ]
    start = int(parameters.group_next_token or 0)
    end = start + (parameters.group_limit or len(groups))
    page: dict[str, Any] = {"groups": groups[start:end]}
    if end < len(groups):
        page["groupNextToken"] = str(end)
    return _success(page, parameters.warnings)


async def prometheus_alerts(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> Response:
    alerts = select_alerts(context.reader, alerting.state(context.reader.tenant)[Alert].values())
    active = [alert for alert in alerts if alert.group and alert.state != "resolved"]
    return await to_thread.run_sync(lambda: _success({"alerts": [*map(_alert, active)]}))


def _rule(group: GroupState, state: RuleState, parameters: PrometheusRulesParameters) -> dict[str, Any]:
    _, rule, status, alerts = state
    common = {
        "name": rule.name,
        "query": rule.expr,
        "labels": group.group.labels | rule.labels,
        "health": _HEALTH[status.health] if status else "unknown",
        **({"lastError": status.error} if status and status.error else {}),
        "evaluationTime": 0,  # rules share their queries
        "lastEvaluation": _last_evaluation(group),
    }
    if rule.record:
        return common | {"type": "recording"}
    return common | {
        "type": "alerting",
        "state": min((alert.state for alert in alerts), key=("firing", "pending").index, default="inactive"),
        "duration": rule.for_ / 1000,
        "keepFiringFor": rule.keep_firing_for / 1000,
        "annotations": rule.annotations,
        "alerts": [] if parameters.exclude_alerts else [_alert(alert) for alert in alerts],
    }


def _alert(alert: Alert) -> dict[str, Any]:
    return {
        "labels": dict(alert.all_labels),
        "annotations": dict(alert.annotations),
        "state": alert.state,
        "activeAt": format_time(alert.active_at),
        **({"keepFiringSince": format_time(alert.false_since)} if alert.false_since else {}),
        "value": "NaN" if alert.value is None else format_number(alert.value),
    }


def _last_evaluation(group: GroupState) -> str:
    return format_time(group.status.evaluated_at) if group.status else _NEVER


def _success(data: dict[str, Any], warnings: Sequence[str] = ()) -> Response:
    body = {"status": "success", "data": data, **({"warnings": warnings} if warnings else {})}
    return Response(orjson.dumps(body), media_type="application/json")
