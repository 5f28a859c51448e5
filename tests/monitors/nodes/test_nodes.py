import anyio
import pytest
from prometheus_client import CollectorRegistry
from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.grouping import connect
from spanhouse_alerting.records.alert import Alert
from spanhouse_monitors.checks.checks_file import Peers
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.http_api import ENDPOINTS
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import bind
from starlette.testclient import TestClient

from tests.alerting.clock import NOON
from tests.monitors.nodes.reports import DAY, HOUR, MINUTE, SECOND, Network
from tests.support.loop_work import calls_per_callback


@pytest.mark.slow
def test_restarted_agent_is_one_agent_with_its_latest_settings(network):
    network.report("a", ago=HOUR, resource={"service.version": "1"})
    network.report("a", ago=HOUR - SECOND, uptime=None, resource={"service.version": "1"})
    resource = {
        "service.version": "2",
        "spanhouse.agent.location": "eu-west",
        "spanhouse.agent.address": "10.0.0.1",
        "spanhouse.agent.interval": 60_000,
        "cloud.region": "eu",
        "cloud.availability_zone": "eu-1",
        "os.type": "linux",
    }
    network.report("a", checks="v2", resource=resource)
    network.report("a", ago=MINUTE, resource=resource)
    network.report("a", ago=-DAY, checks="from a wrong clock")
    network.report("gone", ago=DAY + SECOND)
    network.report("application", resource={"service.name": "shop"})

    assert network.agents() == (
        Agent(
            id="a",
            location="eu-west",
            last_report=network.now,
            host_name="a.example",
            region="eu",
            zone="eu-1",
            address="10.0.0.1",
            os="linux",
            version="2",
            interval=60_000,
            collector="https://a.example",
            checks_version="v2",
        ),
    )


@pytest.mark.slow
def test_registry_is_cached_and_keeps_silent_agents_for_a_day(network):
    def ids(later):
        network.now += later
        return [agent.id for agent in network.agents()]

    network.report("expiring", ago=DAY - MINUTE)
    network.report("silent", ago=HOUR, resource={"spanhouse.agent.interval": "often"})
    first = network.agents()
    network.report("new")
    network.report("late", ago=HOUR)

    assert network.agents() is first
    assert network.statements == 1
    assert ids(10 * SECOND) == ["expiring", "new", "silent"]
    assert ids(MINUTE) == ["new", "silent"]
    assert ids(15 * MINUTE) == ["late", "new", "silent"]


def test_concurrent_requests_share_one_read(network):
    async def ask():
        async with anyio.create_task_group() as tasks:
            for _ in range(20):
                tasks.start_soon(network.registry.agents, network.tenant)

    anyio.run(ask)

    assert network.statements == 1


def test_tenant_is_listed_within_a_minute(network):
    def is_listed():
        return network.tenant in anyio.run(network.registry.tenants)

    assert not is_listed()
    network.report("a")
    network.flush()
    assert not is_listed()
    network.now += MINUTE
    assert is_listed()


@pytest.fixture(scope="module")
def judged(shared_store):
    network = Network(shared_store)
    network.report("fine", cpu=0.89, memory=0.5, disks={"/": 0.1}, packets=9950, errors=50)
    network.report("fine", ago=6 * MINUTE, cpu=1.0)
    network.report("spike", ago=MINUTE, cpu=0.5)
    for _ in range(9):
        network.report("spike", cpu=1.0)
    network.report("busy", cpu=0.9)
    network.report("full", memory=0.92, disks={"/": 0.5, "/data": 0.97})
    network.report("noisy", packets=990, errors=10)
    network.report("bad cable", packets=950, errors=50)
    network.report("idle", packets=3, errors=1)
    network.report("late", ago=89 * SECOND)
    network.report("frequent", ago=20 * SECOND, resource={"spanhouse.agent.interval": 1000})
    network.report("unwatched", ago=90 * SECOND)
    network.report("stopped", ago=HOUR, uptime=None)
    network.report("dead", ago=10 * MINUTE, resource={"cloud.region": "eu"})
    network.report("tie", ago=2 * MINUTE, peers={"fine": 0})
    network.report("unknown", ago=2 * MINUTE)
    network.report("w1", ago=MINUTE, peers={"dead": 1})
    network.report("w1", peers={"dead": 0, "tie": 0, "unknown": 0, "stopped": 0, "w2": 0})
    network.report("w2", peers={"dead": 0, "tie": 1, "unknown": None, "w1": 1})
    network.report("w3", peers={"dead": 1, "unknown": None, "isolated": 0, "w1": 1})
    network.report("w3", ago=3 * MINUTE, peers={"tie": 0})
    network.report("isolated", peers={"w3": 0})
    network.flush()
    return network


@pytest.mark.parametrize(
    ("name", "status", "reasons"),
    [
        ("fine", "healthy", []),
        ("spike", "healthy", []),
        ("busy", "degraded", ["CPU is 90.0% used"]),
        ("full", "unhealthy", ["file system /data is 97.0% used", "memory is 92.0% used"]),
        ("noisy", "degraded", ["1.0% of packets have errors"]),
        ("bad cable", "unhealthy", ["5.0% of packets have errors"]),
        ("idle", "healthy", []),
        ("late", "healthy", []),
        ("frequent", "healthy", []),
        ("unwatched", "not_reporting", ["no report for 90 s"]),
        ("stopped", "stopped", ["the agent was shut down"]),
        ("dead", "down", ["no report for 10 min", "2 of 3 watchers cannot reach it"]),
        ("tie", "not_reporting", ["no report for 2 min", "1 of 2 watchers cannot reach it"]),
        ("unknown", "not_reporting", ["no report for 2 min", "1 of 3 watchers cannot reach it"]),
        ("w1", "healthy", []),
        ("w3", "degraded", ["1 of 2 peers are unreachable"]),
        ("isolated", "unhealthy", ["1 of 1 peers are unreachable"]),
    ],
)
def test_status_is_the_worst_signal(judged, name, status, reasons):
    node = judged.read()[name]

    assert (node.status, node.reasons) == (status, reasons)


def test_silent_nodes_are_conditions_in_separate_incidents(judged):
    conditions = {condition.labels["instance"]: condition for condition in judged.conditions()}

    assert {name: condition.labels["alertname"] for name, condition in conditions.items()} == {
        "dead": "NodeDown",
        **dict.fromkeys(["tie", "unknown", "unwatched"], "NodeNotReporting"),
    }
    assert conditions["dead"].labels == {
        "alertname": "NodeDown",
        "severity": "error",
        "job": "spanhouse-agent",
        "instance": "dead",
        "host": "dead.example",
        "location": "office",
        "region": "eu",
    }
    assert conditions["dead"].since == NOON - 10 * MINUTE + 90 * SECOND
    assert conditions["dead"].path == "/network?node=dead"
    assert conditions["tie"].labels["severity"] == "warning"
    alerts = [[Alert(labels=item.labels, state="firing", active_at=item.since)] for item in conditions.values()]
    assert len(connect(alerts, CallGraph())) == len(alerts)


@pytest.mark.slow
def test_condition_stays_the_same_until_the_node_reports(network):
    network.report("a", ago=2 * MINUTE)
    (first,) = network.conditions()
    network.now += MINUTE
    assert network.conditions() == [first]

    network.report("a")
    network.now += 10 * SECOND
    statements = network.statements
    assert network.conditions() == []
    assert network.statements == statements + 1


@pytest.mark.slow
def test_node_stays_down_between_rare_checks_of_its_watchers(network):
    network.peers = Peers(interval="1h")
    network.report("dead", ago=2 * HOUR)
    network.report("watcher", ago=HOUR + MINUTE, peers={"dead": 0})
    network.report("watcher")

    assert [condition.labels["alertname"] for condition in network.conditions()] == ["NodeDown"]


@pytest.mark.slow
def test_node_that_reaches_no_peer_for_two_minutes_is_isolated(network):
    network.peers = Peers()
    for ago in (3 * MINUTE, 0):
        network.report("cut", ago=ago, peers={"a": 0})
        network.report("a", ago=ago, peers={"b": 1, "cut": 0, "firewalled": 0, "briefly": int(ago > 0)})
        network.report("firewalled", ago=ago, peers={"b": 1})
        network.report("widow", ago=ago, peers={"dead": 0})
    for name in ("b", "briefly"):
        network.report(name)
    network.report("dead", ago=HOUR)

    dead, cut = network.conditions()

    assert (dead.labels["alertname"], cut.labels["alertname"]) == ("NodeDown", "NodeIsolated")
    assert (cut.annotations["summary"], cut.since) == ("Node cut.example reaches none of its peers", NOON - 3 * MINUTE)
    network.now += MINUTE
    network.report("cut", peers={"a": 1})
    assert network.conditions() == [dead]


@pytest.mark.slow
def test_removed_node_has_no_condition_until_it_reports_again(network, client):
    network.report("rack/gone", ago=HOUR)
    network.report("stopped", ago=HOUR, uptime=None)
    network.report("live")
    assert len(network.conditions()) == 1

    statuses = [client.delete(f"/api/v1/nodes/{name}").status_code for name in ("rack%2Fgone", "stopped", "stopped")]

    assert statuses == [204, 204, 404]
    assert "still reports; stop it first" in client.delete("/api/v1/nodes/live").json()["detail"]
    other_process = Network(network.store)
    other_process.tenant = network.tenant
    for process in (network, other_process):
        assert (list(process.read()), process.conditions()) == (["live"], [])
    network.report("rack/gone")
    network.now += 10 * SECOND
    assert list(network.read()) == ["live", "rack/gone"]


@pytest.fixture
def client(network):
    endpoints = bind(ENDPOINTS, network.nodes)
    app = create_app(network.store, registry=CollectorRegistry(), more_endpoints=endpoints, clock=lambda: NOON * 10**6)
    with TestClient(
        app, "http://localhost", headers={"X-Scope-OrgID": network.tenant}, client=("127.0.0.1", 1)
    ) as client:
        yield client


@pytest.fixture
def get(network, client):
    def get(path, **parameters):
        network.flush()
        return client.get(path, params=parameters)

    return get


def test_locations_with_coordinates_are_listed_worst_first(network, get):
    def report(agent, location, coordinates, **options):
        resource = {"spanhouse.agent.location": location, "spanhouse.agent.coordinates": coordinates}
        network.report(agent, resource=resource, **options)

    report("a", "gulf", "0,0")
    report("b", "sydney", "-33.9,151.2")
    report("c", "sydney", "-33.9,151.2", ago=HOUR)
    for number, coordinates in enumerate(("", "north", "91,0", "nan,0", "1,2,3")):
        report(f"other-{number}", "sydney", coordinates)

    assert [tuple(site.values()) for site in get("/api/v1/locations").json()["locations"]] == [
        ("sydney", -33.9, 151.2, "not_reporting", {"not_reporting": 1, "healthy": 1}),
        ("gulf", 0, 0, "healthy", {"healthy": 1}),
    ]
    assert get("/api/v1/locations", limit=1).json()["meta"] == {"total": 2, "truncated": True}


@pytest.mark.slow
def test_nodes_are_listed_worst_first_and_filtered(network, get):
    def ids(**parameters):
        return [node["id"] for node in get("/api/v1/nodes", **parameters).json()["nodes"]]

    network.report("a", uptime=None)
    network.report("b", resource={"cloud.region": "eu", "cloud.availability_zone": "eu-1"})
    network.report("c", cpu=0.95, resource={"cloud.region": "eu", "spanhouse.agent.location": "cloud"})
    network.report("d", ago=HOUR, resource={"host.name": "Web-1"})

    assert ids() == ["d", "c", "b", "a"]
    assert [ids(region="eu"), ids(region=""), ids(zone="eu-1")] == [["c", "b"], ["d", "a"], ["b"]]
    assert [ids(location="cloud"), ids(name="web"), ids(name="d")] == [["c"], ["d"], ["d"]]
    assert get("/api/v1/nodes", limit=1).json()["meta"] == {"total": 4, "truncated": True}
    answer = get("/api/v1/nodes", region="eu", status="healthy").json()
    assert [node["id"] for node in answer["nodes"]] == ["b"]
    assert {status: count for status, count in answer["statuses"].items() if count} == {"degraded": 1, "healthy": 1}
    assert get("/api/v1/nodes", status="ill").status_code == 400


@pytest.mark.slow
def test_environment_selects_its_nodes_and_those_without_one(network, get):
    for name in ("production", "staging", ""):
        network.report(name or "shared", resource={"deployment.environment.name": name})

    answer = get("/api/v1/nodes", environment="production").json()

    assert sorted(node["id"] for node in answer["nodes"]) == ["production", "shared"]
    assert sum(answer["statuses"].values()) == 2


@pytest.mark.slow
def test_node_has_its_watchers_and_history(network, get):
    network.report("rack/a", ago=2 * HOUR, cpu=1.0)
    network.report("rack/a", ago=10 * MINUTE, cpu=0.25, disks={"/": 0.5, "/data": 0.75})
    network.report("rack/a", ago=10 * MINUTE - 30 * SECOND, cpu=0.75)
    network.report("rack/a", memory=0.5)
    network.report("b", cpu=1.0, peers={"rack/a": 1})

    node = get("/api/v1/nodes/rack%2Fa").json()

    now, earlier = str(NOON * 10**6), str((NOON - 10 * MINUTE) * 10**6)
    assert (node["status"], node["last_report"], node["interval_ns"]) == ("healthy", now, 30 * 10**9)
    assert node["watchers"] == [{"id": "b", "name": "b.example", "location": "office", "reachable": True, "at": now}]
    assert node["history"] == [
        {"at": earlier, "cpu": 0.5, "memory": None, "disk": 0.75},
        {"at": now, "cpu": None, "memory": 0.5, "disk": None},
    ]
    assert get("/api/v1/nodes/c").status_code == 404


@pytest.mark.slow
def test_event_loop_does_little_for_each_silent_node(network):
    for number in range(500):
        network.report(f"host-{number}", ago=2 * MINUTE, cpu=0.5)
    network.flush()

    with calls_per_callback() as calls:
        assert len(network.conditions()) == len(network.read()) == 500

    assert max(calls) < 15 * 500


@pytest.mark.slow
def test_machine_with_the_local_agent_and_another_is_one_host(network):
    def list_hosts():
        network.flush()
        network.now += 10 * SECOND
        return [node.agent.id for node in anyio.run(network.nodes.read_machines, network.tenant, network.now)]

    network.report("built-in", resource={"host.name": "box", "spanhouse.agent.location": "local"})
    network.report("elsewhere")
    assert list_hosts() == ["built-in", "elsewhere"]

    network.report("own", resource={"host.name": "box"})
    assert list_hosts() == ["elsewhere", "own"]

    network.report("own", uptime=None, resource={"host.name": "box"})
    assert "built-in" in list_hosts()
