"""The state of alerting that every web page shows, and its revision for the stream. Both come from memory."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

import xxhash
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import NoParameters
from spanhouse_query.interface.tenant_data import Reader, RequestContext

from spanhouse_alerting.http_api.answers import FailingReceiver, HealthAnswer, SummaryAnswer
from spanhouse_alerting.http_api.handling import find_acknowledged, find_silenced
from spanhouse_alerting.http_api.notifications import failed_attempts
from spanhouse_alerting.incidents.grouping import environments_of, select_alerts
from spanhouse_alerting.incidents.incident import Incident, find_unlisted, nodes_of
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.alert import SEVERITIES, Alert, Severity
from spanhouse_alerting.records.notification import Attempt, Notification
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.snapshots import Snapshot


@dataclass(frozen=True, slots=True)
class AlertingSource:
    """The value for `alerts` of the query service's `create_app`."""

    alerting: Alerting

    def revision(self, tenant: str) -> str:
        # The summary itself would read every alert of the tenant each second.
        alerting, state = self.alerting, self.alerting.state(tenant)
        parts = (
            state.revision,
            [len(state[kind]) for kind in (Acknowledgement, Alert, Incident, Notification, Silence)],  # records expire
            SilenceIndex.at(state, alerting.clock()).deadlines,
            [status.evaluated_at for status in alerting.group_statuses(tenant).values()],
            alerting.status(),
            alerting.config(tenant).warnings,
            alerting.groups_behind(tenant),
            sorted(alerting.failing_requests(tenant)),
            _why_read_only(alerting),
        )
        return xxhash.xxh3_64_hexdigest(repr(parts).encode())

    def status(self, tenant: str) -> dict[str, Any]:
        return _health(self.alerting, tenant).model_dump(mode="json")


async def alerts_summary(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> SummaryAnswer:
    tenant = context.reader.tenant
    summarize = partial(_summarize, _health(alerting, tenant), context.may(Action.ACKNOWLEDGE), context.reader)
    summary = await alerting.compute(tenant, summarize)
    return summary.model_copy(update={"read_only_because": _why_read_only(alerting)})


def _why_read_only(alerting: Alerting) -> str | None:
    return alerting.group_configuration.refusal() if alerting.group_configuration else None


def _summarize(health: HealthAnswer, can_write: bool, reader: Reader, snapshot: Snapshot) -> SummaryAnswer:
    state = snapshot.state
    unlisted = find_unlisted(state[Incident].values(), snapshot.now)
    incidents = [incident for key, incident in state[Incident].items() if not incident.ended_at and key not in unlisted]
    incidents = [incident for incident in incidents if reader.shows(incident.environments)]
    unhandled = [
        incident
        for incident in incidents
        if not (find_acknowledged(snapshot, incident) or find_silenced(snapshot, incident))
    ]
    firing = [alert for alert in state[Alert].values() if alert.state == "firing"]
    firing = select_alerts(reader, firing)
    firing.sort(key=lambda alert: SEVERITIES.index(alert.severity))  # so that the highest one of a node counts
    return SummaryAnswer(
        **dict(health),
        incidents=_count_by_severity(incidents),
        unhandled=_count_by_severity(unhandled),
        firing=len(firing),
        nodes=_rate_nodes(firing),
        nodes_by_environment=_rate_nodes_by_environment(firing),
        can_write=can_write,
        changed=_latest_change(state),
    )


def _rate_nodes(alerts: Iterable[Alert]) -> dict[str, Severity]:
    return {node: alert.severity for alert in alerts for node in nodes_of(alert.labels)}


def _rate_nodes_by_environment(alerts: Sequence[Alert]) -> dict[str, dict[str, Severity]]:
    groups: defaultdict[str, list[Alert]] = defaultdict(list)
    for alert in alerts:
        for name in environments_of([alert]) or [""]:
            groups[name].append(alert)
    return {name: _rate_nodes(own) for name, own in groups.items()}


def _count_by_severity(incidents: Sequence[Incident]) -> dict[Severity, int]:
    return {severity: sum(incident.severity == severity for incident in incidents) for severity in SEVERITIES}


def _health(alerting: Alerting, tenant: str) -> HealthAnswer:
    state, status = alerting.state(tenant), alerting.status()
    recent = (item for item in state[Notification].values() if item.is_recent(alerting.clock()))
    failures = {**_first_failures(recent), **alerting.failing_requests(tenant)}
    deleted = {name for name, record in state[StoredReceiver].items() if record.is_deleted}
    deleted -= alerting.config(tenant).destinations.receivers.keys()
    return HealthAnswer(
        failing_receivers=[
            FailingReceiver(receiver=name, since=attempt.at, response=attempt.response)
            for name, attempt in sorted(failures.items())
            if name not in deleted
        ],
        configuration_error=status.configuration_error and _visible_error(status.configuration_error, tenant),
        configuration_warnings=list(alerting.config(tenant).warnings),
        store_error=status.store_error,
        leader=status.leader,
        is_leader=status.is_leader,
        files_differ=status.files_differ,
        groups_behind=alerting.groups_behind(tenant),
    )


def _visible_error(error: str, tenant: str) -> str:
    """Return the error of the files for the operator's tenant. It can quote the files of any other."""
    return error if tenant == "default" else "a file of alerting is invalid; the log of Spanhouse has the reason"


def _first_failures(notifications: Iterable[Notification]) -> dict[str, Attempt]:
    """Return for each receiver the first failed attempt since a notification was last delivered completely.

    A notification that is still retried counts in any case.
    """
    failures: dict[str, Attempt] = {}
    attempted = (notification for notification in notifications if notification.attempts)
    for notification in sorted(
        attempted, key=lambda item: (item.outcome == "due" and bool(failed_attempts(item)), item.attempts[-1].at)
    ):
        if attempts := failed_attempts(notification):
            failures.setdefault(notification.receiver, attempts[0])
        else:
            failures.pop(notification.receiver, None)
    return failures


def _latest_change(state: TenantState) -> int | None:
    times = [
        *(alert.resolved_at or alert.fired_at or alert.active_at for alert in state[Alert].values()),
        *(
            incident.ended_at or max(incident.examined_at, incident.attempted_at, incident.revised_at)
            for incident in state[Incident].values()
        ),
        *(request.done_at or request.at for request in state[IncidentRequest].values()),
        *(acknowledgement.at for acknowledgement in state[Acknowledgement].values()),
        *(silence.updated_at for silence in state[Silence].values()),
        *(item.attempts[-1].at if item.attempts else item.created_at for item in state[Notification].values()),
    ]
    return max(times, default=None)
