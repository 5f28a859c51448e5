"""Notifications in the log."""

import logging

from spanhouse_alerting.delivery.exchange import single_line, truncate
from spanhouse_alerting.delivery.message import Message, describe_alert
from spanhouse_alerting.files.integrations import (
    Integration,
)
from spanhouse_alerting.receivers.report_text import ReportText

_log = logging.getLogger("spanhouse.alerts")
_LISTED_ALERTS = 3


class LogConfig(Integration):
    """A line in the log `spanhouse.alerts`."""

    def send(self, message: Message) -> str:
        """Write one line with the title, the cause and the most severe alerts: a warning if any alert fires."""
        notification = message.notification
        alerts = sorted(notification.alerts, key=lambda alert: alert.state != notification.status)
        subject = message.subject if notification.title else message.subject.partition(" ")[0]
        parts = [subject + ("" if notification.reason in ("changed", "resolved") else f" ({notification.reason})")]
        if notification.cause:
            parts.append(single_line(notification.cause))
        parts.extend(
            describe_alert(alert) + ("" if alert.state == notification.status or alert.ending else " (resolved)")
            for alert in alerts[:_LISTED_ALERTS]
        )
        if others := len(alerts[_LISTED_ALERTS:]) + notification.omitted_alerts:
            parts.append(f"and {others} more")
        level = logging.WARNING if notification.status == "firing" else logging.INFO
        _log.log(level, "%s", " | ".join(truncate(part, 400) for part in parts))
        return "logged"

    def send_report(self, message: Message, report: ReportText) -> str:
        _log.info("%s | %s", report.title, single_line(report.render()))
        return "logged"
