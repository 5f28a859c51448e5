"""The endpoint that tries a rule group on past data, and the routes on its alerts."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Self

from anyio import to_thread
from pydantic import Field, model_validator
from spanhouse_query.interface.endpoints import Limit, Parameters, RangeParameters, invalid_body, list_meta, not_found
from spanhouse_query.interface.promql import BadExpression
from spanhouse_query.interface.tenant_data import RequestContext, check_deadline
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_alerting.evaluation.replay import replay
from spanhouse_alerting.evaluation.transitions import QUIET_PERIOD, begin, calm_down, fire, resolve
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.http_api.alerts import alert_answer
from spanhouse_alerting.http_api.answers import ReplayAnswer
from spanhouse_alerting.http_api.notifications import notification_answer
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.dispatch import dispatch, next_dispatch
from spanhouse_alerting.routing.router import Router
from spanhouse_alerting.service import Alerting

type _Transition = tuple[int, str, Callable[[Alert], Alert]]
"""An instant, the fingerprint of an alert, and how the alert changes."""


class ReplayBody(RangeParameters):
    """A time range, and either a new rule group or the key of one that is in use."""

    group: RuleGroup | None = None
    key: str | None = Field(None, description="Key of a group, as in /api/v1/alerts/rules.")
    other_groups: list[RuleGroup] = Field([], description="New groups whose recorded series or alerts the group reads.")
    limit: Limit = 1000

    @model_validator(mode="after")
    def _check_group(self) -> Self:
        if (self.group is None) == (self.key is None):
            raise ValueError("set either group or key")
        return self


class ReplayParameters(Parameters):
    body: ReplayBody


async def replay_group(alerting: Alerting, context: RequestContext, parameters: ReplayParameters) -> ReplayAnswer:
    tenant, now, body = context.reader.tenant, alerting.clock(), parameters.body
    config = alerting.config(tenant)
    group = body.group or alerting.rule_groups(tenant).get(body.key or "")
    if group is None:
        raise not_found(f"no rule group with the key {body.key!r} is in use")
    start, end = body.range.start // MILLISECOND_NS, min(now, (body.range.end - 1) // MILLISECOND_NS)
    try:
        result = await replay(
            alerting.queries(tenant),
            group,
            start,
            end,
            now,
            config.evaluation,
            other_groups=body.other_groups,
            groups_in_use=alerting.rule_groups(tenant).values(),
        )
    except BadExpression as error:
        raise invalid_body(str(error), "from") from None
    # A router of its own, because routers have caches that threads cannot share.
    router = config.settings.create_router(config.alertmanager_file, config.router.subscriptions)
    notifications = await to_thread.run_sync(simulate_notifications, router, result.alerts, end)
    return ReplayAnswer(
        alerts=[alert_answer(alert, {}, end) for alert in result.alerts[: body.limit]],
        notifications=[notification_answer(notification) for notification in notifications[: body.limit]],
        total_notifications=len(notifications),
        errors=[f"{rule.name}: {rule.error}" for rule in result.rules if rule.error],
        meta=list_meta(result.alerts, body.limit, is_incomplete=len(notifications) > body.limit),
    )


def simulate_notifications(router: Router, episodes: Sequence[Alert], end: int) -> list[Notification]:
    """Return what the routes would have sent until `end`, if every delivery had succeeded and nobody had reacted.

    Incidents are not formed, because that needs queries for each instant. A route that groups by `incident` therefore
    puts all alerts that fire at the same time into one group.
    """
    fired = [episode for episode in episodes if episode.fired_at is not None]
    transitions = sorted((step for episode in fired for step in _transitions(episode)), key=lambda step: step[0])
    transitions.reverse()
    alerts = {episode.key: replace(episode, recent_firings=(), is_flapping=False) for episode in fired}
    state, notifications = TenantState(), []
    now = transitions[-1][0] if transitions else None
    while now is not None and now <= end:
        check_deadline()
        while transitions and transitions[-1][0] <= now:
            _, key, change = transitions.pop()
            alerts[key] = change(alerts[key])
            state.apply([alerts[key]])
        state.remove_expired(now)
        records = dispatch(router, state, now)
        sent = [
            replace(item, outcome="delivered", finished_at=now) for item in records if isinstance(item, Notification)
        ]
        state.apply([*records, *sent])
        notifications += sent
        instants = (next_dispatch(router, state, now), transitions[-1][0] if transitions else None)
        now = min((max(now + 1, instant) for instant in instants if instant is not None), default=None)
    return notifications


def _transitions(episode: Alert) -> Iterator[_Transition]:
    """Yield the changes of an alert during an episode, of which only the last version is known."""
    key, fired_at, resolved_at = episode.key, episode.fired_at or 0, episode.resolved_at
    pending = replace(episode, state="pending", fired_at=None, resolved_at=None, resolution=None)
    yield fired_at, key, lambda previous: fire(begin(previous, pending), fired_at)
    yield fired_at + QUIET_PERIOD, key, lambda alert: calm_down(alert, fired_at + QUIET_PERIOD)
    if resolved_at is not None:
        yield resolved_at, key, lambda alert: resolve(alert, resolved_at, episode.resolution or "recovered")
        yield resolved_at + QUIET_PERIOD, key, lambda alert: calm_down(alert, resolved_at + QUIET_PERIOD)
