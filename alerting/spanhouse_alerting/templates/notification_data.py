"""The data that notification templates see."""

from spanhouse_alerting.notification import Notification
from spanhouse_alerting.templates.values import Struct


def notification_data(notification: Notification, external_url: str) -> Struct:
    """Return the fields that Alertmanager gives to templates, and those that Spanhouse adds."""
    return Struct()
