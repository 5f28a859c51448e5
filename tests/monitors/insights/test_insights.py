"""Insights, from OTLP requests through the rollups to the API."""

from functools import partial
from types import SimpleNamespace

import anyio
import numpy as np
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.analysis.capacity import forecast_hosts
from spanhouse_alerting.delivery import exchange
from spanhouse_monitors.fleet.snapshot import build_snapshot
from spanhouse_monitors.insights import search
from spanhouse_monitors.insights.http_api import ENDPOINTS
from spanhouse_monitors.nodes.node import Node
from spanhouse_query import create_app
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_runtime.units import DAY_MS, HOUR_MS
from starlette.testclient import TestClient

from tests.alerting.clock import NOON
from tests.monitors.upstream.tiers import Tier, storing_in
from tests.query.service import fresh_tenant
from tests.support.history import DAYS, GeneratedHistory, last_weekday, roll_up_history, store_history, unusual_night
from tests.support.metrics import counter

pytestmark = pytest.mark.slow

END = last_weekday(3, 12)


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture(scope="module")
def read(shared_store):
    app = create_app(shared_store, registry=CollectorRegistry(), more_endpoints=ENDPOINTS)
    with TestClient(app, "http://localhost") as client:

        def read(tenant, at=END):
            response = client.get(f"/api/v1/insights/overview?at={at}", headers={"X-Scope-OrgID": tenant})
            assert response.status_code == 200, response.text
            return response.json() if response.json()["progress"] == 1 else read(tenant, at)

        yield read


@pytest.fixture
def history():
    return GeneratedHistory(END)


@pytest.fixture
def examine(shared_store, read, history):
    def examine():
        history.store(shared_store, tenant := fresh_tenant())
        return read(tenant)

    return examine


def findings(overview):
    return [
        (entry["kind"], entry["measure"], *filter(None, entry["subject"].values())) for entry in overview["entries"]
    ]


@pytest.mark.parametrize(("weekday", "hour"), [(0, 9), (2, 0), (4, 17), (5, 3), (6, 23)])
def test_finds_the_faults_and_nothing_for_healthy_services(shared_store, read, weekday, hour):
    tenant, end = fresh_tenant(), last_weekday(weekday, hour)
    store_history(shared_store, tenant, end, seed=weekday)

    overview = read(tenant, end)

    assert findings(overview) == [
        ("capacity", "disk", "db", "id-of-db", "/data"),
        ("leak", "memory", "cart"),
        ("trend", "latency", "search"),
        ("unusual", "errors", "checkout"),
    ]
    assert (overview["examined"], overview["learning"]) == (13 * 3 + 11 + 4, 0)
    disk, _, trend, night = overview["entries"]
    assert disk["title"] == "/data on db runs out of disk space in 20 days"
    assert disk["summary"] == "It uses 400 GB of 500 GB, and 5 GB more each day."
    assert trend["value"] / trend["reference"] == pytest.approx(1.6, abs=0.25)
    assert int(night["start"]) // 10**6 == pytest.approx(unusual_night(end), abs=HOUR_MS)
    assert int(night["end"]) // 10**6 == pytest.approx(unusual_night(end) + 4 * HOUR_MS, abs=HOUR_MS)


def test_disk_is_full_when_the_forecast_of_its_host_says(shared_store, read, history):
    history.add_disk("db", 0.7 + 0.04 * np.maximum(DAYS - 11, 0))
    history.store(shared_store, tenant := fresh_tenant())

    (entry,) = read(tenant)["entries"]

    (forecast,) = anyio.run(forecast_hosts, TenantQueries(shared_store, tenant), 30 * DAY_MS, END)
    assert int(entry["end"]) // 10**6 == pytest.approx(forecast.end, abs=HOUR_MS)


def test_each_resource_is_compared_with_its_limit(history, examine):
    share = 0.5 + 0.02 * DAYS
    history.add_host_metric("a", "system.cpu.utilization", share)
    history.add_host_metric("a", "system.cpu.logical.count", 8)
    history.add_host_metric("b", "system.memory.utilization", share)
    history.add_host_metric("c", "container.memory.usage", share * 2e9, {"container.name": "proxy"})
    history.add_host_metric("c", "container.memory.utilization", share, {"container.name": "proxy"})
    for program in ("redis", "other"):
        history.add_host_metric("d", "process.memory.usage", share * 1e9, {"process.executable.name": program})
    pool = {"db.client.connection.pool.name": "main"}
    for instance in ({"process.pid": 1}, {"process.pid": 2}):
        for state, count in (("used", 50 * share), ("idle", 50 - 50 * share)):
            history.add_metric(
                "orders", "db.client.connection.count", count, pool | {"db.client.connection.state": state}, instance
            )
        history.add_metric("orders", "db.client.connection.max", 50, pool, instance)
    for area, kind in (("old", "heap"), ("eden", "heap"), ("code", "non_heap")):
        attributes = {"jvm.memory.pool.name": area, "jvm.memory.type": kind}
        history.add_metric("billing", "jvm.memory.used_after_last_gc", share * 2e9, attributes)
        history.add_metric("billing", "jvm.memory.limit", 2e9, attributes)
    history.add_disk("removed", np.where(DAYS < 13, share, np.nan))

    entries = examine()["entries"]

    assert {entry["title"]: entry["reference"] for entry in entries} == pytest.approx(
        {
            "a runs out of CPU in 11 days": 8,
            "b runs out of memory in 11 days": 1,
            "proxy on c runs out of memory in 11 days": 2e9,
            "The memory of redis on d seems to leak": None,
            "main on orders runs out of connections in 11 days": 50,
            "billing runs out of heap in 11 days": 4e9,
        }
    )


def test_resize_changes_the_limit_but_not_the_usage(history, examine):
    size = np.where(DAYS < 13.7, 500e9, 1000e9)
    history.add_disk("db", (450e9 + 20e9 * (DAYS - DAYS[-1])) / size, size)
    cpus = np.where(DAYS < 13, 2, 16)
    history.add_host_metric("web", "system.cpu.utilization", 2 / cpus)
    history.add_host_metric("web", "system.cpu.logical.count", cpus)

    summaries = [entry["summary"] for entry in examine()["entries"]]

    assert summaries == ["It uses 450 GB of 1 TB, and 20 GB more each day."]


def test_silent_service_is_listed_before_a_gap_in_all_data(history, examine):
    is_stored = DAYS // 1 != 9
    history.add_requests("steady", per_hour=50 * is_stored)
    history.add_requests("silent", per_hour=100 * is_stored * ~history.is_unusual_night)

    silent, gap = examine()["entries"]

    assert silent["title"] == "The traffic of silent was unusually low"
    assert "No service has data" not in silent["summary"]
    assert "No service has data" in gap["summary"]


def test_step_is_listed_once_and_an_improvement_not_at_all(history, examine):
    history.add_requests("slower", per_hour=60, milliseconds=np.where(DAYS < 10, 80, 240))
    history.add_requests("faster", per_hour=60, milliseconds=np.where(DAYS < 10, 240, 80))

    assert findings(examine()) == [("trend", "latency", "slower")]


def test_short_history_is_not_reported_as_examined(shared_store, read, history):
    tenant = fresh_tenant()
    empty = {"entries": [], "total": 0, "examined": 0, "learning": 0, "unexamined": [], "progress": 1}
    for at in (END, 0, "2200-01-01T00:00:00Z"):
        assert read(tenant, at) == empty

    history.add_requests("new", per_hour=30 * (DAYS >= 13))
    history.add_disk("new", np.where(DAYS >= 13, 0.5, np.nan))
    history.store(shared_store, tenant)

    examples = ["disk of /data on new", "errors of new", "latency of new"]
    unexamined = [{"reason": "too little history", "count": 4, "examples": examples}]
    assert read(tenant) == empty | {"learning": 4, "unexamined": unexamined}


def test_requests_share_a_long_search_and_list_the_most_urgent(shared_store, history, monkeypatch):
    monkeypatch.setattr(search, "_SERIES_PER_BATCH", 2)
    monkeypatch.setattr(search, "_MAX_ENTRIES_OF_KIND", 2)
    for index in range(8):
        history.add_disk(f"db{index}", 0.7 + 0.01 * (DAYS + index))
    history.store(shared_store, tenant := fresh_tenant())
    queries = TenantQueries(shared_store, tenant)

    async def run_one_batch():
        with queries.context(NOON) as context:
            return await search.find_insights(context.reader, END - 7 * DAY_MS, END, seconds=0)

    overviews = [anyio.run(run_one_batch) for _ in range(5)]

    assert [overview.progress for overview in overviews] == [0.25, 0.5, 0.75, 1, 1]
    assert [entry.subject.host for entry in overviews[-1].entries] == ["db7", "db6"]
    assert overviews[-1].total == overviews[-1].examined == 8


def test_upstream_instance_lists_the_insights_of_its_regions(shared_store, read, history, monkeypatch):
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", 300)
    region, top = Tier(shared_store), Tier(shared_store)
    history.add_requests("steady")
    history.add_requests("search", per_hour=60, milliseconds=80 + 4 * DAYS)
    history.add_requests("checkout", per_hour=100, error_ratio=np.where(history.is_unusual_night, 0.4, 0.005))
    history.store(shared_store, region.tenant)

    async def snapshot(reader, min_nodes):
        days = (reader.now // 10**6 - END) / DAY_MS
        if days < -2.5:  # the hosts exist from the first hourly step
            return build_snapshot([], {}, {}, min_nodes)
        agents = [SimpleNamespace(id=zone, region="eu", zone=zone, location=zone) for zone in "ab"]
        nodes = [
            Node(agent=agents[0], status="healthy", cpu=0.3, disk=0.8 + 0.04 * days),
            Node(agent=agents[1], status="healthy", disk=0.1),
        ]
        return build_snapshot(nodes, {}, {}, min_nodes)

    async def send(upstream):
        # Requests are sent for the time since the last step, but the state of hosts only for the present.
        for hours_ago in (*range(14 * 24, 60, -24), *range(60, -1, -1)):
            await upstream.step(END - hours_ago * HOUR_MS + 10_000)

    with storing_in(top) as recipient:
        anyio.run(send, region.start(recipient.url, snapshot=snapshot))
    roll_up_history(shared_store, top.tenant)

    overview = read(top.tenant)
    assert findings(overview) == [
        ("capacity", "disk", "eu"),
        ("trend", "latency", "search", "eu"),
        ("unusual", "errors", "checkout", "eu"),
    ]
    disk, *changes = overview["entries"]
    assert disk["summary"] == "Its fullest disk uses 80%, and 4% more each day."
    assert [entry["chart"] for entry in changes] == [entry["chart"] for entry in read(region.tenant)["entries"]]


def summaries(overview):
    return {entry["title"]: entry["summary"] for entry in overview["entries"]}


def test_gap_of_the_only_service_is_listed(history, examine):
    history.add_requests("only", per_hour=30 * (DAYS < 13.5))

    assert findings(examine()) == [("unusual", "traffic", "only")]


def test_outage_is_listed_without_a_healthy_history(history, examine):
    history.add_requests("new", per_hour=60 * (DAYS >= 13.75), error_ratio=1)
    history.add_requests("daily", error_ratio=DAYS % 1 < 0.1)

    assert sorted(findings(examine())) == [("unusual", "errors", "daily"), ("unusual", "errors", "new")]


def test_heap_is_judged_after_collections(history, examine):
    garbage = 7e7 * (DAYS % 3)
    for service, live in (("healthy", 2e7), ("leaking", 2e7 + 1e7 * DAYS)):
        history.add_metric(f"{service}-node", "v8js.memory.heap.used", live + garbage)
        history.add_metric(service, "jvm.memory.used", live + 2e7 * DAYS)
        history.add_metric(service, "jvm.memory.used_after_last_gc", live)
    history.add_metric("uncollected", "jvm.memory.used", 1e7 * (1 + DAYS))
    for pool, amount in (("G1 Old Gen", 0), ("G1 Survivor Space", 1e6 * DAYS)):
        history.add_metric("uncollected", "jvm.memory.used_after_last_gc", amount, {"jvm.memory.pool.name": pool})

    overview = examine()

    assert sorted(findings(overview)) == [("leak", "heap", "leaking"), ("leak", "heap", "leaking-node")]
    assert "restart" not in str(summaries(overview))
    assert overview["unexamined"] == [
        {"reason": "no full garbage collection", "count": 1, "examples": ["heap of uncollected"]}
    ]


def test_restart_is_claimed_only_if_the_process_changed(history, examine):
    memory = 2e8 + 2e8 * (DAYS % 3)
    history.add_metric("same", "process.memory.usage", memory)
    for run in range(5):
        values, started = np.where(run == DAYS // 3, memory, np.nan), int(history.hours[72 * run])
        history.add_metric(
            "restarted", "process.memory.usage", values, kind=partial(counter, monotonic=False), started=started
        )

    claims = {entry["subject"]["service"]: "restart" in entry["summary"] for entry in examine()["entries"]}

    assert claims == {"same": False, "restarted": True}


def test_pool_is_judged_by_its_time_at_the_limit(history, examine):
    for service, full_samples in (("bursty", 1), ("exhausted", 5)):
        used = np.where(np.arange(20 * DAYS.size) % 20 < full_samples, 10, 1)
        history.add_metric(service, "db.client.connection.count", used)
        history.add_metric(service, "db.client.connection.max", 10)
    history.add_metric("unlimited", "db.client.connection.count", 5)

    overview = examine()

    (entry,) = overview["entries"]
    assert entry["title"] == "exhausted has run out of connections"
    assert entry["summary"].endswith("It was at its limit for 18 of the last 72 hours.")
    assert overview["unexamined"] == [{"reason": "no limit", "count": 1, "examples": ["connections of unlimited"]}]


def test_one_exhausted_pool_is_listed_among_replicas_with_daily_releases(history, examine):
    for day in range(11, 14):
        for replica in range(8):
            used = np.where(day == DAYS // 1, 1 if replica else 10, np.nan)
            process = {"service.instance.id": f"{day}-{replica}"}
            history.add_metric("shop", "db.client.connection.count", used, resource=process)
            history.add_metric("shop", "db.client.connection.max", 10 + 0 * used, resource=process)

    assert [entry["title"] for entry in examine()["entries"]] == ["shop has run out of connections"]


def test_full_cleaned_and_silent_disks_are_named(history, examine):
    history.add_disk("full", np.where(DAYS < 11, 0.6, 1))
    history.add_disk("cleaned", 0.19 + 0.03 * DAYS + 0.35 * (DAYS < 12))
    history.add_disk("rescued", np.where(DAYS < 13, 1, 0.5))
    history.add_disk("silent", np.where(DAYS < 13, 0.9, np.nan))

    overview = examine()

    assert list(summaries(overview)) == [
        "/data on full has run out of disk space",
        "/data on cleaned runs out of disk space in 13 days",
        "/data on rescued was out of disk space",
    ]
    assert overview["unexamined"] == [{"reason": "no recent data", "count": 1, "examples": ["disk of /data on silent"]}]


@pytest.mark.parametrize("exact", ["system.memory.utilization", "system.memory.limit"])
def test_shared_memory_does_not_delay_the_forecast(shared_store, read, history, exact):
    share, host = 0.5 + 0.02 * DAYS, {"host.name": "db"}
    for state, amount in (("used", 1e9 * share), ("free", 1e7), ("cached", 1e9 * (1.25 - share))):
        history.add_metric("", "system.memory.usage", amount, {"state": state}, host)
    values, attributes = (1e9, {}) if exact.endswith("limit") else (share, {"state": "used"})
    history.add_metric("", exact, values, attributes, host)
    history.store(shared_store, tenant := fresh_tenant())

    (forecast,) = anyio.run(forecast_hosts, TenantQueries(shared_store, tenant), 30 * DAY_MS, END)

    assert forecast.summary == "memory on host db will be full in 11d"
    assert list(summaries(read(tenant))) == ["db runs out of memory in 11 days"]


def test_scraped_and_collected_metrics_are_examined(shared_store, read, history):
    share = 0.5 + 0.02 * DAYS
    history.add_host_metric("with-agent", "system.memory.utilization", 0.5)
    for host in ("scraped", "with-agent"):
        target = {"job": "node", "instance": f"{host}:9100"}
        history.add_metric("", "node_uname_info", 1, target | {"nodename": host})
        for mountpoint, free, read_only in (("/", 1 - share, 0), ("/image", 0, 1)):
            for name, values in (("avail_bytes", 1e9 * free), ("size_bytes", 1e9), ("readonly", read_only)):
                history.add_metric("", f"node_filesystem_{name}", values, target | {"mountpoint": mountpoint})
        history.add_metric("", "node_memory_MemAvailable_bytes", 1e9 * (1 - share), target)
        history.add_metric("", "node_memory_MemTotal_bytes", 1e9, target)
        for mode, time in (("user", share), ("idle", 1 - share)):
            seconds = np.repeat(1800 * time, 2).cumsum()
            history.add_metric("", "node_cpu_seconds_total", seconds, target | {"mode": mode}, kind=counter)
    for instance, memory in (("large:80", 9e9), ("leaking:80", 1e9 * share)):
        history.add_metric("", "process_resident_memory_bytes", memory, {"job": "api", "instance": instance})
    collector = {"host.name": "collected"}
    for state, amount in (("used", 1e9 * share), ("free", 1e9 * (1 - share))):
        history.add_metric("", "system.filesystem.usage", amount, {"state": state, "mountpoint": "/"}, collector)
        history.add_metric("", "system.memory.usage", amount, {"state": state}, collector)
    history.add_metric("", "process.memory.usage", 1e9 * share, resource=collector | {"process.executable.name": "db"})
    history.store(shared_store, tenant := fresh_tenant())

    forecasts = anyio.run(forecast_hosts, TenantQueries(shared_store, tenant), 30 * DAY_MS, END)

    # The agent reports only the memory of its host.
    assert sorted(forecast.summary for forecast in forecasts) == [
        f"{part} on host {host} will be full in 11d"
        for part in ("/", "memory")
        for host in ("collected", "scraped:9100", "with-agent:9100")
        if (part, host) != ("memory", "with-agent:9100")
    ]
    assert set(summaries(read(tenant))) == {
        "/ on with-agent:9100 runs out of disk space in 11 days",
        "with-agent:9100 runs out of CPU in 11 days",
        "/ on scraped:9100 runs out of disk space in 11 days",
        "scraped:9100 runs out of memory in 11 days",
        "scraped:9100 runs out of CPU in 11 days",
        "The memory of api seems to leak",
        "/ on collected runs out of disk space in 11 days",
        "collected runs out of memory in 11 days",
        "The memory of db on collected seems to leak",
    }
