"""Searches of traces find the exceptions that arrive as log records of a span."""

import pytest

from tests.query.compat.traces import START
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.slow

TENANT = "exception-events"
THROWN = {"exception.type": "QuotaError", "exception.message": "over quota", "otel.event.name": "rpc.exception"}


@pytest.fixture(scope="module")
def get(service):
    failed, fine = span("failed", start=START), span("fine", start=START)
    job = span("job", start=START - 1800 * SECOND, duration=1200 * SECOND)
    service.feed([request({"web": [failed, span("child", parent=failed, start=START), fine, job]})], tenant=TENANT)
    records = [
        record(at=START, span=failed, attributes=THROWN),
        record("nearly over quota", at=START, span=fine),
        record(at=job.start_time_unix_nano, span=job, attributes={"exception.message": "first attempt"}),
        record(at=job.end_time_unix_nano, span=job, attributes={"exception.message": "gave up"}),
    ]
    store_logs(service.store, logs_request({"web": records}), tenant=TENANT)
    foreign = record(at=START, span=fine, attributes=THROWN)
    store_logs(service.store, logs_request({"web": [foreign]}), tenant=f"{TENANT}-other")
    return lambda path, **parameters: service.get(path, parameters, tenant=TENANT)


@pytest.mark.parametrize("sort", ["recent", "duration"])
def test_long_span_is_found_by_a_record_from_before_the_range(get, sort):
    traces = get("/api/v1/traces", q='"first attempt"', sort=sort, **{"from": START - 660 * SECOND})["traces"]

    assert [trace["root_operation"] for trace in traces] == ["job"]


@pytest.mark.parametrize("sort", ["recent", "duration"])
@pytest.mark.parametrize(
    ("q", "roots"),
    [
        ('"over quota"', ["failed"]),
        ('"gave up"', ["job"]),
        ("kind = root and not Quota*", ["fine", "job"]),
        ('event."exception.type" in ("QuotaError", "KeyError")', ["failed"]),
    ],
)
def test_search_finds_trace(get, q, roots, sort):
    traces = get("/api/v1/traces", q=q, sort=sort, matching_span="true", **{"from": "now-3h"})["traces"]

    assert sorted(trace["root_operation"] for trace in traces) == roots


@pytest.mark.parametrize(
    ("q", "names"),
    [
        ('{event.exception.type = "QuotaError"}', ["failed"]),
        ('{event.exception.type != "QuotaError"}', []),
        ('{event:name = "exception"}', ["failed", "job"]),
        ('{event:name = "rpc.exception"}', ["failed"]),
        ('{event.exception.message =~ "over.*"} >> {}', ["child"]),
    ],
)
def test_traceql_finds_span(get, q, names):
    traces = get("/tempo/api/search", q=q)["traces"]

    assert [span["name"] for trace in traces for span in trace["spanSets"][0]["spans"]] == names


def test_logs_are_selected_by_exception_of_their_trace(get):
    assert len(get("/api/v1/logs", traces="QuotaError", **{"from": "now-3h"})["logs"]) == 1


def test_name_of_event_can_be_an_attribute(get):
    (log,) = get("/api/v1/logs", q='event = "rpc.exception"', **{"from": "now-3h"})["logs"]

    assert log["attributes"] == THROWN
