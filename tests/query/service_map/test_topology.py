import pytest
from spanhouse_query.service_map.topology.health import judge_region

from tests.query.service_map.instances import Instance, Traffic
from tests.support.clock import NOW
from tests.support.spans import MILLISECOND, SECOND

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 25) * MINUTE
END = START + 20 * MINUTE
LATE = END - MINUTE
BEFORE = START - MINUTE
RANGE = {"from": START, "to": END}
TOPOLOGY = "/api/v1/topology"

WEB = Instance("web", "w", "north")
CART = Instance("cart", "c", "north")
MAIL = Instance("mail", "m", "south")


def node(topology, name):
    (node,) = (node for node in topology["nodes"] if node["name"] == name)
    return dict(node)


def statuses(topology):
    return {node["name"]: node["status"] for node in topology["nodes"]}


@pytest.mark.slow
def test_node_describes_an_instance(service, tenant):
    instance = Instance("cart", "c1", "north", (("cloud.availability_zone", "north-a"), ("host.name", "box")))
    traffic = Traffic()
    traffic.calls(WEB, instance, START + 15 * MINUTE, 3)
    traffic.alive(instance, LATE)
    service.feed(traffic.exports(), tenant=tenant, received_at=START + 16 * MINUTE)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    cart = node(topology, "c1")
    assert (cart["type"], cart["services"], cart["named_by_service"]) == ("service", ["cart"], False)
    assert cart["location"] == {"region": "north", "zone": "north-a", "host": "box"}
    assert (cart["first_seen"], cart["last_seen"]) == (str(START + 16 * MINUTE), str(LATE))
    assert (cart["requests"], cart["errors"], cart["latency_ns"]["p95"]) == (3, 0, MILLISECOND)
    assert (cart["status"], cart["reasons"]) == ("healthy", [])
    assert [(edge["client"], edge["server"], edge["calls"]) for edge in topology["edges"]] == [("w", "c1", 3)]
    assert topology["meta"]["tier"] == "raw"
    assert topology["previous"] == {"from": str(START - 20 * MINUTE), "to": str(START)}


@pytest.mark.slow
def test_first_seen_is_kept_after_a_restart(service, tenant):
    for start, version in ((START - 60 * MINUTE, "1"), (LATE, "2")):
        traffic = Traffic()
        traffic.alive(Instance("cart", "c1", "north", (("service.version", version),)), start)
        service.feed(traffic.exports(), tenant=tenant, received_at=start)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    assert node(topology, "c1")["first_seen"] == str(START - 60 * MINUTE)


@pytest.mark.slow
def test_peer_without_instance_id_is_named_by_its_service(service, tenant):
    traffic = Traffic()
    traffic.calls(Instance("web"), CART, LATE)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    assert [(edge["client"], edge["server"]) for edge in topology["edges"]] == [("web", "c")]
    assert [(node["name"], node["named_by_service"]) for node in topology["nodes"]] == [("c", False), ("web", True)]


@pytest.mark.slow
def test_equal_instance_ids_of_two_services_are_two_nodes(service, tenant):
    traffic = Traffic()
    traffic.calls(Instance("web", "0"), Instance("cart", "0"), LATE)
    service.feed(traffic.exports(), tenant=tenant)

    by_instance = service.get(TOPOLOGY, RANGE, tenant=tenant)
    by_host = service.get(TOPOLOGY, {**RANGE, "group_by": "service.name"}, tenant=tenant)

    assert [(edge["client"], edge["server"]) for edge in by_instance["edges"]] == [("web/0", "cart/0")]
    assert [node["name"] for node in by_host["nodes"]] == ["cart", "web"]


@pytest.mark.slow
def test_group_by_and_region_by_select_attributes(service, tenant):
    web = Instance("web", "w1", extra=(("host.name", "box"), ("cloud.availability_zone", "a")))
    two = Instance("cart", "c1", extra=(("host.name", "box"), ("cloud.availability_zone", "a")))
    traffic = Traffic()
    traffic.calls(web, two, LATE)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(
        TOPOLOGY, {**RANGE, "group_by": "host.name", "region_by": "cloud.availability_zone"}, tenant=tenant
    )

    (box,) = topology["nodes"]
    assert (box["name"], box["services"], box["location"]["region"]) == ("box", ["cart", "web"], "a")
    assert [(edge["client"], edge["server"]) for edge in topology["edges"]] == [("box", "box")]
    assert [region["region"] for region in topology["regions"]] == ["a"]


@pytest.mark.slow
def test_location_is_that_of_the_latest_span(service, tenant):
    traffic = Traffic()
    traffic.alive(Instance("web", "w", "south"), START + 12 * MINUTE)
    traffic.alive(Instance("web", "w", "north"), START + 11 * MINUTE)
    service.feed(traffic.exports(), tenant=tenant)

    (web,) = service.get(TOPOLOGY, {**RANGE, "to": START + 13 * MINUTE}, tenant=tenant)["nodes"]

    assert web["location"]["region"] == "south"


@pytest.mark.slow
def test_status_depends_on_errors_latency_and_silence(service, tenant):
    traffic = Traffic()
    traffic.requests(Instance("s", "replaced"), START - 120 * MINUTE, 10, took=100 * MILLISECOND)
    traffic.requests(Instance("s", "fine"), LATE, 100, failed=4, took=199 * MILLISECOND)
    traffic.requests(Instance("s", "failing"), LATE, 100, failed=5)
    traffic.requests(Instance("s", "broken"), LATE, 100, failed=25)
    traffic.requests(Instance("s", "slow"), LATE, 10, took=200 * MILLISECOND)
    traffic.requests(Instance("s", "few"), LATE, 9, failed=9, took=SECOND)
    traffic.alive(Instance("s", "quiet"), START + 10 * MINUTE)
    traffic.alive(Instance("s", "gone"), BEFORE)
    traffic.queries(Instance("s", "fine"), "redis", LATE, 10, failed=3)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    assert statuses(topology) == {
        "fine": "healthy",
        "failing": "degraded",
        "broken": "unhealthy",
        "slow": "degraded",
        "few": "healthy",
        "quiet": "degraded",
        "gone": "unhealthy",
        "redis": "unhealthy",
        "user": "unknown",
    }
    assert {node["name"]: node["state"] for node in topology["nodes"]} == {
        **dict.fromkeys(("fine", "few"), "healthy"),
        **dict.fromkeys(("failing", "broken", "redis"), "failing"),
        **dict.fromkeys(("quiet", "gone"), "silent"),
        "slow": "slower",
        "user": "unknown",
    }
    reasons = {node["name"]: node["reasons"] for node in topology["nodes"] if node["reasons"]}
    assert reasons == {
        "failing": ["5.0% of 100 requests failed"],
        "broken": ["25.0% of 100 requests failed"],
        "slow": ["p95 is 200 ms, usually 100 ms"],
        "quiet": ["no span for 10 min"],
        "gone": ["no span for 21 min"],
        "redis": ["30.0% of 10 requests failed"],
    }
    network = topology["network"]
    assert [network[f"{name}_peers"] for name in ("total", "healthy", "degraded", "unhealthy")] == [7, 2, 3, 2]
    medians = [199, 1, 1, 200, 1000]
    assert network["average_latency_ns"] == sum(medians) * MILLISECOND // len(medians)
    assert network["last_updated"] == str(END)


@pytest.mark.slow
def test_slow_and_min_calls_set_the_thresholds(service, tenant):
    traffic = Traffic()
    traffic.requests(Instance("s", "one"), LATE, 3, took=30 * MILLISECOND)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, {**RANGE, "slow": "30ms", "min_calls": 3}, tenant=tenant)

    assert statuses(topology)["one"] == "degraded"
    assert node(topology, "one")["reasons"] == ["p95 is 30 ms, 30 ms or more"]
    assert statuses(service.get(TOPOLOGY, {**RANGE, "min_calls": 3}, tenant=tenant))["one"] == "healthy"


@pytest.mark.slow
def test_peer_is_healthy_until_five_minutes_after_its_last_span(service, tenant):
    traffic = Traffic()
    traffic.alive(WEB, END - 3 * MINUTE)
    service.feed(traffic.exports(), tenant=tenant)

    (web,) = service.get(TOPOLOGY, {"from": END - 2 * MINUTE, "to": END}, tenant=tenant)["nodes"]

    assert (web["status"], web["requests"], web["centrality"], web["cluster"]) == ("healthy", 0, None, None)


@pytest.mark.slow
def test_peer_whose_calls_all_fail_is_degraded(service, tenant):
    traffic = Traffic()
    traffic.queries(WEB, "redis", LATE, 10, failed=10)
    traffic.queries(CART, "redis", LATE, 10, failed=9)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    web, cart = node(topology, "w"), node(topology, "c")
    assert (web["neighbours"], web["reachable"], web["status"], web["state"]) == (1, 0, "degraded", "failing")
    assert web["reasons"] == ["no call between it and any of its neighbours (1) succeeds"]
    assert (cart["neighbours"], cart["reachable"], cart["status"]) == (1, 1, "healthy")
    assert topology["network"]["connectivity"] == 0.5


@pytest.mark.slow
def test_regions_have_health_and_connectivity(service, tenant):
    """In the north one is well, one fails and one is cut off; one of two links works, and the one across."""
    failing = Instance("cart", "b", "north")
    traffic = Traffic()
    traffic.calls(WEB, CART, BEFORE, 10)
    traffic.alive(CART, LATE)
    traffic.calls(WEB, failing, LATE, 20, failed=19)
    traffic.calls(WEB, MAIL, LATE, 1)
    traffic.alive(Instance("batch", "x"), LATE)
    service.feed(traffic.exports(), tenant=tenant)

    north, south, nowhere = service.get(TOPOLOGY, RANGE, tenant=tenant)["regions"]

    assert north == {
        "region": "north",
        "status": "critical",
        "total_peers": 3,
        "healthy_peers": 1,
        "health_ratio": 1 / 3,
        "connectivity": 0.5,
        "cross_region_health": 1.0,
        "last_assessed": str(END),
    }
    assert (south["region"], south["status"], south["connectivity"], south["cross_region_health"]) == (
        "south",
        "healthy",
        1.0,
        1.0,
    )
    assert (nowhere["region"], nowhere["status"], nowhere["cross_region_health"]) == (None, "healthy", None)


@pytest.mark.parametrize(
    ("health_ratio", "connectivity", "status"),
    [
        (0.8, 0.9, "healthy"),
        (0.79, 1.0, "degraded"),
        (1.0, 0.89, "degraded"),
        (0.5, 0.0, "degraded"),
        (0.0, 0.7, "degraded"),
        (0.49, 0.69, "critical"),
    ],
)
def test_region_status(health_ratio, connectivity, status):
    assert judge_region(health_ratio, connectivity) == status


@pytest.mark.slow
def test_lost_calls_between_present_peers_are_a_partition(service, tenant):
    traffic = Traffic()
    traffic.calls(WEB, CART, BEFORE - MINUTE, 7)
    traffic.calls(CART, WEB, BEFORE, 5)
    for instance in (WEB, CART):
        traffic.requests(instance, LATE, 1)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)
    cautious = service.get(TOPOLOGY, {**RANGE, "min_calls": 13}, tenant=tenant)

    (partition,) = topology["partitions"]
    assert (partition["parts"], partition["calls"], partition["last_minute"]) == ([["c"], ["w"]], 12, str(BEFORE))
    traces = {span.trace_id.hex(): span.start_time_unix_nano for spans in traffic.spans.values() for span in spans}
    assert [(call["client"], call["calls"], call["minute"], traces[call["trace"]]) for call in partition["lost"]] == [
        ("w", 7, str(BEFORE - MINUTE), BEFORE - MINUTE),
        ("c", 5, str(BEFORE), BEFORE),
    ]
    assert cautious["partitions"] == []


@pytest.mark.slow
def test_sampled_calls_are_weighted_but_thresholds_count_stored_calls(service, tenant):
    traffic = Traffic()
    traffic.calls(WEB, CART, BEFORE, 5)
    traffic.alive(WEB, LATE)
    traffic.requests(CART, LATE, 5, failed=5)
    for spans in traffic.spans.values():
        for item in spans:
            item.trace_state = "ot=th:c"
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, {**RANGE, "min_calls": 5}, tenant=tenant)
    cautious = service.get(TOPOLOGY, {**RANGE, "min_calls": 6}, tenant=tenant)

    (partition,) = topology["partitions"]
    assert (partition["calls"], partition["lost"][0]["calls"]) == (20, 20)
    cart = node(topology, "c")
    assert (cart["requests"], cart["errors"], cart["latency_ns"]["n"]) == (20, 20, 5)
    assert (cart["status"], node(cautious, "c")["status"]) == ("unhealthy", "healthy")
    assert topology["meta"]["sampling"] == {"stored": 5, "adjusted": 20}
    assert cautious["partitions"] == []


@pytest.mark.slow
def test_queue_connects_senders_and_receivers(service, tenant):
    late = Instance("web", "v")
    traffic = Traffic()
    traffic.messages(WEB, "jobs", MAIL, BEFORE, 10)
    traffic.messages(late, "jobs", MAIL, BEFORE, 10)
    traffic.messages(WEB, "jobs", None, LATE)
    traffic.messages(late, "jobs", None, LATE)
    traffic.alive(MAIL, LATE)
    service.feed(traffic.exports(), tenant=tenant)

    (partition,) = service.get(TOPOLOGY, RANGE, tenant=tenant)["partitions"]

    assert partition["parts"] == [["v", "w"], ["m"]]
    assert [(call["client"], call["server"], call["calls"]) for call in partition["lost"]] == [("jobs", "m", 20)]


@pytest.mark.slow
def test_queue_without_receivers_connects_nobody(service, tenant):
    traffic = Traffic()
    traffic.calls(WEB, CART, BEFORE, 10)
    for at in (BEFORE, LATE):
        for instance in (WEB, CART):
            traffic.messages(instance, "audit", None, at, 10)
    service.feed(traffic.exports(), tenant=tenant)

    (partition,) = service.get(TOPOLOGY, RANGE, tenant=tenant)["partitions"]

    assert (partition["parts"], partition["calls"]) == ([["c"], ["w"]], 10)


@pytest.mark.slow
@pytest.mark.parametrize("case", ["database", "gone", "still, over another", "nobody received", "failing"])
def test_no_partition(service, tenant, case):
    traffic = Traffic()
    for instance in (WEB, CART):
        traffic.alive(instance, LATE)
    if case == "database":
        for instance in (WEB, CART):
            traffic.queries(instance, "redis", BEFORE, 10)
    if case == "gone":
        traffic.calls(MAIL, WEB, BEFORE, 10)
        traffic.calls(MAIL, CART, BEFORE, 10)
    if case == "still, over another":
        traffic.calls(WEB, CART, BEFORE, 10)
        traffic.calls(WEB, MAIL, LATE)
        traffic.calls(CART, MAIL, LATE)
    if case == "nobody received":
        for instance in (WEB, CART):
            traffic.messages(instance, "jobs", None, BEFORE, 10)
    if case == "failing":
        traffic.calls(WEB, CART, BEFORE, 10)
        traffic.calls(WEB, CART, LATE, failed=1)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, RANGE, tenant=tenant)

    assert topology["partitions"] == []


@pytest.mark.slow
def test_topology_at_an_instant(service, tenant):
    traffic = Traffic()
    traffic.calls(WEB, CART, START + 5 * MINUTE)
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, {"at": START + 6 * MINUTE, "window": "2m"}, tenant=tenant)

    assert len(topology["edges"]) == 1
    assert topology["meta"]["effective"] == {"from": str(START + 4 * MINUTE), "to": str(START + 6 * MINUTE)}
    assert topology["previous"] == {"from": str(START + 2 * MINUTE), "to": str(START + 4 * MINUTE)}


@pytest.mark.slow
def test_unfinished_range_is_compared_with_a_window_of_the_elapsed_length(service, tenant):
    topology = service.get(TOPOLOGY, {"from": "now-10m", "to": "now+1h"}, tenant=tenant)

    start, end = (int(topology["previous"][name]) for name in ("from", "to"))
    assert (end - start) // MINUTE in (10, 11, 12)
    assert topology["meta"]["effective"]["from"] == str(end)


@pytest.mark.slow
def test_caller_with_older_spans_is_a_node(service, tenant):
    """A call belongs to the minute of its callee, and its caller may have started fifteen minutes earlier."""
    traffic = Traffic()
    traffic.calls(WEB, CART, START)
    (server,) = traffic.spans[CART]
    server.start_time_unix_nano += 10 * MINUTE
    server.end_time_unix_nano += 10 * MINUTE
    service.feed(traffic.exports(), tenant=tenant)

    topology = service.get(TOPOLOGY, {"from": START + 10 * MINUTE, "to": START + 12 * MINUTE}, tenant=tenant)

    assert statuses(topology) == {"w": "healthy", "c": "healthy"}
    assert (node(topology, "w")["last_seen"], node(topology, "w")["requests"]) == (None, 0)


@pytest.mark.slow
def test_topology_is_drawn_for_graphviz_and_mermaid(service, tenant):
    odd = Instance('the "cart" \\ <1>', region="south")
    traffic = Traffic()
    traffic.calls(WEB, odd, LATE, 10, failed=1, took=100 * MILLISECOND)
    traffic.calls(WEB, CART, BEFORE, 10)
    traffic.alive(CART, LATE)
    traffic.requests(Instance("batch"), LATE, 1, took=SECOND)
    traffic.alive(Instance("old"), BEFORE)
    service.feed(traffic.exports(), tenant=tenant)

    dot = service.response(TOPOLOGY, {**RANGE, "format": "dot"}, tenant=tenant)
    mermaid = service.response(TOPOLOGY, {**RANGE, "format": "mermaid"}, tenant=tenant)

    assert dot.headers["content-type"].startswith("text/vnd.graphviz")
    assert dot.text.splitlines() == [
        "digraph topology {",
        "  rankdir=LR;",
        "  node [shape=circle, style=filled, fontname=Helvetica];",
        '  n0 [label="batch", fillcolor=green];',
        '  n1 [label="cart\\nc\\nnorth", fillcolor=yellow];',
        '  n2 [label="old", fillcolor=red];',
        '  n3 [label="the \\"cart\\" \\\\ <1>\\nsouth", fillcolor=yellow];',
        '  n4 [label="web\\nw\\nnorth", fillcolor=green];',
        '  n5 [label="user", fillcolor=gray];',
        '  n5 -> n0 [label="1, p95 1 s", color=red, penwidth=1];',
        '  n4 -> n3 [label="10, p95 100 ms", color=orange, penwidth=2];',
        "  n4 -> n1 [color=red, style=dashed];",
        "}",
    ]
    assert mermaid.text.splitlines() == [
        "flowchart LR",
        '  n0(("batch")):::healthy',
        '  n1(("cart<br/>c<br/>north")):::degraded',
        '  n2(("old")):::unhealthy',
        '  n3(("the &quot;cart&quot; \\ &lt;1&gt;<br/>south")):::degraded',
        '  n4(("web<br/>w<br/>north")):::healthy',
        '  n5(("user")):::unknown',
        '  n5 -->|"1, p95 1 s"| n0',
        '  n4 -->|"10, p95 100 ms"| n3',
        "  n4 -.-x n1",
        "  classDef healthy fill:green,color:white",
        "  classDef degraded fill:yellow,color:black",
        "  classDef unhealthy fill:red,color:white",
        "  classDef unknown fill:gray,color:black",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("parameter", ["group_by", "region_by"])
def test_unknown_attribute_returns_suggestions(service, tenant, parameter):
    traffic = Traffic()
    traffic.alive(WEB, LATE)
    service.feed(traffic.exports(), tenant=tenant)

    response = service.response(TOPOLOGY, {**RANGE, parameter: "cloud.regin"}, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, parameter)
    assert response.json()["allowed"][0] == "cloud.region"


@pytest.mark.parametrize(
    ("parameters", "parameter"),
    [
        ({"from": END, "to": START}, "from"),
        ({"min_calls": 0}, "min_calls"),
        ({"slow": "fast"}, "slow"),
        ({"group_by": ""}, "group_by"),
        ({"format": "png"}, "format"),
        ({"at": END, "from": START}, "at"),
    ],
)
def test_invalid_parameters_are_rejected(service, tenant, parameters, parameter):
    response = service.response(TOPOLOGY, parameters, tenant=tenant)

    assert (response.status_code, response.json()["parameter"]) == (400, parameter)


@pytest.mark.slow
@pytest.mark.parametrize("ends", [{}, {"from": 0, "to": 1}, {"from": 0}, {"to": "2261-01-01T00:00:00Z"}])
def test_empty_store_returns_an_empty_topology(service, tenant, ends):
    topology = service.get(TOPOLOGY, ends, tenant=tenant)

    lists = ("nodes", "edges", "clusters", "partitions", "regions")
    assert [topology[name] for name in lists] == [[], [], [], [], []]
    assert (topology["network"]["total_peers"], topology["network"]["connectivity"]) == (0, 1.0)
