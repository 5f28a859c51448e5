"""The search for causes runs beside the rules, and survives a change of the leader."""

import asyncio

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.alert import Alert
from spanhouse_alerting.configuration import Configuration
from spanhouse_alerting.incidents import examination
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.leader import examiner, worker
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_storage import leases

from tests.alerting.clock import NOON
from tests.alerting.incidents.system import firing
from tests.alerting.service.files import write_files
from tests.support.clock import Clock
from tests.support.polling import MAX_SECONDS

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

ROUTE = {"group_by": ["incident"], "group_wait": "0s"}


@pytest.fixture
def clock():
    return Clock(NOON)


@pytest.fixture
def create_alerting(store, tmp_path, webhook, clock, monkeypatch):
    monkeypatch.setattr(leases, "MAX_CLOCK_OFFSET", 10**9)  # ClickHouse has the real time
    monkeypatch.setattr(examination, "QUERY_SECONDS", MAX_SECONDS)
    path = write_files(tmp_path, webhook.url, rules=[], route=ROUTE)

    def create(**options):
        options = AlertingOptions(configuration=Configuration(path), clock=clock, monotonic=lambda: 0.0, **options)
        return Alerting(store, options, CollectorRegistry())

    return create


async def until(condition):
    with anyio.fail_after(MAX_SECONDS):
        while not condition():
            await anyio.sleep(0.01)


def incidents(alerting):
    return list(alerting.state("default")[Incident].values())


async def test_hanging_retry_delays_no_alert_and_no_other_analysis(create_alerting, clock, webhook, monkeypatch):
    retries = []

    async def examine(queries, agenda, now):
        incident = agenda.due[0].incident
        if incident.failures:
            retries.append(incident.services)
            await asyncio.Event().wait()
        failure = "timed out" if incident.services == ("a",) else None
        return examination.Examination(now, outcomes=[examination.Outcome(incident, failure=failure)])

    monkeypatch.setattr(examiner, "examine", examine)
    monkeypatch.setattr(worker, "CAUSE_WAIT", MAX_SECONDS * 1000)
    monkeypatch.setattr(worker, "_MAX_PAUSE", 500)
    alerting = create_alerting()
    await alerting.start()
    try:
        await alerting.write("default", [firing("Errors", "a", at=NOON)])
        await until(lambda: webhook.requests)
        clock.now += 15_000
        await until(lambda: retries)
        await alerting.write("default", [firing("Errors", "b", at=clock.now)])
        await until(lambda: len(webhook.requests) == 2)
    finally:
        await alerting.stop(MAX_SECONDS)

    assert retries == [("a",)]
    assert webhook.requests[0].json["cause"].endswith("The analysis timed out.")
    assert [incident.examined_at for incident in incidents(alerting)] == [0, clock.now]


async def test_notification_does_not_wait_long_for_a_first_analysis(create_alerting, webhook, monkeypatch):
    monkeypatch.setattr(examiner, "examine", lambda *_: asyncio.Event().wait())
    monkeypatch.setattr(worker, "CAUSE_WAIT", 10)
    alerting = create_alerting()
    await alerting.start()
    try:
        await alerting.write("default", [firing("Errors", "a", at=NOON)])
        await until(lambda: webhook.requests)
    finally:
        await alerting.stop(MAX_SECONDS)

    assert webhook.requests[0].json["cause"].startswith("Possible cause: a")


async def test_next_leader_carries_out_a_request_to_a_follower_once(create_alerting, clock):
    leader, follower = create_alerting(is_only_process=False), create_alerting(is_only_process=False)
    alerts = [firing(name, "web", at=NOON) for name in ("Errors", "Memory")]
    await leader.write("default", alerts)
    await leader.step()
    await follower.step()
    (incident,) = incidents(follower)
    request = IncidentRequest(id="new", action="split", incident=incident.id, at=NOON, alerts=(alerts[1].key,))
    clock.now += 1000

    await follower.write("default", [request])
    await leader.journal.step_down()
    for process in (follower, follower, leader):
        await process.step()

    assert follower.status().is_leader
    state = leader.state("default")
    assert [state[Alert][alert.key].incident for alert in alerts] == [incident.id, "new"]
    assert [(len(own.notes), own.examined_at) for own in incidents(leader)] == [(1, clock.now)] * 2
    assert state[IncidentRequest]["new"].done_at == clock.now
