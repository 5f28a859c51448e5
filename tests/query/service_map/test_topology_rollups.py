"""The topology from the rollups by resource equals the one that is computed from spans."""

import random
from dataclasses import replace
from functools import partial

import pytest
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges import resources
from spanhouse_query.service_map.resource_rollup import RolledMinutes
from spanhouse_storage import QueryTimeout
from spanhouse_storage.pool import QueryPool

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.query.service_map.instances import Instance, Traffic
from tests.query.service_map.rollup_inputs import feed
from tests.support.call_graphs import call_graph
from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND

pytestmark = pytest.mark.usefixtures("empty_tables")

MINUTE = 60 * SECOND
END = NOW // MINUTE * MINUTE - 10 * MINUTE
START = END - 3 * MINUTE
WEB, OTHER_WEB = Instance("web", "w0", "north"), Instance("web", "w1", "south")
CART, OTHER_CART = Instance("cart", "c0", "north"), Instance("cart", "c1", "south")
RESTARTED_CART = Instance("cart", "c0", "north", (("process.pid", "2"),))
AGENT = Instance("spanhouse-agent", "a0", "north")


@pytest.fixture(autouse=True)
def _roll_up_small_minutes(monkeypatch):
    monkeypatch.setattr(resources, "MIN_CALLS", 3)


def send_traffic(service, *, trace_state=""):
    """Send six minutes. The regions exchange calls only in the first three, and the fifth has a single call."""
    traffic = Traffic()
    for minute in (-3, -2, -1, 0, 2):
        at = START + minute * MINUTE
        traffic.requests(WEB, at, 5, took=(20 + minute) * MILLISECOND)
        traffic.calls(WEB, CART, at + SECOND, 12, failed=3, took=(10 + minute) * MILLISECOND)
        traffic.calls(WEB, RESTARTED_CART, at + SECOND, 2, took=0)
        traffic.calls(OTHER_WEB, OTHER_CART, at, 11)
        traffic.calls(AGENT, WEB, at, 2)
        traffic.queries(CART, "postgresql", at, 4, failed=1)
        traffic.messages(CART, "orders", WEB, at, 3)
        traffic.alive(Instance("batch", "b0"), at + 7 * SECOND)
        if minute < 0:
            traffic.calls(WEB, OTHER_CART, at, 10)
    traffic.calls(WEB, CART, START + MINUTE)
    for spans in traffic.spans.values():
        for span in spans:
            span.trace_state = trace_state
    tenant = fresh_tenant()
    service.feed(traffic.exports(), tenant=tenant)
    return tenant


def read_topology(service, tenant, **parameters):
    """Return the sources of a topology, and the rest without example traces, which depend on the rows."""
    topology = service.get("/api/v1/topology", {"from": START, "to": END, "slow": "1s", **parameters}, tenant=tenant)
    meta = topology.pop("meta")
    for edge in topology["edges"]:
        assert edge.pop("exemplars")
    for partition in topology["partitions"]:
        for calls in partition["lost"]:
            assert calls.pop("trace")
    return meta["tiers"], topology | {name: meta.get(name) for name in ("completeness", "sampling")}


def read_from_spans(service, tenant, **parameters):
    async def read_no_minutes(*_):
        return RolledMinutes()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(RolledMinutes, "read", read_no_minutes)
        tiers, topology = read_topology(service, tenant, **parameters)
    assert tiers == ["raw"]
    return topology


@pytest.mark.slow
def test_busy_minutes_come_from_rollups_and_others_from_spans(service):
    tenant = send_traffic(service)
    roll_up(service)

    tiers, topology = read_topology(service, tenant)

    assert (tiers, topology) == (["raw", "minute"], read_from_spans(service, tenant))
    assert [partition["parts"] for partition in topology["partitions"]] == [[["c0", "w0"], ["c1", "w1"]]]
    (cart,) = (node for node in topology["nodes"] if node["name"] == "c0")
    assert (cart["requests"], cart["errors"], cart["latency_ns"]["max"]) == (29, 6, 12 * MILLISECOND)
    for parameters in ({"group_by": "cloud.region", "to": START + MINUTE}, {"from": END - MINUTE}):
        expected = read_from_spans(service, tenant, **parameters)
        assert read_topology(service, tenant, **parameters) == (["minute"], expected)


@pytest.mark.slow
@pytest.mark.parametrize("memory", [None, 20_000], ids=["whole minutes", "slices"])
def test_random_calls_are_equal(service, monkeypatch, memory):
    monkeypatch.setattr(resources, "MIN_CALLS", 1)
    if memory:
        monkeypatch.setattr("tests.query.edge_rollup.RollupConfig", partial(RollupConfig, matching=memory))
    tenant, rnd = fresh_tenant(), random.Random(5)
    spans = call_graph(rnd, traces=25, minutes=3, skew=1)
    for _, span in spans:  # rates in a range that has not ended depend on the time of the request
        span.start_time_unix_nano -= 60 * MINUTE
        span.end_time_unix_nano -= 60 * MINUTE
    feed(service, tenant, rnd, spans)
    roll_up(service)
    first = min(span.start_time_unix_nano for _, span in spans)
    window = {"from": first, "to": first + 30 * MINUTE}

    tiers, topology = read_topology(service, tenant, **window)

    assert "minute" in tiers
    assert topology == read_from_spans(service, tenant, **window)


@pytest.mark.slow
def test_sampled_spans_count_for_several(service):
    tenant = send_traffic(service, trace_state="ot=th:c")
    roll_up(service)

    tiers, topology = read_topology(service, tenant)

    assert (tiers, topology) == (["raw", "minute"], read_from_spans(service, tenant))
    assert [node["requests"] for node in topology["nodes"] if node["name"] == "c0"] == [4 * 29]


@pytest.mark.slow
def test_late_spans_count_before_and_after_the_next_rollup(service):
    tenant = send_traffic(service)
    roll_up(service)
    read_topology(service, tenant, to=START + MINUTE)
    late = Traffic()
    late.calls(WEB, replace(CART, id="c2"), START, 4)
    service.feed(late.exports(), tenant=tenant)

    expected = read_from_spans(service, tenant, to=START + MINUTE)
    assert "c2" in {edge["server"] for edge in expected["edges"]}
    assert read_topology(service, tenant, to=START + MINUTE) == (["raw"], expected)
    roll_up(service)
    assert read_topology(service, tenant, to=START + MINUTE) == (["minute"], expected)


@pytest.mark.slow
@pytest.mark.parametrize("is_listed", [False, True], ids=["before the request", "during the request"])
@pytest.mark.parametrize(
    ("table", "rows"), [("resource_edges_1m", "server_type = 'database'"), ("resource_requests_1m", "service = 'web'")]
)
def test_spans_replace_an_incomplete_rollup(service, monkeypatch, table, rows, is_listed):
    tenant = send_traffic(service)
    roll_up(service)
    expected, list_minutes = read_from_spans(service, tenant), RolledMinutes.read

    def delete():
        service.store.command(f"DELETE FROM {service.store.layout.local_table(table)} WHERE {rows}")

    async def list_and_delete(*arguments):
        minutes = await list_minutes(*arguments)
        delete()
        return minutes

    if is_listed:
        monkeypatch.setattr(RolledMinutes, "read", list_and_delete)
    else:
        delete()

    assert read_topology(service, tenant) == (["raw"], expected)


@pytest.mark.slow
@pytest.mark.parametrize("failing_table", ["resource_edges_1m", "resource_requests_1m"])
def test_failure_does_not_stop_the_service_map(service, monkeypatch, failing_table):
    tenant, insert = send_traffic(service), QueryPool.insert

    async def insert_or_fail(pool, table, *arguments, **options):
        if table == failing_table:
            raise QueryTimeout("the insert took too long")
        await insert(pool, table, *arguments, **options)

    monkeypatch.setattr(QueryPool, "insert", insert_or_fail)
    roll_up(service)

    published = service.store.rows(
        "SELECT DISTINCT minute FROM edge_versions_1m WHERE tenant = {t:String}", {"t": tenant}
    )
    assert len(published) == 6
    assert read_topology(service, tenant) == (["raw"], read_from_spans(service, tenant))


@pytest.mark.slow
def test_minutes_with_too_many_edges_are_not_stored(service, monkeypatch):
    monkeypatch.setattr(resources, "MAX_EDGES", 2)
    tenant = send_traffic(service)
    roll_up(service)

    assert read_topology(service, tenant)[0] == ["raw"]
