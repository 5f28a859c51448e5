"""A stream counts as a call, but its life is no latency, and its renewal is no failure."""

import pytest

from tests.query.edge_rollup import roll_up
from tests.query.metrics.from_spans.asking import MINUTE, START, query_numbers
from tests.query.service_map.deployments import export, get
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_tables")]

EVENTS = "flags.Service/Events"
MARK = {"spanhouse.role": "stream"}
DEADLINE_EXCEEDED, UNAVAILABLE = ({"rpc.system": "grpc", "rpc.grpc.status_code": code} for code in (4, 14))
LIFE, QUICK = 10 * MINUTE, 20 * MILLISECOND
END = START + MINUTE + 30 * SECOND
DAY = 24 * 60 * MINUTE


def call(name=EVENTS, duration=LIFE, *, end=END, fails=(), client=None, server=None, is_answered=True):
    """Return the exports of a call from web to flags. fails: the kinds of the failed spans."""
    times = {"start": end - duration, "duration": duration}
    attributes = {"server.address": "flags"} | (client or {})
    calling = span(name, kind=CLIENT, error=CLIENT in fails, attributes=attributes, **times)
    called = span(name, kind=SERVER, parent=calling, error=SERVER in fails, attributes=server, **times)
    return [export("web", [calling]), *([export("flags", [called])] if is_answered else [])]


def calls(count, *arguments, **options):
    return [item for _ in range(count) for item in call(*arguments, **options)]


def trace_of(exports):
    return exports[0].resource_spans[0].scope_spans[0].spans[0].trace_id.hex()


def read_edge(service, tenant, **parameters):
    (edge,) = get(service, tenant, **parameters)["edges"]
    return edge


def describe(edge):
    """Return the calls of an edge, its errors, and how many durations it has."""
    return edge["calls"], edge["errors"], max(edge[side]["n"] for side in ("client_ns", "server_ns", "gap_ns"))


@pytest.mark.parametrize(
    ("options", "errors", "timed"),
    [
        pytest.param({"fails": [CLIENT]}, 0, 0, id="unmarked renewal"),
        pytest.param({"name": "GET /feed", "fails": [CLIENT], "server": MARK}, 0, 0, id="marked server"),
        pytest.param({"name": "GET /feed", "fails": [CLIENT], "client": MARK}, 0, 0, id="marked client"),
        pytest.param({"name": "GET /export", "fails": [CLIENT]}, 1, 1, id="no rpc"),
        pytest.param({"fails": [SERVER], "server": MARK}, 1, 0, id="failed server"),
        pytest.param({"fails": [CLIENT, SERVER], "server": MARK | DEADLINE_EXCEEDED}, 0, 0, id="deadline of server"),
        pytest.param({"fails": [CLIENT], "server": {"spanhouse.role": "request"}}, 1, 1, id="declared request"),
        pytest.param({"fails": [CLIENT], "server": MARK, "duration": 59 * SECOND}, 1, 0, id="early failure"),
        pytest.param({"fails": [CLIENT, SERVER]}, 1, 1, id="method that times out"),
    ],
)
def test_answered_stream(service, tenant, options, errors, timed):
    service.feed(call(**options), tenant=tenant)

    live, selected = read_edge(service, tenant), read_edge(service, tenant, q='service = "flags"')
    roll_up(service)

    for edge in (live, selected, read_edge(service, tenant)):
        assert describe(edge) == (1, errors, timed)
        assert edge["unmatched"] == 0
        assert len(edge["exemplars"]) == 1


@pytest.mark.parametrize(
    ("attributes", "errors", "timed"),
    [
        pytest.param(MARK | DEADLINE_EXCEEDED, 0, 0, id="renewal"),
        pytest.param(MARK | UNAVAILABLE, 1, 0, id="lost connection"),
        pytest.param(DEADLINE_EXCEEDED, 1, 1, id="unmarked"),
        pytest.param(MARK | DEADLINE_EXCEEDED | {"db.system.name": "redis"}, 1, 1, id="database"),
        pytest.param(MARK | DEADLINE_EXCEEDED | {"gen_ai.request.model": "gpt-4o"}, 1, 1, id="model"),
    ],
)
def test_stream_without_a_server_span(service, tenant, attributes, errors, timed):
    service.feed(calls(3, end=START - 5 * MINUTE), tenant=tenant)
    service.feed(call(fails=[CLIENT], client=attributes, is_answered=False), tenant=tenant)

    edge = read_edge(service, tenant)

    assert describe(edge) == (1, errors, timed)
    assert edge["unmatched"] == 1


@pytest.mark.parametrize(
    "name", ["Service/Events", "/a.v1.Service/Events", "grpc.a.Service/Events", "POST /a.Service/Events"]
)
def test_spellings_of_a_method(service, tenant, name):
    service.feed(call(name), tenant=tenant)

    assert describe(read_edge(service, tenant)) == (1, 0, 0)


@pytest.mark.parametrize(
    ("history", "is_stream"),
    [
        pytest.param([(60, {}), (1, {"duration": 5 * SECOND}), (2, {"fails": [SERVER]})], True, id="restart"),
        pytest.param([(20, {}), (3, {"duration": QUICK})], False, id="begins to hang"),
        pytest.param([(10, {}), (5, {"fails": [SERVER]})], False, id="often fails"),
        pytest.param([(300, {}), (5, {"duration": QUICK, "end": END - 2 * DAY})], False, id="once mostly quick"),
        pytest.param([(5, {"duration": QUICK, "name": "flags.Service/Resolve"})], True, id="other method"),
    ],
)
def test_history_of_the_method_decides(service, tenant, history, is_stream):
    earlier = [calls(count, **{"end": START - 5 * MINUTE} | options) for count, options in history]
    service.feed([*(item for exports in earlier for item in exports), *call(fails=[CLIENT])], tenant=tenant)

    assert describe(read_edge(service, tenant)) == ((1, 0, 0) if is_stream else (1, 1, 1))


@pytest.mark.usefixtures("real_clock")
def test_hanging_call_becomes_visible_when_quick_ones_arrive_later(service, tenant):
    service.feed(call(), tenant=tenant)
    assert describe(read_edge(service, tenant)) == (1, 0, 0)

    service.feed(calls(2, duration=QUICK, end=END + MINUTE), tenant=tenant)

    assert describe(read_edge(service, tenant)) == (3, 0, 3)


@pytest.mark.parametrize("minute", [0, 1])
def test_stream_is_no_exemplar_among_other_calls(service, tenant, minute):
    quick = call("flags.Service/Resolve", QUICK, end=END + minute * MINUTE)
    for exports in (calls(3), quick, calls(3)):
        service.feed(exports, tenant=tenant)
        live = read_edge(service, tenant)
    roll_up(service)

    for edge in (live, read_edge(service, tenant)):
        assert describe(edge) == (7, 0, 1)
        assert edge["client_ns"]["max"] == QUICK
        assert edge["exemplars"] == [trace_of(quick)]


@pytest.mark.parametrize("is_rolled_up", [False, True])
def test_readers_show_an_edge_that_has_only_streams(service, tenant, is_rolled_up):
    service.feed(calls(12, fails=[CLIENT]), tenant=tenant)
    if is_rolled_up:
        roll_up(service)

    for path, parameters in (("topology", {"group_by": "service.name"}), ("service-map", {"group_by": "service.name"})):
        (edge,) = get(service, tenant, path, **parameters)["edges"]
        assert (edge["calls"], edge["errors"], edge["unmatched"], edge["client_ns"]["p95"]) == (12, 0, 0, None)
    (series,) = get(service, tenant, "edges/web/flags")["series"]
    assert describe(series) == (12, 0, 0)
    (operation,) = get(service, tenant, "service-map/operations", client="web", server="flags")["operations"]
    assert (operation["requests"], operation["latency_ns"]["p95"]) == (12, None)
    totals = {
        name: sum(query_numbers(service, tenant, f"increase(traces_service_graph_request_{name}[5m])", 5).values())
        for name in ("total", "failed_total", "client_seconds_bucket", "server_seconds_sum")
    }
    assert totals == {"total": 12, "failed_total": 0, "client_seconds_bucket": 0, "server_seconds_sum": 0}


def through_sidecars(name, server):
    """Return the exports of a long call whose spans all fail, except that of the called application."""
    exports, parent = [], b""
    for workload, kind, is_proxy in (
        *(("web", CLIENT, False), ("web", CLIENT, True)),
        *(("flags", SERVER, True), ("flags", SERVER, False)),
    ):
        is_server = (kind, is_proxy) == (SERVER, False)
        attributes = {"component": "proxy", "istio.canonical_service": workload} if is_proxy else {}
        parent = span(
            "flags.shop:8013/*" if is_proxy else name,
            kind=kind,
            parent=parent,
            start=END - LIFE,
            duration=LIFE,
            error=not is_server,
            attributes=server if is_server else attributes,
        )
        exports.append(export(f"{workload}.shop" if is_proxy else workload, [parent]))
    return exports


@pytest.mark.parametrize(
    ("name", "server", "expected"),
    [(EVENTS, {}, (1, 0, 0)), ("GET /feed", MARK, (1, 0, 0)), ("GET /export", {}, (1, 1, 1))],
)
def test_stream_through_sidecars(service, tenant, name, server, expected):
    service.feed(through_sidecars(name, server), tenant=tenant)

    assert describe(read_edge(service, tenant)) == expected
    edges = {edge["client"]: edge for edge in get(service, tenant, sidecars="true")["edges"]}
    assert describe(edges["web.shop"]) == expected
