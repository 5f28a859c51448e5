"""Simulated services with faults, and the correlation of their alerts."""

import random
from dataclasses import dataclass, field, replace
from unittest import mock

import anyio
from spanhouse_alerting.incidents import examination
from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.correlation import GraphUpdate, correlate
from spanhouse_alerting.incidents.graph_reading import GraphReader, Period
from spanhouse_alerting.incidents.grouping import environments_of
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.state import TenantState
from spanhouse_storage import StoreUnavailable

from tests.alerting.clock import NOON
from tests.support.polling import MAX_SECONDS
from tests.support.spans import CLIENT, MILLISECOND, SERVER, group_by_service, key_values, request, span

SECOND, MINUTE, HOUR = 1000, 60_000, 3_600_000
NOW = NOON + 30 * SECOND
DATABASE = "postgresql:books"
SHOP = {
    "gateway": ["web", "mobile"],
    "web": ["checkout", "search"],
    "mobile": ["cart"],
    "checkout": ["payment"],
    "search": ["stock"],
    "cart": ["pricing"],
    "payment": ["ledger"],
    "stock": ["ledger"],
    "pricing": ["ledger"],
    "ledger": [DATABASE],
}


@dataclass
class Traffic:
    """Requests to `roots`. failures: probability by node. delays: additional milliseconds by node."""

    calls: dict[str, list[str]]
    roots: tuple[str, ...]
    failures: dict[str, float] = field(default_factory=dict)
    delays: dict[str, int] = field(default_factory=dict)
    versions: dict[str, str] = field(default_factory=dict)

    def spans(self, start, seed, count):
        """Return the spans of `count` requests to each root within 30 s, as pairs with their service."""
        rnd, spans = random.Random(seed), []
        for root in self.roots:
            for number in range(count):
                self._serve(rnd, spans, root, b"", (start + number * 30 * SECOND // count) * MILLISECOND)
        return spans

    def _serve(self, rnd, spans, node, parent, start):
        server = span(kind=SERVER, parent=parent, start=start)
        end = start + int((rnd.uniform(2, 4) + self.delays.get(node, 0)) * MILLISECOND)
        has_failed = rnd.random() < self.failures.get(node, 0)
        for callee in self.calls.get(node, ()):
            attributes = {"db.system.name": "postgresql", "db.namespace": "books"} if callee == DATABASE else {}
            client = span(kind=CLIENT, parent=server, start=end, attributes=attributes)
            end, call_failed = self._serve(rnd, spans, callee, client, end + 1000)
            end += 1000
            _finish(client, end, call_failed)
            spans.append((node, client))
            has_failed |= call_failed
        if node != DATABASE:
            _finish(server, end, has_failed)
            spans.append((node, server))
        return end, has_failed


def _finish(own_span, end, has_failed):
    own_span.end_time_unix_nano = end
    own_span.status.code = 2 if has_failed else 0


def firing(name, service=None, *, at=NOW, severity="warning", **labels):
    labels = {"alertname": name, **labels, **({"service": service} if service else {})}
    return Alert(labels=labels, state="firing", active_at=at, fired_at=at, severity=severity)


def resolved(alert, at):
    return replace(alert, state="resolved", resolved_at=at, resolution="recovered")


class System:
    """The spans and the alerting state of a tenant."""

    def __init__(self, service, queries):
        self.service = service
        self.queries = queries
        self.state = TenantState()
        self.graph = CallGraph()

    def send(self, spans, at, versions=None, instance=None, environment=None):
        export = request(group_by_service(spans))
        for group in export.resource_spans:
            version = (versions or {}).get(group.resource.attributes[0].value.string_value, "1.0")
            attributes = {"service.version": version} | ({"service.instance.id": instance} if instance else {})
            attributes |= {"deployment.environment.name": environment} if environment else {}
            group.resource.attributes.extend(key_values(attributes))
        self.service.feed([export], tenant=self.queries.tenant, received_at=at * MILLISECOND)

    def run(self, traffic, start, *, seed=1, count=25):
        self.send(traffic.spans(start, seed, count), start, traffic.versions)

    def break_down(self, usual, *, seed=1, count=25, **changes):
        """Send usual traffic of 40 minutes ago, and changed traffic of the last minute."""
        self.run(usual, NOW - 40 * MINUTE, seed=-seed - 1000, count=count)
        self.run(replace(usual, **changes), NOW - 50 * SECOND, seed=seed, count=count)

    def correlate(self, *changes, now=NOW, query_seconds=MAX_SECONDS):
        """Do what the leader does for new alerts or requests, and return the changed records."""
        records = self.run_round(*changes, now=now) + self.read_graph(now)
        while result := self.examine(now, query_seconds):
            records += self.run_round(now=now, results=[result])
        return list({(record.kind, record.key): record for record in records}.values())

    def run_round(self, *changes, now=NOW, results=(), update=None):
        self.state.apply(changes)
        records = correlate(self.state, now, self.graph, results, update)
        self.state.apply(records)
        return records

    def read_graph(self, now=NOW):
        """Read the call graph, and return the records that change with it."""
        alerts = [alert for alert in self.state[Alert].values() if alert.state != "resolved"]
        try:
            with self.queries.context(now, seconds=MAX_SECONDS) as context:
                period = Period.of_alerts(alerts, now)
                self.graph = anyio.run(GraphReader().read, context, period, environments_of(alerts))
        except StoreUnavailable:
            return self.run_round(now=now, update=GraphUpdate(now, None))
        return self.run_round(now=now, update=GraphUpdate(now, self.graph))

    def examine(self, now, query_seconds=MAX_SECONDS):
        """Return the result of the next examination that is due, without storing it."""
        for is_retry in (False, True):
            if agenda := examination.plan_examination(self.state, now, is_retry=is_retry):
                with mock.patch.object(examination, "QUERY_SECONDS", query_seconds):
                    return anyio.run(examination.examine, self.queries, agenda, self.graph, now)
        return None

    @property
    def incidents(self):
        """The open incidents, sorted by their services."""
        incidents = [incident for incident in self.state[Incident].values() if incident.status == "firing"]
        return sorted(incidents, key=lambda incident: sorted(incident.services))
