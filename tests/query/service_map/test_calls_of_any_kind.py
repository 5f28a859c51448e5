"""Spans of any kind call databases and models, and one piece of work is one call, however its spans arrive."""

import random
from collections import Counter
from itertools import zip_longest

import pytest
from spanhouse_calls import EdgeTable, Matching
from spanhouse_calls.edges import EDGE
from spanhouse_calls.matching import BYTES_PER_SPAN

from tests.query.edge_rollup import create_rollup, run_step
from tests.query.metrics.from_spans.asking import MINUTE, START
from tests.query.service_map.deployments import export, get
from tests.support.spans import CLIENT, INTERNAL, MILLISECOND, SECOND, SERVER, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_tables")]

SQL, CACHE = {"db.system.name": "postgresql"}, {"db.system.name": "redis"}
MODEL, HOST = {"gen_ai.operation.name": "chat", "gen_ai.request.model": "gpt-4o"}, {"server.address": "api.example"}
MCP, HTTP = {"mcp.method.name": "tools/call"}, {"http.request.method": "POST"}

# Each span has the index of its parent, its kind and its attributes, and perhaps another service than app.
CASES = {
    "alone": ([(None, INTERNAL, SQL)], {"postgresql": 1}),
    "two statements": ([(None, INTERNAL, SQL), (0, CLIENT, SQL), (0, CLIENT, SQL)], {"postgresql": 2}),
    "another database": ([(None, INTERNAL, SQL), (0, INTERNAL, CACHE)], {"redis": 1}),
    "chain": ([(None, INTERNAL, MODEL), (0, INTERNAL, MODEL), (1, CLIENT, MODEL)], {"model:gpt-4o": 1}),
    "transport": ([(None, INTERNAL, MODEL), (0, CLIENT, HOST)], {"model:gpt-4o": 1}),
    "sdk and transport": ([(None, INTERNAL, MODEL), (0, CLIENT, MODEL), (1, CLIENT, HOST)], {"model:gpt-4o": 1}),
    "sibling of the call": (
        [(None, INTERNAL, MODEL), (0, CLIENT, HOST), (0, CLIENT, MODEL)],
        {"model:gpt-4o": 1, "api.example": 1},
    ),
    "cache of a model": ([(None, INTERNAL, MODEL), (0, CLIENT, CACHE)], {"model:gpt-4o": 1, "redis": 1}),
    "embedding of a query": ([(None, INTERNAL, SQL), (0, CLIENT, MODEL)], {"postgresql": 1, "model:gpt-4o": 1}),
    "step of a client": ([(None, CLIENT, SQL), (0, INTERNAL, SQL), (0, INTERNAL, SQL)], {"postgresql": 1}),
    "request": ([(None, SERVER, MODEL), (0, CLIENT, MODEL)], {"app": 1, "model:gpt-4o": 1}),
    "nested server": ([(None, SERVER, MODEL), (0, SERVER, {})], {"app": 1, "model:gpt-4o": 1}),
    "gateway": ([(None, INTERNAL, MODEL), (0, CLIENT, HOST), (1, SERVER, {}, "gateway")], {"gateway": 1}),
}


def build(rows, first_start):
    """Return an export for each span. Each starts 10 ms after the one before."""
    spans, exports = [], []
    for number, (parent, kind, attributes, *service) in enumerate(rows):
        start, parent = first_start + number * 10 * MILLISECOND, b"" if parent is None else spans[parent]
        spans.append(span(kind=kind, parent=parent, start=start, attributes=attributes))
        exports.append(export(service[0] if service else "app", spans[-1:]))
    return exports


def list_arrivals(rows):
    """Yield the segments of a trace: together and apart in both orders, and with each span in the next minute."""
    for in_first_minute in range(1, len(rows) + 1):
        first_start = START + MINUTE - in_first_minute * 10 * MILLISECOND
        yield [build(rows, first_start)]
        for order in (1, -1):
            yield [[item] for item in build(rows, first_start)[::order]]


def count_by_server(*answers):
    calls = Counter()
    for answer in answers:
        assert answer["meta"]["completeness"] == 1
        for edge in answer["edges"]:
            calls[edge["server"]] += edge["calls"]
    return calls


@pytest.mark.parametrize("is_rolled_up", [False, True])
@pytest.mark.parametrize("case", CASES)
def test_calls_do_not_depend_on_segments_or_minutes(service, tenant, case, is_rolled_up):
    rows, calls = CASES[case]
    traces, rollup = list(list_arrivals(rows)), create_rollup(service)
    expected = {server: count * len(traces) for server, count in calls.items()}

    for segments in zip_longest(*traces, fillvalue=()):
        service.feed([item for exports in segments for item in exports], tenant=tenant)
        run_step(service, rollup) if is_rolled_up else get(service, tenant)

    assert count_by_server(get(service, tenant)) == expected
    minutes = [{"from": start, "to": start + MINUTE, "q": "duration > 0s"} for start in (START, START + MINUTE)]
    assert count_by_server(*(get(service, tenant, **minute) for minute in minutes)) == expected


def random_trace(rnd):
    """Return the exports of a tree in three minutes. All its inner nodes are INTERNAL spans that name one peer."""
    peer = rnd.choice([SQL, MODEL])
    parents = [span(start=START + rnd.randrange(3) * MINUTE, attributes=peer)]
    exports = [export("app", parents)]
    for _ in range(6):
        kind, attributes = rnd.choice([(INTERNAL, peer), (CLIENT, peer), (CLIENT, HOST)])
        item = span(
            kind=kind, parent=rnd.choice(parents), start=START + rnd.randrange(3) * MINUTE, attributes=attributes
        )
        parents += [item] if kind == INTERNAL else []
        exports.append(export("app", [item]))
    return exports


async def match(store, tenant, minutes, memory):
    async def read(sql, parameters):
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    matched = await Matching(read=read, lookback=15, memory=memory).edges(minutes)
    edges = EdgeTable.concatenate(matched.edges).calls.merge(*EDGE)
    return dict(zip(edges.edges(), edges.counts["calls"].tolist(), strict=True))


@pytest.mark.parametrize("seed", range(3))
def test_small_parts_of_separate_spans_have_the_calls_of_one_segment(service, tenant, seed):
    rnd = random.Random(seed)
    exports = [item for _ in range(3) for item in random_trace(rnd)]
    service.feed(exports, tenant=f"{tenant}-together")
    for item in rnd.sample(exports, len(exports)):
        service.feed([item], tenant=tenant)
    minutes = range(START // SECOND, START // SECOND + 180, 60)

    expected = service.client.portal.call(match, service.store, f"{tenant}-together", minutes, 1 << 20)

    assert expected
    assert service.client.portal.call(match, service.store, tenant, minutes, 3 * BYTES_PER_SPAN) == expected


def test_server_span_below_a_request_that_calls_a_model_is_no_operation_of_an_edge(service, tenant):
    service.feed(build(CASES["nested server"][0], START), tenant=tenant)

    assert get(service, tenant, "service-map/operations", client="app", server="app")["operations"] == []


def test_mcp_operation_and_its_http_request_are_one_call(service, tenant):
    start = START + MINUTE
    client = span("tools/call forecast", kind=CLIENT, start=start, error=True, attributes=MCP)
    tool = span("tools/call forecast", kind=SERVER, parent=client, start=start, error=True, attributes=MCP)
    post = span("POST", kind=CLIENT, parent=client, start=start, attributes=HTTP | HOST)
    transport = span("POST /mcp", kind=SERVER, parent=post, start=start, attributes=HTTP)
    service.feed([export("assistant", [client, post]), export("weather", [tool, transport])], tenant=tenant)

    (edge,) = get(service, tenant)["edges"]
    (operation,) = get(service, tenant, "service-map/operations", client="assistant", server="weather")["operations"]

    assert (edge["server"], edge["calls"], edge["errors"], edge["server_ns"]["n"]) == ("weather", 1, 1, 1)
    assert operation["operation"] == "tools/call forecast"
