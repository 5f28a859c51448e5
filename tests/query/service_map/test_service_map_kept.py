import random
import time
from functools import partial

import pytest
from httpx2 import ASGITransport, AsyncClient
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.query.service_map.rollup_inputs import AGES, MAP, choose_late_spans, feed, move_close_to_now, spans_of_days
from tests.support.call_graphs import call_graph, segments
from tests.support.effort import examples
from tests.support.spans import SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock", "empty_tables")]

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE


def get_uncached(service, parameters, tenant):
    """Return the response of a new query service, whose cache is empty, on the same store."""
    app = create_app(service.store, registry=CollectorRegistry())

    async def ask():
        async with AsyncClient(transport=ASGITransport(app=app), base_url="http://spanhouse") as client:
            response = await client.get(MAP, params=dict(parameters), headers={"X-Scope-OrgID": tenant})
        assert response.status_code == 200, response.text
        return response.json()

    assert service.client.portal is not None
    return service.client.portal.call(ask)


def content(answer):
    return {**{name: answer[name] for name in ("nodes", "edges")}, "completeness": answer["meta"]["completeness"]}


@settings(max_examples=examples(4), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_cached_maps_equal_uncached_maps(service, seed):
    tenant, rnd = fresh_tenant(), random.Random(seed)
    spans = move_close_to_now(call_graph(rnd))
    late = choose_late_spans(rnd, spans)
    now = time.time_ns() // MINUTE * MINUTE
    ranges = [{"from": now - back * MINUTE, "to": now - to * MINUTE} for back, to in ((15, 1), (15, 4), (8, 2))]

    for batch in ([item for item in spans if not any(item is other for other in late)], late):
        feed(service, tenant, rnd, batch)
        for _ in range(2):
            for parameters in rnd.sample(ranges, len(ranges)):
                assert content(service.get(MAP, parameters, tenant=tenant)) == content(
                    get_uncached(service, parameters, tenant)
                )
            roll_up(service)


def test_days_are_cached_until_spans_arrive_for_them(service, tenant):
    rnd = random.Random(5)
    feed(service, tenant, rnd, spans_of_days(rnd))
    roll_up(service)
    now = time.time_ns() // HOUR * HOUR
    parameters = {"from": now - AGES[-1] - HOUR + 7 * MINUTE, "to": now - HOUR + 7 * MINUTE}

    first = service.get(MAP, parameters, tenant=tenant)
    second = service.get(MAP, parameters, tenant=tenant)
    assert first["meta"]["tiers"] == second["meta"]["tiers"] == ["minute", "hour", "day"]
    assert second["meta"]["rows_read"] < first["meta"]["rows_read"] - len(first["edges"])
    assert content(second) == content(first)

    feed(service, tenant, rnd, spans_of_days(rnd))
    roll_up(service)
    third = service.get(MAP, parameters, tenant=tenant)
    assert sum(edge["calls"] for edge in third["edges"]) > sum(edge["calls"] for edge in first["edges"])
    assert content(third) == content(get_uncached(service, parameters, tenant))


@settings(max_examples=examples(6), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_live_map_equals_matching_from_scratch_after_each_segment(service, seed):
    tenant, rnd = fresh_tenant(), random.Random(seed)
    spans = call_graph(rnd, traces=12)
    # The rollup has not reached these minutes, and no call waits in them.
    start = (time.time_ns() // MINUTE + 5) * MINUTE
    earliest = min((item.start_time_unix_nano for _, item in spans), default=0)
    for _, item in spans:
        shift = start + (item.start_time_unix_nano - earliest) // 20 - item.start_time_unix_nano
        item.start_time_unix_nano += shift
        item.end_time_unix_nano += shift
    parameters = {"from": start + rnd.choice((0, 0, 1)) * MINUTE, "to": start + rnd.choice((3, 50)) * MINUTE}

    for bodies in segments(rnd, spans):
        for body in bodies:
            service.feed([ExportTraceServiceRequest.FromString(body)], tenant=tenant)
            cached = service.get(MAP, parameters, tenant=tenant)
            assert content(cached) == content(get_uncached(service, parameters, tenant))


@pytest.mark.not_on_cluster("each request reads the versions, because replicas may lag")
@pytest.mark.parametrize(("is_embedded", "expected"), [(True, 0), (False, 5)])
def test_repeated_map_only_runs_statements_whose_answer_can_change(service, tenant, monkeypatch, is_embedded, expected):
    now = time.time_ns()
    parameters, statements = {"from": now - 11 * MINUTE, "to": now - 9 * MINUTE}, []
    if not is_embedded:
        monkeypatch.setattr(service.store, "write_count", lambda *_: None)
        monkeypatch.setattr(service.store, "is_embedded", False)
    for name in ("rows", "raw"):
        run = getattr(service.store.queries, name)
        monkeypatch.setattr(service.store.queries, name, partial(record_statement, statements, run))

    for calls in (1, 2):
        service.feed([request({"web": [span(kind=SERVER, start=now - 10 * MINUTE)]})], tenant=tenant)
        roll_up(service)
        counts = []
        for _ in range(4):  # the cache is renewed at the start of a minute
            statements.clear()
            answer = service.get(MAP, parameters, tenant=tenant)
            assert [edge["calls"] for edge in answer["edges"]] == [calls]
            assert [node["requests"] for node in answer["nodes"]] == [calls, 0]
            counts.append(len(statements))
        assert min(counts) == expected


async def record_statement(statements, run, sql, *arguments, **options):
    statements.append(sql)
    return await run(sql, *arguments, **options)
