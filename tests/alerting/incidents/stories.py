"""A system with faults, which the whole of alerting watches with the built-in rules and a simulated clock."""

from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from unittest import mock

from spanhouse_alerting.incidents import examination
from spanhouse_alerting.leader import harm_timer, worker
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.runtime import AlertingOptions

from tests.alerting.http_api import api as api_module
from tests.alerting.incidents.system import DATABASE, MINUTE, SECOND, Traffic
from tests.query.service import fresh_tenant
from tests.support.polling import MAX_SECONDS
from tests.support.spans import MILLISECOND, frame, group_by_service, key_values, request

STEP = MINUTE
_ARRIVAL_TIME = 20 * SECOND  # after a full minute, so that each step can judge that minute
_EXPORT_INTERVAL = 10 * SECOND
_HISTORY = 20 * MINUTE
_ROUTES = "route: {receiver: team, group_by: [incident], group_wait: 0s}\nreceivers: [{name: team, log_configs: [{}]}]"


@dataclass(frozen=True)
class Fault:
    """kind: fails, slow or stops. Times are minutes after the start of the story."""

    node: str
    kind: str
    start: float
    end: float


class _StoppableTraffic(Traffic):
    stopped = frozenset()

    def _serve(self, rnd, spans, node, parent, start):
        if parent and node != DATABASE:
            parent.attributes.extend(key_values({"server.address": node}))
        if node in self.stopped:
            return start + MILLISECOND, True
        return super()._serve(rnd, spans, node, parent, start)


class Story:
    """Plays faults. A request enters at the first service of `calls` each second, and another at `bystander`."""

    def __init__(self, api, folder, calls, *faults, usual_failures=0.0):
        self.api, self.faults, self.messages = api, faults, []
        self._calls, self._usual_failures = calls, usual_failures
        self._segment = folder / "segment"
        api.advance(_ARRIVAL_TIME)
        self.start = api.now
        self._store_spans(self.start - _HISTORY)

    def run_until(self, minute):
        while self.api.now < self.start + minute * MINUTE:
            self.api.advance(STEP)
            self._store_spans(self.api.now - STEP)
            self.api.step()
            known = {message.id for message in self.messages}
            self.messages += [
                own for own in self.api.alerting.state(self.api.tenant)[Notification].values() if own.id not in known
            ]

    @property
    def incidents(self):
        """The incidents as the API lists them, the earliest first."""
        answer = self.api.get("/api/v1/incidents", {"from": str(self.start // SECOND)})
        return sorted(answer["incidents"], key=lambda incident: int(incident["started"]))

    def minute_of(self, milliseconds):
        return (milliseconds - self.start) / MINUTE

    def period_of(self, incident):
        """Return the minutes at which the harm of an incident began and ended."""
        return tuple(at and self.minute_of(int(at) // MILLISECOND) for at in (incident["began"], incident["repaired"]))

    def _store_spans(self, since):
        """Store the spans up to now, as if they had arrived in time."""
        tenant, frames = self.api.tenant, []
        for start in range(since, self.api.now, _EXPORT_INTERVAL):
            end = start + _EXPORT_INTERVAL
            export = request(group_by_service(self._list_spans(start, end)))
            frames.append(frame(export.SerializeToString(), tenant=tenant, received_at=end * MILLISECOND))
        self._segment.write_bytes(b"".join(frames))
        self.api.alerting.queries(tenant).store.insert_segment(self._segment, f"{tenant}-{since}")

    def _list_spans(self, start, end):
        spans = []
        for at in range(start, end, SECOND):
            active = [fault for fault in self.faults if fault.start <= self.minute_of(at) < fault.end]
            roots = (*list(self._calls)[:1], "bystander")
            traffic = _StoppableTraffic(
                self._calls,
                roots,
                failures={roots[0]: self._usual_failures} | {own.node: 0.9 for own in active if own.kind == "fails"},
                delays={own.node: 400 for own in active if own.kind == "slow"},
            )
            traffic.stopped = {own.node for own in active if own.kind == "stops"}
            spans += traffic.spans(at, seed=at - self.start, count=1)
        return spans


@contextmanager
def running_story(store, folder, calls, *faults, settings="", **options):
    """Run alerting with the rules for services. settings: further lines of the alerting file."""
    groups = builtin_groups().values()
    others = [rule.name for group in groups if not group.name.startswith("services") for rule in group.rules]
    settings = f"builtin_rules: true\ndisabled_rules: {sorted(set(others))}\n{settings}"
    with (
        mock.patch.object(api_module, "ROUTES", _ROUTES),
        mock.patch.object(examination, "QUERY_SECONDS", MAX_SECONDS),
        mock.patch.object(harm_timer, "QUERY_SECONDS", MAX_SECONDS),
        mock.patch.object(api_module, "AlertingOptions", partial(AlertingOptions, monotonic=lambda: 0.0)),
        mock.patch.object(worker, "CAUSE_WAIT", MAX_SECONDS * SECOND),
        api_module.running_api(store, folder, settings=settings) as api,
    ):
        yield Story(replace(api, tenant=fresh_tenant()), folder, calls, *faults, **options)
