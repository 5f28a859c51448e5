"""The endpoint that every web page polls. It answers from memory."""

from __future__ import annotations

from collections.abc import Iterable

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters

from spanhouse_alerting.acknowledgement import Acknowledgement
from spanhouse_alerting.alert import SEVERITIES, Alert
from spanhouse_alerting.http_api.access import may_write
from spanhouse_alerting.http_api.answers import FailingReceiver, SummaryAnswer
from spanhouse_alerting.http_api.notifications import failed_attempts
from spanhouse_alerting.incidents.incident import Incident, nodes_of
from spanhouse_alerting.notification import Attempt, Notification
from spanhouse_alerting.routing.silence import Silence
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.state import TenantState


async def alerts_summary(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> SummaryAnswer:
    tenant, status = context.reader.tenant, alerting.status()
    state = alerting.state(tenant)
    severities = [incident.severity for incident in state[Incident].values() if incident.ended_at is None]
    firing = [alert for alert in state[Alert].values() if alert.state == "firing"]
    firing.sort(key=lambda alert: SEVERITIES.index(alert.severity))  # so that the highest one of a node counts
    failures = {**_first_failures(state[Notification].values()), **alerting.failing_requests(tenant)}
    return SummaryAnswer(
        incidents={severity: severities.count(severity) for severity in SEVERITIES},
        firing=len(firing),
        nodes={node: alert.severity for alert in firing for node in nodes_of(alert.labels)},
        failing_receivers=[
            FailingReceiver(receiver=name, since=attempt.at, response=attempt.response)
            for name, attempt in sorted(failures.items())
        ],
        configuration_error=status.configuration_error and _visible_error(status.configuration_error, tenant),
        store_error=status.store_error,
        leader=status.leader,
        is_leader=status.is_leader,
        files_differ=status.files_differ,
        groups_behind=alerting.groups_behind(tenant),
        can_write=context.request is not None and may_write(context.request),
        changed=_latest_change(state),
    )


def _visible_error(error: str, tenant: str) -> str:
    """Return the error of the files for the operator's tenant. It can quote the files of any other."""
    return error if tenant == "default" else "a file of alerting is invalid; the log of Spanhouse has the reason"


def _first_failures(notifications: Iterable[Notification]) -> dict[str, Attempt]:
    """Return for each receiver the first failed attempt since a notification was last delivered completely."""
    failures: dict[str, Attempt] = {}
    attempted = (notification for notification in notifications if notification.attempts)
    for notification in sorted(attempted, key=lambda notification: notification.attempts[-1].at):
        if attempts := failed_attempts(notification):
            failures.setdefault(notification.receiver, attempts[0])
        else:
            failures.pop(notification.receiver, None)
    return failures


def _latest_change(state: TenantState) -> int | None:
    times = [
        *(alert.resolved_at or alert.fired_at or alert.active_at for alert in state[Alert].values()),
        *(incident.ended_at or incident.examined_at for incident in state[Incident].values()),
        *(acknowledgement.at for acknowledgement in state[Acknowledgement].values()),
        *(silence.updated_at for silence in state[Silence].values()),
        *(item.attempts[-1].at if item.attempts else item.created_at for item in state[Notification].values()),
    ]
    return max(times, default=None)
