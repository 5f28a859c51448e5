"""Calls of minutes that are not rolled up are matched again only if the result may have changed."""

import time

import pytest
from spanhouse_calls import Matching

from tests.support.spans import CLIENT, INTERNAL, SECOND, SERVER, request, segment, span

MAP = "/api/v1/service-map"


@pytest.fixture
def matchings(monkeypatch):
    """Return a list that gets an entry each time that calls are matched."""
    calls, edges = [], Matching.edges

    async def record(self, minutes):
        calls.append(minutes)
        return await edges(self, minutes)

    monkeypatch.setattr(Matching, "edges", record)
    return calls


def around(now):
    return {"from": now - 120 * SECOND, "to": now + 300 * SECOND}


@pytest.mark.parametrize("use_views", [False, True])
def test_calls_are_matched_again_after_any_new_span(service, tenant, matchings, tmp_path, use_views):
    def insert(name, new_span):
        path = tmp_path / f"{tenant}-{name}"
        path.write_bytes(segment([request({name: [new_span]}).SerializeToString()], tenant=tenant))
        service.store.insert_segment(path, path.name, use_views=use_views)

    now = time.time_ns()
    parent = span(kind=INTERNAL, start=now)
    insert("cart", span(kind=SERVER, parent=parent, start=now))
    assert [service.get(MAP, around(now), tenant=tenant)["edges"] for _ in range(2)] == [[], []]
    assert len(matchings) == 1

    insert("web", parent)
    (edge,) = service.get(MAP, around(now), tenant=tenant)["edges"]
    assert (edge["client"], edge["server"]) == ("web", "cart")


@pytest.mark.parametrize("seconds_ahead", [0, 120])
def test_calls_that_wait_now_or_later_are_not_cached(service, tenant, matchings, seconds_ahead):
    now = time.time_ns()
    call = span(kind=CLIENT, start=now + (seconds_ahead + 9) * SECOND, attributes={"server.address": "bank.example"})
    service.feed([request({"web": [call]})], tenant=tenant)
    for _ in range(2):
        service.get(MAP, around(now), tenant=tenant)
    assert len(matchings) == 2
