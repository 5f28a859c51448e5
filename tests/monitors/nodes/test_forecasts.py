"""Forecasts of hosts, from their reports through the rollups to rules and the API."""

from functools import partial

import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.analysis import host_capacity
from spanhouse_alerting.analysis.capacity import forecast_hosts
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.templates import expand_rule_template
from spanhouse_monitors.leader import Leader
from spanhouse_monitors.monitors import Monitors
from spanhouse_monitors.nodes.http_api import ENDPOINTS
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.series import Steps
from starlette.testclient import TestClient

from tests.alerting.clock import NOON
from tests.alerting.incidents.rule_results import RULES
from tests.monitors.leader.process import Process
from tests.monitors.nodes.reports import DAY, HOUR, Network
from tests.query.metrics.rollup import roll_up
from tests.support.history import DAYS, GeneratedHistory

pytestmark = pytest.mark.slow


async def lead(network):
    monitors = Monitors(network.store, QueryConfig(), None, is_only_process=True, clock=lambda: NOON)
    leader = Leader(monitors, Process(network), clock=lambda: NOON, monotonic=lambda: 0)
    await leader.take_lease()
    await leader.forecast_nodes()


@pytest.fixture(scope="module")
def network(shared_store):
    network = Network(shared_store)
    for age in range(54):
        report = partial(network.report, ago=age * HOUR)
        upgrade = {"service.version": "1" if age > 20 else "2"}
        report("db", disks={"/": 0.4, "/data": 0.712 - 0.002 * age}, memory=0.5, resource=upgrade)
        report("web", memory=0.7 - 0.005 * age, resource={"deployment.environment.name": "staging"})
        report("logs", disks={"/": 0.85 - 0.01 * (age % 24)})
        if age < 30:
            report("new", memory=0.7 - 0.01 * age)
    network.flush()
    roll_up(network, network.tenant)

    anyio.run(lead, network)
    return network


@pytest.mark.parametrize(
    ("name", "host", "summary"),
    [
        ("HostDiskFillingUp", "db.example", "/data on host db.example will be full in 6.0 days"),
        ("HostMemoryFillingUp", "web.example", "The memory of host web.example will be full in 2.5 days"),
    ],
)
def test_rule_names_what_will_be_full(network, name, host, summary):
    queries = TenantQueries(network.store, network.tenant)
    result = anyio.run(evaluate_expression, queries, RULES[name].expr, Steps.at(NOON), NOON + 10_000)

    (labels,) = result.labels
    assert expand_rule_template(RULES[name].annotations["summary"], labels, result.values[0, 0]) == summary
    assert nodes_of(labels) == (host,)


def test_recorded_forecasts_of_another_environment_are_hidden(network):
    def read_hosts(environment):
        queries = TenantQueries(network.store, network.tenant, environment=environment)
        result = anyio.run(evaluate_expression, queries, "host_seconds_until_full", Steps.at(NOON), NOON + 10_000)
        return {labels["host"]: labels.get("environment") for labels in result.labels}

    assert read_hosts("production") == {"db.example": None}
    assert read_hosts("staging") == {"db.example": None, "web.example": "staging"}


def test_nodes_have_their_forecasts(network):
    endpoints = bind(ENDPOINTS, network.nodes)
    app = create_app(network.store, registry=CollectorRegistry(), more_endpoints=endpoints, clock=lambda: NOON * 10**6)
    with TestClient(app, "http://localhost", headers={"X-Scope-OrgID": network.tenant}) as client:

        def ids(full_within):
            return [node["id"] for node in client.get(f"/api/v1/nodes?full_within={full_within}").json()["nodes"]]

        assert (ids("30d"), ids("3d"), ids("1d")) == (["web", "db"], ["web"], [])
        assert client.get("/api/v1/nodes/db").json()["forecasts"] == [
            {
                "resource": "disk",
                "mountpoint": "/data",
                "full_at": str((NOON + 6 * DAY) * 10**6),
                "remaining_ns": 6 * DAY * 10**6,
            }
        ]


def test_peak_within_an_hour_counts_with_its_full_height(shared_store):
    network = Network(shared_store)
    for age in range(80):
        share = 0.6 - 0.001 * age
        network.report("db", ago=age * HOUR, disks={"/": share})
        if age % 24 == 5:
            network.report("db", ago=age * HOUR + 1000, disks={"/": share + 0.35})
    network.flush()
    roll_up(network, network.tenant)

    (insight,) = anyio.run(forecast_hosts, TenantQueries(network.store, network.tenant), 7 * DAY, NOON)

    assert insight.values["seconds_to_limit"] == pytest.approx(50 * 3600, rel=0.05)


def test_insights_cover_the_hosts_of_all_batches(network, monkeypatch):
    monkeypatch.setattr(host_capacity, "_SERIES_PER_QUERY", 3)
    insights = anyio.run(forecast_hosts, TenantQueries(network.store, network.tenant), 7 * DAY, NOON)

    assert [insight.summary for insight in insights] == [
        "memory on host web.example will be full in 2d",
        "/data on host db.example will be full in 6d",
    ]


def test_scraped_disk_has_an_alert_in_a_tenant_without_agents(shared_store):
    network, history = Network(shared_store), GeneratedHistory(NOON)
    for zone, free in (("a", 2e9 * (16 - DAYS)), ("b", 1e9)):
        disk = {"job": "node", "instance": "localhost:9100", "zone": zone, "mountpoint": "/"}
        history.add_metric("", "node_filesystem_avail_bytes", free, disk)
        history.add_metric("", "node_filesystem_size_bytes", 1e11, disk)
    history.store(shared_store, network.tenant)

    anyio.run(lead, network)

    queries = TenantQueries(shared_store, network.tenant)
    result = anyio.run(evaluate_expression, queries, RULES["HostDiskFillingUp"].expr, Steps.at(NOON), NOON + 10_000)
    assert [(labels["job"], labels["host"]) for labels in result.labels] == [("node", "localhost:9100")]
    assert result.values[0, 0] == pytest.approx(2, abs=0.1)
