import time
from dataclasses import replace

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from starlette.testclient import TestClient

from tests.query.edge_rollup import roll_up
from tests.query.service import Service
from tests.support.spans import SECOND, SERVER, request, span
from tests.support.stores import LIMITS

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
MAP = "/api/v1/service-map"
# Calls of the minute that still runs, and what a query may take: enough for a map, too little to match them.
CALLS = 600_000
MEMORY = 48 << 20


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    folder = tmp_path_factory.mktemp("busy")
    with (
        open_shared_store(limits=replace(LIMITS, memory=MEMORY)) as store,
        TestClient(create_app(store, registry=CollectorRegistry())) as client,
    ):
        yield Service(store, client, folder)


def insert_calls(service, tenant):
    service.store.command(
        """
        INSERT INTO call_halves (tenant, side, minute, key, ts, service, kind, duration, root, trace_id, adjusted_count)
        SELECT {tenant:String}, 'callee', toStartOfMinute(now64(9, 'UTC')), number, now64(9, 'UTC'),
            'web', 'server', number, true, reinterpretAsFixedString(sipHash128(number)), 1
        FROM numbers({calls:UInt64})
        """,
        {"tenant": tenant, "calls": CALLS},
    )


def test_current_minutes_with_too_many_calls_are_left_out(service, tenant):
    rolled_up_minute = (time.time_ns() // MINUTE - 10) * MINUTE
    service.feed([request({"web": [span(kind=SERVER, start=rolled_up_minute)]})], tenant=tenant)
    roll_up(service)
    insert_calls(service, tenant)

    service_map = service.get(MAP, {"from": rolled_up_minute, "to": time.time_ns() + MINUTE}, tenant=tenant)

    assert [(edge["client"], edge["server"], edge["calls"]) for edge in service_map["edges"]] == [("user", "web", 1)]
    assert service_map["meta"]["truncated"]
    assert service_map["meta"]["live"] is None
    assert rolled_up_minute < int(service_map["meta"]["left_out"]["from"]) <= time.time_ns()
    assert service_map["meta"]["left_out"]["to"] == service_map["meta"]["effective"]["to"]


def test_range_with_only_current_minutes_is_rejected(service, tenant):
    since = time.time_ns() - SECOND
    insert_calls(service, tenant)

    response = service.response(MAP, {"from": since, "to": time.time_ns() + MINUTE}, tenant=tenant)

    assert response.status_code == 422
    assert response.json()["type"].endswith("query-too-large")
