from functools import partial

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_monitors.checks.state import CheckState, Vote
from spanhouse_monitors.fleet.http_api import ENDPOINTS, FleetParameters, get_fleet
from spanhouse_monitors.fleet.snapshot import build_snapshot, read_snapshot
from spanhouse_monitors.fleet.summary import summarize
from spanhouse_monitors.nodes.agent import Agent
from spanhouse_monitors.nodes.node import Node, Watcher
from spanhouse_monitors.nodes.nodes import Nodes
from spanhouse_monitors.nodes.registry import Registry
from spanhouse_query import create_app
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.tenant_queries import TenantQueries
from starlette.testclient import TestClient

from tests.monitors.upstream.tiers import CPU, MINUTE, START, Tier, point, report

NOW = START + 10_000


class FixedStates:
    def __init__(self, states):
        self._states = states

    async def states(self, _tenant, _now):
        return self._states


def node(name, region, zone, status="healthy", **more):
    return Node(agent=Agent(id=name, location=zone, last_report=0, region=region, zone=zone), status=status, **more)


def check(state, *locations):
    return CheckState(state, None, dict.fromkeys(locations, Vote("up")))


def summary_of(nodes, checks=None, level="region", min_nodes=1):
    return summarize(build_snapshot(nodes, checks or {}, {}, min_nodes).items(), level, NOW)


def local_parts(tier, **checks):
    queries = partial(TenantQueries, tier.store)
    return Nodes(Registry(tier.store, queries, clock=lambda: NOW), queries), FixedStates(checks)


def agent(name, zone, share, *more):
    return report(name, "eu", zone, point("spanhouse.agent.uptime", 1.0, START), point(CPU, share, START), *more)


async def fleet_of(tier, level, now=NOW, **checks):
    with TenantQueries(tier.store, tier.tenant).context(now) as context:
        return await get_fleet(*local_parts(tier, **checks), context, FleetParameters(level=level))


@pytest.mark.parametrize(
    ("statuses", "expected"),
    [
        (["healthy"] * 4 + ["down", "stopped"], "healthy"),
        (["healthy", "unhealthy"], "degraded"),
        (["down", "not_reporting"], "critical"),
        (["stopped"], "unknown"),
    ],
)
def test_status_of_a_group_follows_from_its_running_nodes(statuses, expected):
    (group,) = summary_of([node(str(n), "eu", "a", status) for n, status in enumerate(statuses)]).groups

    assert (group.status, group.nodes_total) == (expected, len(statuses))


def test_check_counts_once_in_each_group_from_which_it_runs():
    nodes = [node("1", "eu", "a"), node("2", "eu", "b"), node("3", "us", "c")]
    checks = {"shop": check("down", "a", "b", "c"), "mail": check("down", "a"), "idle": check("unknown")}
    regions, zones = summary_of(nodes, checks), summary_of(nodes, checks, "zone")

    assert [group.checks["down"] for group in regions.groups] == [2, 1]
    assert [group.checks["down"] for group in zones.groups] == [2, 1, 1]
    assert (zones.total.checks["down"], zones.total.checks["unknown"]) == (2, 1)


def test_watchers_are_links_between_groups_and_connectivity_inside_them():
    watcher = node("1", "eu", "a")
    nodes = [watcher, node("2", "eu", "b", watchers=[Watcher(watcher.agent, False, 0)])]
    regions, zones = summary_of(nodes), summary_of(nodes, level="zone")

    assert (regions.links, regions.groups[0].connectivity, regions.groups[0].status) == ([], 0, "degraded")
    assert [(link.source.zone, link.target.zone, link.watchers, link.reachable) for link in zones.links] == [
        ("a", "b", 1, 0)
    ]


def test_small_groups_are_merged():
    nodes = [node("1", "eu", "a"), node("2", "eu", "b"), node("3", "us", "c")]

    groups = summary_of(nodes, level="zone", min_nodes=2).groups

    assert [(group.region, group.zone, group.nodes_total) for group in groups] == [("", "", 1), ("eu", "", 2)]


@pytest.mark.anyio
@pytest.mark.slow
async def test_top_shows_what_regions_show_and_marks_it_when_they_fall_silent(store, region, top, to_top):
    peer = {"peer.id": "id-of-b1"}
    watching = point("probe.peer.success", 1.0, START, peer), point("probe.peer.duration", 0.25, START, peer)
    region.insert(agent("a1", "a", 0.5, *watching), agent("a2", "a", 1.0), agent("b1", "b", 0.25))
    checks = {"shop": check("partial", "a", "b")}
    snapshot = partial(read_snapshot, *local_parts(region, **checks))
    upstream = region.start(to_top.url, snapshot=snapshot, metrics=(), link="https://eu.example")
    await upstream.step(NOW - MINUTE)
    await upstream.step(NOW)

    below, above = await fleet_of(region, "zone", **checks), await fleet_of(top, "zone")

    origin = {"groups": {"__all__": {"is_local", "at", "age_ns", "url"}}}
    assert above.model_dump(exclude=origin) == below.model_dump(exclude=origin)
    assert [(g.zone, g.nodes["unhealthy"], g.cpu.avg, g.checks["partial"]) for g in above.groups] == [
        ("a", 1, 0.75, 1),
        ("b", 0, 0.25, 1),
    ]
    assert [(link.reachable, link.duration_ns) for link in above.links] == [(1, 250_000_000)]
    assert (below.groups[0].is_local, above.groups[0].is_local) == (True, False)

    other = Tier(store)
    other.insert(agent("a3", "a", 0.5))
    snapshot = partial(read_snapshot, *local_parts(other))
    await other.start(to_top.url, snapshot=snapshot, metrics=(), link="javascript:1").step(NOW + 10 * MINUTE)

    (group,) = (await fleet_of(top, "region", NOW + 10 * MINUTE)).groups
    assert (group.nodes_total, group.at, group.is_old, group.url) == (4, START, True, "https://eu.example")


def test_endpoint_responds_without_data_and_rejects_other_levels(region):
    app = create_app(
        region.store,
        registry=CollectorRegistry(),
        more_endpoints=bind(ENDPOINTS, *local_parts(region)),
    )
    with TestClient(app, "http://localhost", headers={"X-Scope-OrgID": region.tenant}) as client:
        fleet = client.get("/api/v1/fleet").json()
        assert (fleet["level"], fleet["groups"], fleet["total"]["status"]) == ("region", [], "unknown")
        assert client.get("/api/v1/fleet?level=rack").status_code == 400
