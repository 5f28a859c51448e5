"""Services and their latency from cached minutes equal those that ClickHouse adds up."""

from dataclasses import replace

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from spanhouse_query.services import minutes, summary
from spanhouse_query.store_access.ownership import OWNERSHIP_SQL
from spanhouse_query.store_access.query_cache import QueryCache

from tests.query.service import fresh_tenant
from tests.support.clock import current_time
from tests.support.effort import examples
from tests.support.spans import CLIENT, SECOND, SERVER, group_by_service, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
SERVICES = "/api/v1/services"

spans = st.fixed_dictionaries(
    {
        "service": st.sampled_from(["web", "cart", "é'"]),
        "name": st.sampled_from(["GET", "web", ""]),
        "age": st.integers(1, 20 * MINUTE),
        "duration": st.sampled_from([0, 1, 1000]) | st.integers(0, 20 * SECOND),
        "kind": st.sampled_from([SERVER, CLIENT]),
        "parent": st.sampled_from([b"", b"\1" * 8]),
        "error": st.booleans(),
        "trace_state": st.sampled_from(["", "ot=th:c"]),
    }
)
segments = st.tuples(st.lists(spans, min_size=1, max_size=12), st.integers(0, 1))


def create_span(end, service, age, trace_state, **fields):
    item = span(start=end - age, **fields)
    item.trace_state = trace_state
    return service, item


def read_answers(service, tenant, end, length):
    period = {"from": end - length * MINUTE, "to": end}
    answers = [
        service.get(SERVICES, {**period, "compare": "true"}, tenant=tenant),
        service.get(SERVICES, {**period, "compare": "true", "trends": "true"}, tenant=tenant),
        service.get(f"{SERVICES}/web/operations", {**period, "compare": "true"}, tenant=tenant),
        service.get("/api/v1/latency", {**period, "group_by": "service", "step": "2m"}, tenant=tenant),
        service.get("/api/v1/latency", {**period, "service": "web", "step": "1m"}, tenant=tenant),
    ]
    return [{**answer, "meta": answer["meta"]["sampling"]} for answer in answers]


@settings(max_examples=examples(4), deadline=None, phases=[Phase.explicit, Phase.generate])
@given(st.lists(segments, min_size=2, max_size=4), st.integers(1, 20))
def test_cached_answers_equal_uncached_ones_after_each_late_segment(service, segments, length):
    tenants, end = [fresh_tenant(), fresh_tenant()], (current_time() // MINUTE - 2) * MINUTE
    for items, owner in segments:
        export = request(group_by_service(create_span(end, **item) for item in items))
        service.feed([export], tenant=tenants[owner])
        cached = [read_answers(service, tenant, end, length) for tenant in tenants]
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(summary, "_MAX_PERIODS", 0)
            assert cached == [read_answers(service, tenant, end, length) for tenant in tenants]


def count_requests(service, tenant):
    answer = service.get(SERVICES, {"from": "now-10m"}, tenant=tenant)
    return {row["service"]: row["requests"] for row in answer["services"]}


def feed_requests(service, tenant, ages, names=("web",)):
    now = current_time()
    items = {name: [span(kind=SERVER, start=now - age * MINUTE) for age in ages] for name in names}
    service.feed([request(items)], tenant=tenant)


@pytest.fixture
def loaded_rows(monkeypatch):
    """Record the number of rows of each period that is read from the store, with a list for each statement."""
    read, counts = summary._read_periods, []

    async def read_and_count(*arguments):
        periods = await read(*arguments)
        counts.append(periods and [rows.count for rows in periods.values() if rows.count])
        return periods

    monkeypatch.setattr(summary, "_read_periods", read_and_count)
    return counts


@pytest.mark.parametrize("has_other_writers", [False, True])
def test_only_minutes_with_new_spans_are_read(service, tenant, monkeypatch, loaded_rows, has_other_writers):
    if has_other_writers:
        monkeypatch.setattr(service.store, "is_embedded", False)
    feed_requests(service, tenant, [2, 4, 6])
    assert [count_requests(service, tenant) for _ in range(2)] == [{"web": 3}] * 2
    feed_requests(service, tenant, [4])

    assert count_requests(service, tenant) == {"web": 4}
    assert [rows for rows in loaded_rows if rows] == [[1, 1, 1], [1]]  # an empty minute may begin meanwhile


def test_minute_from_a_lagging_replica_is_read_again(service, tenant, monkeypatch):
    monkeypatch.setattr(service.store, "is_embedded", False)
    feed_requests(service, tenant, [2], ["web", "cart"])
    read, lag = summary._read_periods, {"where": "r.service = 'web'"}
    with monkeypatch.context() as patch:
        patch.setattr(summary, "_read_periods", lambda reader, own, periods: read(reader, replace(own, **lag), periods))
        assert count_requests(service, tenant) == {"web": 1}

    assert count_requests(service, tenant) == {"web": 1, "cart": 1}


def test_too_many_rows_are_not_cached(service, tenant, monkeypatch, loaded_rows):
    monkeypatch.setattr(minutes, "_SERVICES", replace(minutes._SERVICES, max_rows=3))
    feed_requests(service, tenant, [2, 4], ["web", "cart"])

    assert [count_requests(service, tenant) for _ in range(4)] == [{"web": 2, "cart": 2}] * 4
    assert loaded_rows in ([None], [None, None])  # an hour may end meanwhile


def count_timed_requests(service, tenant, name, end):
    parameters = {"from": end - 10 * MINUTE, "to": end, "step": "1m", "service": name}
    return [series["n"] for series in service.get("/api/v1/latency", parameters, tenant=tenant)["series"]]


def test_latency_of_further_services_reads_no_minutes(service, tenant, loaded_rows):
    feed_requests(service, tenant, [2, 4], ["web", "cart"])
    feed_requests(service, tenant, [2], ["cart"])
    end = current_time()

    counts = [count_timed_requests(service, tenant, name, end) for name in ("web", "cart", "absent")]

    assert counts == [[2], [3], []]
    assert loaded_rows == [[2, 2]]


def test_latency_of_one_service_is_cached_if_all_have_too_many_rows(service, tenant, monkeypatch, loaded_rows):
    monkeypatch.setattr(minutes, "_SERVICES", replace(minutes._SERVICES, max_rows=3))
    feed_requests(service, tenant, [2, 4], ["web", "cart"])
    end = current_time()

    assert [count_timed_requests(service, tenant, "web", end) for _ in range(3)] == [[2]] * 3
    assert loaded_rows == [None, [1, 1]]


@pytest.mark.not_on_cluster("servers have no counts of writes")
def test_refresh_reuses_the_owners_of_services(service, tenant, monkeypatch):
    keys, put = set(), QueryCache.put
    monkeypatch.setattr(QueryCache, "put", lambda self, key, *rest: keys.add(key) or put(self, key, *rest))
    feed_requests(service, tenant, [2])

    for _ in range(4):
        service.get(SERVICES, {"from": "now-10m", "compare": "true"}, tenant=tenant)

    assert 1 <= len([key for _, key in keys if key[0] == OWNERSHIP_SQL]) <= 2  # a minute may end meanwhile
