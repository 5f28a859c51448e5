import random
import time

import pytest
from httpx2 import ASGITransport, AsyncClient
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.query.service_map.rollup_inputs import AGES, MAP, choose_late_spans, feed, move_close_to_now, spans_of_days
from tests.support.call_graphs import call_graph
from tests.support.effort import examples
from tests.support.spans import SECOND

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


@pytest.mark.slow
@settings(max_examples=examples(4), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_cached_maps_equal_uncached_maps(service, seed):
    tenant, rnd = fresh_tenant(), random.Random(seed)
    spans = move_close_to_now(call_graph(rnd))
    late = choose_late_spans(rnd, spans)
    now = time.time_ns() // MINUTE * MINUTE
    ranges = [{"from": now - back * MINUTE, "to": now - to * MINUTE} for back, to in ((15, 1), (15, 4), (8, 2))]

    for batch in ([span for span in spans if not any(span is other for other in late)], late):
        feed(service, tenant, rnd, batch)
        for _ in range(2):
            for parameters in rnd.sample(ranges, len(ranges)):
                assert content(service.get(MAP, parameters, tenant=tenant)) == content(
                    get_uncached(service, parameters, tenant)
                )
            roll_up(service)


@pytest.mark.slow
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
