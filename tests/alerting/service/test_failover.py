"""Three processes share a store, and the leader is killed at random steps of its work."""

import random
from collections import defaultdict

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.commits.tables import Tables
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.leader import outbox
from spanhouse_alerting.records.notification import Notification
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_storage.leases import lease as leases

from tests.alerting.clock import NOON
from tests.alerting.service.files import write_files
from tests.support.effort import IS_FUZZING

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

KILLS, ALERTS = (200, 1000) if IS_FUZZING else (12, 60)
GROUPS = 20


class Killed(BaseException):
    """Ends the work of a process without any handling of errors."""


class Cluster:
    """Processes whose clock advances only when a test says so."""

    def __init__(self, store, path, monkeypatch):
        self.store, self.path = store, path
        self.now = NOON
        self.steps_until_kill = None
        self.kills = 0
        monkeypatch.setattr(leases, "MAX_CLOCK_OFFSET", 10**9)  # ClickHouse has the real time
        for owner, name in ((Tables, "insert"), (leases.Lease, "renew"), (outbox, "make_attempt")):
            monkeypatch.setattr(owner, name, self._killable(getattr(owner, name)))
        self.processes = [self._start() for _ in range(3)]

    async def step(self):
        self.now += 6000
        for index, process in enumerate(self.processes):
            try:
                await process.step()
            except Killed:
                self.kills += 1
                self.processes[index] = self._start()

    async def settle(self):
        """Work until there is a leader, and no notification is due."""
        while True:
            await self.step()
            for process in self.processes:
                notifications = process.state("default")[Notification].values()
                if process.status().is_leader and all(item.outcome != "due" for item in notifications):
                    return

    def _start(self):
        options = AlertingOptions(
            configuration=Configuration(self.path),
            is_only_process=False,
            clock=lambda: self.now,
            monotonic=lambda: self.now / 1000,
        )
        return Alerting(self.store, options, CollectorRegistry())

    def _killable(self, function):
        async def call(*arguments, **options):
            self._count_step()
            result = await function(*arguments, **options)
            self._count_step()
            return result

        return call

    def _count_step(self):
        if self.steps_until_kill is not None:
            self.steps_until_kill -= 1
            if self.steps_until_kill < 0:
                self.steps_until_kill = None
                raise Killed


@pytest.mark.timeout(3600 if IS_FUZZING else 600)
async def test_no_notification_is_lost_and_each_kill_repeats_at_most_one(store, tmp_path, webhook, monkeypatch):
    route = {"group_by": ["group"], "group_interval": "1s", "repeat_interval": "1d"}
    cluster = Cluster(store, write_files(tmp_path, webhook.url, route=route), monkeypatch)
    generator, firing, changes = random.Random(1), {}, []
    while cluster.kills < KILLS:
        group = generator.randrange(GROUPS)
        numbers = generator.sample(range(group, ALERTS, GROUPS), ALERTS // GROUPS // 10 or 2)
        messages = []
        for number in numbers:
            start = firing.pop(number, None)
            if start is None:
                firing[number] = cluster.now
            labels = {"alertname": "Changing", "group": str(group), "number": str(number)}
            end = cluster.now + (10**8 if start is None else 0)
            messages.append(
                ExternalAlert(labels=labels, starts_at=start or cluster.now, ends_at=end, received_at=cluster.now)
            )
            changes.append((number, "firing" if start is None else "resolved"))
        await cluster.processes[0].write("default", messages)
        cluster.steps_until_kill = generator.randrange(12)
        await cluster.settle()
        cluster.steps_until_kill = None
        await cluster.settle()

    bodies, reported = defaultdict(list), defaultdict(list)
    for request in webhook.requests:
        bodies[request.headers["Idempotency-Key"]].append(request.body)
        for alert in request.json["alerts"]:
            statuses = reported[int(alert["labels"]["number"])]
            statuses += [alert["status"]] if statuses[-1:] != [alert["status"]] else []
    assert reported == {number: [status for other, status in changes if other == number] for number, _ in changes}
    assert all(len(set(repetitions)) == 1 for repetitions in bodies.values())
    assert len({repetitions[0] for repetitions in bodies.values()}) == len(bodies)
    assert 0 < len(webhook.requests) - len(bodies) <= cluster.kills
