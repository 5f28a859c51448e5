"""A tenant whose alerts and clock a test controls."""

from dataclasses import replace
from datetime import datetime

import yaml
from pydantic import TypeAdapter
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import Alert, fingerprint, severity_of
from spanhouse_alerting.records.matchers import parse_matchers
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile
from spanhouse_alerting.routing.dispatch import RECORD_TYPES, dispatch, next_dispatch
from spanhouse_alerting.routing.policies import Escalation, Maintenance
from spanhouse_alerting.routing.router import Router
from spanhouse_runtime.config_file import format_duration_ms, parse_document
from spanhouse_runtime.durations import parse_duration_ms

ADAPTERS = {record_type: TypeAdapter(record_type) for record_type in (Alert, Incident, *RECORD_TYPES)}


def instant(text):
    return int(datetime.fromisoformat(text).timestamp()) * 1000


START = instant("2030-01-07T12:00Z")


def parse_file(route="{}", **sections):
    """Return a file with the receivers team, on-call and lead, whose root route sends to team."""
    document = {
        "route": {"receiver": "team"} | yaml.safe_load(route),
        "receivers": [{"name": name} for name in ("team", "on-call", "lead")],
        **{key: yaml.safe_load(text) for key, text in sections.items()},
    }
    return parse_document(yaml.safe_dump(document), AlertmanagerFile, "alertmanager.yml")


class Timeline:
    """Dispatches only when `next_dispatch` asks for it, so a missing deadline shows as a missing notification."""

    def __init__(self, route="{}", **sections):
        self.now = START
        self.state = TenantState()
        self.sent = []
        self.is_receiver_down = False
        self.reload(route, **sections)

    def reload(self, route="{}", maintenance=(), escalations=(), **sections):
        self.router = Router(
            parse_file(route, **sections),
            [parse_document(text, Maintenance, "alerting.yml") for text in maintenance],
            [parse_document(text, Escalation, "alerting.yml") for text in escalations],
        )

    def restart(self):
        """Keep only what the store would."""
        previous, self.state = self.state, TenantState()
        for record_type, adapter in ADAPTERS.items():
            records = reversed(list(previous[record_type].values()))
            self.state.apply(adapter.validate_json(adapter.dump_json(record)) for record in records)
        self.router = Router(self.router.file)

    def fire(self, name, incident="", group="", **labels):
        labels = {"alertname": name, **labels}
        previous = self.state[Alert].get(fingerprint(labels))
        alert = Alert(
            labels=labels,
            state="firing",
            active_at=self.now,
            fired_at=self.now,
            severity=severity_of(labels),
            incident=incident,
            group=group,
            recent_firings=(*(previous.recent_firings if previous else ()), self.now),
        )
        self.state.apply([alert])
        return alert

    def change(self, alert, **fields):
        self.state.apply([replace(self.state[Alert][alert.key], **fields)])

    def resolve(self, *alerts, **fields):
        for alert in alerts:
            self.change(alert, state="resolved", resolved_at=self.now, resolution="recovered", **fields)

    def silence(self, matchers, duration, delay="0s"):
        start = self.now + parse_duration_ms(delay)
        end = start + parse_duration_ms(duration)
        self.state.apply([Silence(id=matchers, matchers=parse_matchers(matchers), starts_at=start, ends_at=end)])

    def skip(self, duration):
        """Let time pass without a leader."""
        self.now += parse_duration_ms(duration)

    def run(self, duration):
        """Let time pass. Return the new notifications as texts: time since the call, receiver, reason, alerts."""
        start, end, count = self.now, self.now + parse_duration_ms(duration), len(self.sent)
        while (due_at := next_dispatch(self.router, self.state, self.now)) is not None and due_at <= end:
            self.now = due_at
            self._dispatch()
        self.now = end
        self.state.remove_expired(end)
        return [_describe(notification, start) for notification in self.sent[count:]]

    @property
    def undelivered(self):
        return [item for item in self.state[Notification].values() if item.outcome == "due"]

    def _dispatch(self):
        records = dispatch(self.router, self.state, self.now)
        self.state.apply(records)
        due = [record for record in records if isinstance(record, Notification) and record.outcome == "due"]
        self.sent += due
        if not self.is_receiver_down:
            self.state.apply(replace(item, outcome="delivered", finished_at=self.now) for item in due)


def _describe(notification, start):
    names = sorted(("+" if alert.state == "firing" else "-") + alert.name for alert in notification.alerts)
    delay = format_duration_ms(notification.created_at - start)
    return " ".join([delay, notification.receiver, notification.reason, *names])
