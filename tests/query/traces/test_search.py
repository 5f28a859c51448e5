from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.query.service import fresh_tenant
from tests.support.clock import NOW, current_time
from tests.support.effort import examples
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

END = NOW - 11 * SECOND  # long spans are found by their start once the range has ended for ten seconds
START = END - 600 * SECOND
RANGE = {"from": START, "to": END}

LONG = {"from": END - 4 * 3600 * SECOND, "to": END}
# Seconds before START, so that traces are minutes and hours apart, or together.
starts = st.sampled_from([0, 1, 2, 290, 301, 1500, 1501, 7000, 10_000])
shapes = st.tuples(starts.map(lambda ago: -ago), st.integers(1, 3), st.integers(1, 4), st.integers(0, 4))


def make_trace(number, shape):
    """Return the spans of a trace. shape: start and duration in seconds, and the numbers of spans and of errors."""
    second, seconds, spans, errors = shape
    start = START + second * SECOND
    trace_id = number.to_bytes(16, "little")
    root = span("root", trace_id=trace_id, kind=SERVER, start=start, duration=seconds * SECOND, error=errors > 0)
    children = [
        span("child", parent=root, kind=CLIENT, start=start, duration=MILLISECOND, error=errors > position)
        for position in range(1, spans)
    ]
    return [root, *children]


def sort_key(sort, trace):
    """Return a key that sorts traces in descending order, and ties by trace id."""
    root = trace[0]
    values = {
        "recent": root.start_time_unix_nano,
        "duration": root.end_time_unix_nano - root.start_time_unix_nano,
        "errors": sum(item.status.code == 2 for item in trace),
        "spans": len(trace),
    }
    return -values[sort], root.trace_id


def pages(service, tenant, parameters):
    """Return all pages of a search."""
    results = [service.get("/api/v1/traces", parameters, tenant=tenant)]
    while cursor := results[-1]["cursor"]:
        results.append(service.get("/api/v1/traces", {**parameters, "cursor": cursor}, tenant=tenant))
    return results


def ids(page):
    return [trace["trace_id"] for trace in page["traces"]]


@settings(max_examples=examples(20))
@given(
    trace_shapes=st.lists(shapes, min_size=1, max_size=12),
    sort=st.sampled_from(["recent", "recent", "duration", "errors", "spans"]),
    limit=st.integers(1, 5),
    lateness=st.sampled_from([0, 0, 700]),
)
def test_pages_have_each_trace_once_in_order(service, trace_shapes, sort, limit, lateness):
    tenant = fresh_tenant()
    traces = [make_trace(number + 1, shape) for number, shape in enumerate(trace_shapes)]
    for child in (child for trace in traces[::2] for child in trace[1:]):
        child.start_time_unix_nano += lateness * SECOND
        child.end_time_unix_nano = child.start_time_unix_nano
        trace_root = next(trace[0] for trace in traces if trace[0].trace_id == child.trace_id)
        trace_root.end_time_unix_nano = max(trace_root.end_time_unix_nano, child.end_time_unix_nano)
    service.feed([request({"web": trace[:1]}) for trace in traces], tenant=tenant)
    service.feed([request({"cart": trace[1:]}) for trace in traces if trace[1:]], tenant=tenant)

    result_pages = pages(service, tenant, {**LONG, "sort": sort, "limit": limit})
    (exact,) = {service.get("/api/v1/traces", {**LONG, "sort": sort, "total": "exact"}, tenant=tenant)["total"]}

    expected = [trace[0].trace_id.hex() for trace in sorted(traces, key=lambda trace: sort_key(sort, trace))]
    assert [trace_id for page in result_pages for trace_id in ids(page)] == expected
    assert exact == len(traces)
    assert all(page["total"] == exact if page["total_exact"] else page["total"] <= exact for page in result_pages)
    assert all(len(page["traces"]) == limit for page in result_pages[:-1])
    assert not any(page["meta"]["truncated"] for page in result_pages)
    if sort == "recent":  # Tempo's API has no total, so it uses another statement
        parameters = {"start": LONG["from"] // SECOND, "end": END // SECOND, "limit": limit, "q": "{}"}
        summaries = service.get("/tempo/api/search", parameters, tenant=tenant)["traces"]
        assert [trace["traceID"].zfill(32) for trace in summaries] == expected[:limit]


def test_total_counts_the_traces_of_the_latest_minutes(service, tenant):
    traces = [make_trace(number, (590 - number, 1, 1, 0)) for number in range(1, 21)]
    service.feed([request({"web": trace}) for trace in traces], tenant=tenant)

    page = service.get("/api/v1/traces", {**LONG, "limit": 2}, tenant=tenant)

    assert (page["total"], page["total_exact"]) == (20, False)


def test_new_data_does_not_shift_pages(service, tenant):
    traces = [make_trace(number, (number, 1, 1, 0)) for number in range(1, 6)]
    service.feed([request({"web": trace}) for trace in traces], tenant=tenant)
    first = service.get("/api/v1/traces", {"from": LONG["from"], "limit": 2}, tenant=tenant)
    service.feed([request({"web": [span(start=current_time())]})], tenant=tenant)

    second = service.get("/api/v1/traces", {"from": LONG["from"], "limit": 3, "cursor": first["cursor"]}, tenant=tenant)

    assert ids(first) + ids(second) == [trace[0].trace_id.hex() for trace in reversed(traces)]
    assert (second["total"], second["cursor"]) == (5, None)


def test_trace_has_summary(service, tenant):
    root = span("GET /", kind=SERVER, start=START, duration=SECOND)
    child = span("call", kind=CLIENT, parent=root, start=START + MILLISECOND, duration=2 * SECOND, error=True)
    service.feed([request({"web": [child]}), request({"shop": [root]})], tenant=tenant)

    (summary,) = service.get("/api/v1/traces", RANGE, tenant=tenant)["traces"]

    assert summary == {
        "trace_id": root.trace_id.hex(),
        "root_service": "shop",
        "root_operation": "GET /",
        "root_missing": False,
        "start": str(START),
        "duration_ns": 2 * SECOND + MILLISECOND,
        "spans": 2,
        "errors": 1,
        "services": ["shop", "web"],
        "corrected_spans": 0,
        "truncated_spans": 0,
        "matching_span": None,
        "values": [],
        "entry": None,
        "arriving": None,
    }


def test_missing_root_is_reported(service, tenant):
    orphan = span("late", parent=b"12345678", start=START)
    service.feed([request({"web": [orphan]})], tenant=tenant)

    (summary,) = service.get("/api/v1/traces", RANGE, tenant=tenant)["traces"]

    assert (summary["root_missing"], summary["root_service"], summary["root_operation"]) == (True, "web", "late")


def test_trace_matches_if_one_span_satisfies_all_conditions(service, tenant):
    server = span("GET /", kind=SERVER, start=START, duration=3 * SECOND)
    client = span("call", kind=CLIENT, parent=server, start=START + 1, duration=SECOND, error=True)
    other = span("GET /", kind=SERVER, start=START, duration=SECOND)
    service.feed([request({"web": [server, client, other]})], tenant=tenant)

    def total(**parameters):
        return int(service.get("/api/v1/traces", {**RANGE, **parameters}, tenant=tenant)["total"])

    assert total() == total(service="web") == total(operation="GET /") == total(kind="server") == 2
    assert total(error="true") == total(status="error") == total(kind="client") == total(operation="call") == 1
    assert total(service="cart") == total(operation="GET /", kind="client") == total(kind="server", error="true") == 0
    assert total(min_duration="2s") == total(max_duration="1s") == total(min_duration="3s", max_duration="3s") == 1
    assert total(q="duration >= 1s") == 2
    assert total(q="duration >= 1s and kind = client", min_duration="2s") == 1
    assert total(q=" ") == total(error="false") == 2


def test_summary_includes_spans_outside_the_range(service, tenant):
    root = span("root", kind=SERVER, start=START - 7200 * SECOND, duration=SECOND)
    late = span("late", parent=root, start=START + SECOND)
    service.feed([request({"web": [root, late]})], tenant=tenant)

    (summary,) = service.get("/api/v1/traces", RANGE, tenant=tenant)["traces"]

    assert (summary["start"], summary["spans"], summary["root_operation"]) == (str(START - 7200 * SECOND), 2, "root")
    assert service.get("/api/v1/traces", {"from": START - 60 * SECOND, "to": START}, tenant=tenant)["total"] == 0


@pytest.mark.parametrize("cursor", ["", "x", "bm9wZQ", "WzEsMiwzXQ", "W10"])
def test_malformed_cursor_is_rejected(service, cursor):
    response = service.response("/api/v1/traces", {"cursor": cursor})

    assert (response.status_code, response.json()["parameter"]) == (400, "cursor")


def test_cursor_of_another_search_is_rejected(service, tenant):
    service.feed([request({"web": make_trace(number, (0, 1, 1, 0))}) for number in (1, 2)], tenant=tenant)
    cursor = service.get("/api/v1/traces", {**RANGE, "limit": 1}, tenant=tenant)["cursor"]

    response = service.response("/api/v1/traces", {"cursor": cursor, "service": "web"}, tenant=tenant)

    assert response.status_code == 400
    assert "other parameters" in response.json()["detail"]


@pytest.fixture(scope="module")
def one_trace(service, shared_tenant):
    service.feed([request({"web": make_trace(1, (0, 1, 2, 0))})], tenant=shared_tenant)
    return shared_tenant


@pytest.mark.parametrize("start", ["0", "1", "60", "900", "1000", "86400"])
@pytest.mark.parametrize("end", ["now", "2262-01-01T00:00:00Z", "9223372036"])
def test_range_may_have_any_length(service, one_trace, start, end):
    page = service.get("/api/v1/traces", {"from": start, "to": end}, tenant=one_trace)

    assert (page["total"], len(page["traces"])) == (1, 1)


def test_error_false_selects_successful_spans(service, tenant):
    failed, successful = span(start=START, error=True), span(start=START)
    service.feed([request({"web": [failed, successful]})], tenant=tenant)

    page = service.get("/api/v1/traces", {**RANGE, "error": "false"}, tenant=tenant)

    assert ids(page) == [successful.trace_id.hex()]


@pytest.mark.parametrize("parameters", [{"error": "true", "status": "ok"}, {"error": "false", "status": "error"}])
def test_contradicting_error_and_status_are_rejected(service, parameters):
    response = service.response("/api/v1/traces", parameters)

    assert (response.status_code, response.json()["parameter"]) == (400, "status")
    assert response.json()["detail"] == f"error={parameters['error']} contradicts the status"


def test_corrected_spans_are_counted(service, tenant):
    root = span("root", kind=SERVER, start=START)
    ahead = span("ahead", parent=root, start=START + 86_400 * SECOND)
    backwards = span("backwards", parent=root, start=START, duration=-SECOND)
    other = span("other", start=START)
    service.feed([request({"web": [root, ahead, backwards, other]})], tenant=tenant)

    traces = service.get("/api/v1/traces", RANGE, tenant=tenant)["traces"]

    assert {trace["root_operation"]: trace["corrected_spans"] for trace in traces} == {"root": 2, "other": 0}


def test_impossible_duration_is_rejected(service):
    response = service.response("/api/v1/traces", {"q": "duration > 99999999999d"})

    assert (response.status_code, response.json()["parameter"], response.json()["position"]) == (400, "q", 11)


@pytest.mark.slow
def test_empty_result_suggests_attributes_that_exist(service, tenant):
    failure = span(attributes={"http.route": "/", "http.response.status_code": 500, "db.statement": "COMMIT"})
    failure.events.add(name="exception").attributes.add(key="exception.type").value.string_value = "KeyError"
    service.feed([request({"web": [failure]})], tenant=tenant)

    def search(q):
        return service.get("/api/v1/traces", {"q": q}, tenant=tenant)

    corrections = {
        "service:Web": "service:web",
        'http.rout = "/"': 'http.route = "/"',
        "@http.status_code:[500 TO 599]": "http.response.status_code:[500 TO 599]",
        "{db.query.text exists}": "{db.statement exists}",
        'span."service.name" = web': "service.name = web",
        "exception.type:KeyError": 'event."exception.type":KeyError',
    }
    for q, correction in corrections.items():
        (hint,) = search(q)["meta"]["hints"]
        assert (hint["suggestions"][0], search(correction)["total"]) == (correction, 1)
    assert search("xyz = 1")["hints"] == ["no span in the time range has the attribute xyz"]
    assert search('http.route = "/cart"')["hints"] == search("http.route = /*")["hints"] == []


def test_hint_explains_patterns_without_anchors(service, tenant):
    def hints(q):
        return service.get("/api/v1/traces", {"q": q}, tenant=tenant)["hints"]

    assert "match anywhere in a value" in hints('operation =~ "GET"')[0]
    assert hints('operation =~ "^GET"') == []
