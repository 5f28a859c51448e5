"""A long span counts when it ends, and keeps its start."""

import pytest
from spanhouse_query.store_access.long_spans import MAX_LATER_MINUTES

from tests.support.clock import NOW
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
DAY = 24 * HOUR
END = (NOW // MINUTE - 2) * MINUTE + 30 * SECOND
RECENTLY = {"from": END - 5 * SECOND, "to": END + 5 * SECOND}
DURATIONS = {"timeout": 45 * SECOND, "job": 5 * HOUR, "workflow": 12 * DAY, "subscription": 90 * DAY}
ROOTS = {
    name: span(name, kind=SERVER, start=END - duration, duration=duration, error=True)
    for name, duration in DURATIONS.items()
}
for root in ROOTS.values():
    root.events.add(name="exception", time_unix_nano=END, attributes=key_values({"exception.type": "TimeoutError"}))
STEP = span("step", parent=ROOTS["workflow"], start=END - 4 * DAY)
each_root = pytest.mark.parametrize("name", ROOTS)


@pytest.fixture(scope="module")
def get(service):
    tenant = "long-spans"
    service.feed([create_request()], tenant=tenant)
    return lambda path, parameters=None: service.get(path, parameters, tenant=tenant)


def create_request():
    return request({**{name: [root] for name, root in ROOTS.items()}, "worker": [STEP]})


def around(instant):
    return {"from": instant - SECOND, "to": instant + SECOND}


def test_requests_and_errors_count_at_the_end(get):
    services = get("/api/v1/services", RECENTLY)["services"]

    counts = {row["service"]: (row["requests"], row["errors"]) for row in services if row["requests"]}
    assert counts == dict.fromkeys(ROOTS, (1, 1))


def test_requests_do_not_count_at_the_start(get):
    services = get("/api/v1/services", {"from": END - 6 * HOUR, "to": END - MINUTE})["services"]

    assert sum(row["requests"] for row in services) == 0


def test_metrics_of_the_last_minute_have_the_errors(get):
    query = 'sum by (service) (increase(traces_spanmetrics_calls_total{status_code="STATUS_CODE_ERROR"}[1m]))'

    series = get("/prometheus/api/v1/query", {"query": query, "time": END // SECOND + 30})["data"]["result"]

    assert {row["metric"]["service"]: row["value"][1] for row in series} == dict.fromkeys(ROOTS, "1")


def test_map_and_errors_have_the_failures(get):
    edges = get("/api/v1/service-map", RECENTLY)["edges"]
    errors = get("/api/v1/errors", RECENTLY)["groups"]

    assert {edge["server"]: edge["errors"] for edge in edges} == dict.fromkeys(ROOTS, 1)
    assert sorted(error["service"] for error in errors) == sorted(ROOTS)


@each_root
@pytest.mark.parametrize("sort", ["recent", "duration"])
@pytest.mark.parametrize("at_end", [True, False], ids=["end", "start"])
def test_search_finds_the_whole_trace(get, name, sort, at_end):
    start = ROOTS[name].start_time_unix_nano
    parameters = {**around(END if at_end else start), "q": f'operation = "{name}"', "sort": sort, "error": "true"}

    (trace,) = get("/api/v1/traces", {**parameters, "matching_span": "true"})["traces"]

    assert (trace["start"], trace["duration_ns"]) == (str(start), DURATIONS[name])
    assert (trace["spans"], trace["corrected_spans"]) == (2 if name == "workflow" else 1, 0)
    assert trace["matching_span"] == ROOTS[name].span_id.hex()


def test_search_beside_the_start_finds_nothing(get):
    assert get("/api/v1/traces", around(ROOTS["job"].start_time_unix_nano + 5 * SECOND))["traces"] == []


@pytest.mark.parametrize(
    "condition",
    [{}, {"min_duration": "1h"}, {"min_duration": "1h", "sort": "errors"}, {"q": "trace.errors > 0"}],
    ids=str,
)
def test_earlier_step_of_a_workflow_is_listed_with_its_root(get, condition):
    (trace,) = get("/api/v1/traces", around(STEP.start_time_unix_nano) | condition)["traces"]

    assert (trace["root_operation"], trace["root_missing"], trace["errors"]) == ("workflow", False, 1)


@each_root
def test_trace_and_its_analysis_have_the_reported_times(get, name):
    root = ROOTS[name]

    resources = get(f"/api/v1/traces/{root.trace_id.hex()}")["resourceSpans"]
    analysis = get(f"/api/v1/traces/{root.trace_id.hex()}/analysis")

    spans = {item["name"]: item for resource in resources for item in resource["scopeSpans"][0]["spans"]}
    assert spans[name]["startTimeUnixNano"] == str(root.start_time_unix_nano)
    assert spans[name]["endTimeUnixNano"] == str(END)
    assert analysis["duration_ns"] == DURATIONS[name]


@pytest.mark.parametrize("at_end", [True, False], ids=["end", "start"])
def test_jaeger_and_tempo_find_the_span_with_its_start(get, at_end):
    start = ROOTS["job"].start_time_unix_nano
    instant = END if at_end else start
    microseconds, seconds = instant // 1000, instant // SECOND

    (jaeger,) = get("/api/traces", {"service": "job", "start": microseconds - 9, "end": microseconds + 9})["data"]
    (tempo,) = get("/tempo/api/search", {"q": '{name = "job"}', "start": seconds - 1, "end": seconds + 1})["traces"]

    assert (jaeger["spans"][0]["startTime"], jaeger["spans"][0]["warnings"]) == (start // 1000, [])
    assert tempo["spanSets"][0]["spans"][0]["startTimeUnixNano"] == str(start)


def test_view_for_sql_dashboards_has_the_start(get, service):
    sql = """
        SELECT DISTINCT SpanName, toUnixTimestamp64Nano(Timestamp) AS start FROM otel_traces
        WHERE Tenant LIKE 'long-%'"""

    starts = [(row["SpanName"], row["start"]) for row in service.store.rows(sql)]

    assert sorted(starts) == sorted((item.name, item.start_time_unix_nano) for item in (*ROOTS.values(), STEP))


@pytest.mark.parametrize("count", [MAX_LATER_MINUTES, MAX_LATER_MINUTES + 1])
def test_search_reads_a_limited_number_of_later_minutes(service, tenant, count):
    start = END - DAY
    spans = [span(start=start, duration=(number + number // 3) * MINUTE) for number in range(1, count + 1)]
    service.feed([request({"jobs": [*spans, span(start=start + HOUR)]})], tenant=tenant)

    page = service.get("/api/v1/traces", {**around(start), "limit": 100}, tenant=tenant)

    assert {trace["trace_id"] for trace in page["traces"]} == {
        item.trace_id.hex() for item in spans[:MAX_LATER_MINUTES]
    }
    assert page["meta"]["truncated"] == (count > MAX_LATER_MINUTES)


def test_call_within_a_long_span_is_no_clock_skew(service, tenant):
    client = span(kind=CLIENT, start=END - HOUR, duration=HOUR)
    server = span(kind=SERVER, parent=client, start=END - SECOND)
    service.feed([request({"web": [client], "stock": [server]})], tenant=tenant)

    analysis = service.get(f"/api/v1/traces/{client.trace_id.hex()}/analysis", tenant=tenant)

    assert analysis["clock_skew"] == analysis["clock_corrections"] == []


def test_long_span_that_ends_in_the_future_counts_at_its_arrival(service, tenant):
    service.feed([request({"jobs": [span(start=END - HOUR, duration=DAY)]})], tenant=tenant, received_at=END)

    assert service.get("/api/v1/traces", RECENTLY, tenant=tenant)["total"] == 1
