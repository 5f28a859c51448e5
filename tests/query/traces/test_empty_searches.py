"""A search for spans without a match runs few statements, and its hints read no values of attributes."""

import random
from itertools import chain

import pytest
from spanhouse_instrumentation.privacy.setup import DEFAULT_DROPS
from spanhouse_query.traces.hints.names import REMOVED_BY_DEFAULT
from spanhouse_storage import QueryPool

from tests.query.service import fresh_tenant
from tests.support.clock import NOW, using_clock
from tests.support.spans import SECOND, request, span

RANGE = {"from": NOW // SECOND - 3600, "to": NOW // SECOND}
START = NOW - 60 * SECOND
SPANS, VALUE_BYTES = 200, 5000

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def stopped_clock(service):
    """Keep the cache valid, whose entries end with the minute."""
    with using_clock(lambda: NOW):
        yield


@pytest.fixture(scope="module")
def shared_tenant(service):
    tenant, rnd = fresh_tenant(), random.Random(1)
    spans = [span(start=START, attributes={"order.note": rnd.randbytes(VALUE_BYTES // 2).hex()}) for _ in range(SPANS)]
    service.feed([request({"web": spans})], tenant=tenant)
    service.store.command("OPTIMIZE TABLE spans_v2 FINAL")  # only merged parts store keys and values apart
    return tenant


def count_bytes_read(service):
    (row,) = service.store.rows("SELECT sum(value) AS bytes FROM system.events WHERE event = 'SelectedBytes'")
    return row["bytes"]


@pytest.mark.not_on_cluster("only the embedded engine knows whether a table has changed")
def test_search_for_another_value_runs_two_windows_and_one_check(service, shared_tenant, monkeypatch):
    statements, read_rows = [], QueryPool.rows

    async def record(pool, sql, parameters=None, tenant=None, **options):
        if tenant == shared_tenant:
            statements.append(sql)
        return await read_rows(pool, sql, parameters, tenant, **options)

    service.get("/api/v1/traces", {**RANGE, "service": "web", "q": "order.note = first"}, tenant=shared_tenant)
    monkeypatch.setattr(QueryPool, "rows", record)
    answer = service.get("/api/v1/traces", {**RANGE, "service": "web", "q": "order.note = other"}, tenant=shared_tenant)

    assert (answer["total"], answer["hints"]) == (0, [])
    assert [sql.split()[1] for sql in statements] == ["trace_id,", "trace_id,", "1"]


@pytest.mark.not_on_cluster("the events of each server are separate")
def test_search_for_an_absent_key_and_its_hint_read_no_values(service, shared_tenant):
    before = count_bytes_read(service)
    answer = service.get("/api/v1/traces", {**RANGE, "q": "order.not exists"}, tenant=shared_tenant)

    assert answer["hints"] == ["no span in the time range has the attribute order.not; similar names: order.note"]
    assert count_bytes_read(service) - before < SPANS * VALUE_BYTES / 2


def test_repeated_search_finds_new_keys_and_services(service, tenant):
    def search(q):
        answer = service.get("/api/v1/traces", {**RANGE, "q": q}, tenant=tenant)
        return answer["total"], len(answer["hints"])

    filters = ["zone = east", "tags = red", 'event."attempt" = second', "service = cart and status = error"]
    service.feed([request({"web": [span(start=START)]})], tenant=tenant)
    assert [search(q) for q in filters] == [(0, 1)] * 4

    new_span = span(start=START)
    new_span.attributes.add(key="tags").value.array_value.values.add(string_value="red")
    new_span.events.add(name="retry").attributes.add(key="attempt").value.string_value = "second"
    export = request({"cart": [new_span]})
    export.resource_spans[0].resource.attributes.add(key="zone").value.string_value = "east"
    service.feed([export], tenant=tenant)

    assert [search(q) for q in filters] == [(1, 0), (1, 0), (1, 0), (0, 0)]


def test_hint_says_that_the_instrumentation_removes_an_attribute(service, shared_tenant):
    (hint,) = service.get("/api/v1/traces", {**RANGE, "q": "user.id = 7"}, tenant=shared_tenant)["hints"]

    assert "spanhouse-run removes it, unless SPANHOUSE_OTEL_PRIVACY_RULES has `- keep: user.id`" in hint
    assert set(chain(*DEFAULT_DROPS)) == REMOVED_BY_DEFAULT
