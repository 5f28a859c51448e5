"""The search for causes runs beside the rules, and survives a change of the leader."""

import asyncio

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.incidents import examination
from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.graph_reading import GraphReader
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.incidents.request import IncidentRequest
from spanhouse_alerting.leader import examiner, graph_cache, worker
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_runtime import priority
from spanhouse_runtime.priority import Priority
from spanhouse_storage.leases import lease as leases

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

    async def examine(queries, agenda, graph, now):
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
    assert webhook.requests[0].json["cause"].startswith("Possible cause: a")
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


async def test_alerts_get_incidents_and_one_notification_while_the_call_graph_hangs(
    create_alerting, webhook, monkeypatch
):
    monkeypatch.setattr(GraphReader, "read", lambda *_: asyncio.Event().wait())
    monkeypatch.setattr(worker, "CAUSE_WAIT", 10)
    alerting = create_alerting()
    await alerting.start()
    try:
        await alerting.write("default", [firing("Errors", name, at=NOON) for name in "abcdef"])
        await until(lambda: webhook.requests)
    finally:
        await alerting.stop(MAX_SECONDS)

    assert [len(request.json["alerts"]) for request in webhook.requests] == [6]


async def test_analysis_waits_for_rules_but_not_for_ever(create_alerting, monkeypatch):
    rules, waits = Priority(), []
    give_way = rules.give_way
    monkeypatch.setattr(rules, "give_way", lambda: waits.append(asyncio.current_task().get_name()) or give_way())
    alerting = create_alerting(priority=rules)
    await alerting.write("default", [firing("Errors", "a", at=NOON)])
    monkeypatch.setattr(priority, "MAX_WAIT_SECONDS", 0.01)

    with rules.urgent():
        await alerting.step()

    assert "examination" in waits
    assert [incident.examined_at for incident in incidents(alerting)] == [NOON]


async def test_background_work_waits_while_rules_are_evaluated(store, tmp_path, webhook, clock, monkeypatch):
    monkeypatch.setattr(leases, "MAX_CLOCK_OFFSET", 10**9)
    rules, events, background = Priority(), [], []

    async def work():
        await rules.give_way()
        events.append("background")

    async def catch_up(*_, tenant):
        background.append(asyncio.create_task(work()))
        await asyncio.sleep(0.01)
        events.append("rules")

    path = write_files(tmp_path, webhook.url, rules=[{"alert": "Always", "expr": "vector(1)"}], route=ROUTE)
    options = AlertingOptions(configuration=Configuration(path), clock=clock, priority=rules, catch_up=catch_up)
    await Alerting(store, options, CollectorRegistry()).step()
    await asyncio.gather(*background)

    assert events[-2:] == ["rules", "background"]


async def test_call_graph_is_read_for_alerts_of_services_and_otherwise_rarely(create_alerting, clock, monkeypatch):
    times = []

    async def read(*_):
        times.append((clock.now - NOON) // 60_000)
        return CallGraph(services={"web"}, read_at=clock.now)

    monkeypatch.setattr(GraphReader, "read", read)
    monkeypatch.setattr(graph_cache, "read_plain_graph", read)
    alerting = create_alerting()
    alerts = {0: firing("Watchdog", at=NOON), 3: firing("Disk", instance="db", at=NOON), 6: firing("Errors", "web")}
    for minute in range(9):
        clock.now = NOON + minute * 60_000
        await alerting.write("default", [alerts[minute]] if minute in alerts else [])
        await alerting.step()

    assert times == [1, 6, 7, 8]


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
