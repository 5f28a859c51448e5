"""Endpoints that list notifications and send tests."""

from anyio import to_thread
from pydantic import Field
from spanhouse_query.interface.endpoints import Parameters, not_found
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_alerting.http_api.answers import AttemptAnswer, NotificationAnswer, NotificationsAnswer
from spanhouse_alerting.http_api.listing import ListParameters, list_records
from spanhouse_alerting.incidents.grouping import environments_of
from spanhouse_alerting.records.notification import Attempt, Notification, Outcome
from spanhouse_alerting.service import Alerting


class NotificationsParameters(ListParameters):
    receiver: str | None = None
    outcome: Outcome | None = None


class ReceiverBody(Parameters):
    """The receiver of a test message."""

    receiver: str = Field(description="Name of a receiver.")


class SendTestParameters(Parameters):
    body: ReceiverBody


async def list_notifications(
    alerting: Alerting, context: RequestContext, parameters: NotificationsParameters
) -> NotificationsAnswer:
    tenant = context.reader.tenant
    notifications, meta = await list_records(
        alerting,
        tenant,
        Notification,
        parameters,
        period=lambda item: (item.created_at, item.finished_at),
        includes=lambda item: (
            parameters.receiver in (None, item.receiver)
            and parameters.outcome in (None, item.outcome)
            and context.reader.shows(environments_of(item.alerts))
            and (parameters.from_ is not None or item.is_recent(alerting.clock()))
        ),
        order=lambda item: (not failed_attempts(item), -item.created_at),
    )
    reason = alerting.standby_reason()
    return NotificationsAnswer(
        notifications=await to_thread.run_sync(lambda: [notification_answer(item, reason) for item in notifications]),
        receivers=list(alerting.config(tenant).alertmanager_file.receivers_by_name),
        meta=meta,
    )


async def send_test(alerting: Alerting, context: RequestContext, parameters: SendTestParameters) -> NotificationAnswer:
    tenant, receiver = context.reader.tenant, parameters.body.receiver
    receivers = list(alerting.config(tenant).alertmanager_file.receivers_by_name)
    if receiver not in receivers:
        raise not_found(f"there is no receiver {receiver!r}; there are: {', '.join(receivers)}", allowed=receivers)
    return notification_answer(await alerting.send_test(tenant, receiver))


def failed_attempts(notification: Notification) -> list[Attempt]:
    """Return the attempts of the integrations that have not accepted a notification."""
    accepted = {attempt.integration for attempt in notification.attempts if attempt.is_delivered}
    return [attempt for attempt in notification.attempts if attempt.integration not in accepted]


def notification_answer(notification: Notification, standby_reason: str | None = None) -> NotificationAnswer:
    return NotificationAnswer(
        id=notification.id,
        receiver=notification.receiver,
        reason=notification.reason,
        status=notification.status,
        outcome=notification.outcome,
        not_sent_because=standby_reason if notification.outcome == "due" else notification.skip_reason or None,
        failing=bool(failed_attempts(notification)),
        title=notification.title,
        cause=notification.cause,
        created=notification.created_at,
        finished=notification.finished_at,
        group_labels=dict(notification.group_labels),
        alerts=len(notification.alerts) + notification.omitted_alerts,
        alert_names=notification.alert_names,
        incidents=sorted(notification.incidents),
        attempts=[
            AttemptAnswer(
                integration=attempt.integration,
                at=attempt.at,
                delivered=attempt.is_delivered,
                response=attempt.response,
                permanent=attempt.is_permanent,
            )
            for attempt in notification.attempts
        ],
    )
