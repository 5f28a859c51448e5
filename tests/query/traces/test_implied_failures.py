"""A span that fails by its attributes has failed for every reader, while the APIs of other tools keep its status."""

import itertools
import json

import pytest
from spanhouse_query.traces.files.answer import describe_file

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

START = NOW - 600 * SECOND
RANGE = {"from": START - 60 * SECOND, "to": START + 60 * SECOND}
SECONDS = {"start": RANGE["from"] // SECOND, "end": RANGE["to"] // SECOND}
HTTP_500 = {"http.response.status_code": 500}
SPANS = {
    "implied": span("implied", kind=SERVER, start=START, attributes=HTTP_500),
    "error": span("error", kind=SERVER, start=START, error=True),
    "unset": span("unset", kind=SERVER, start=START),
    "ok": span("ok", kind=SERVER, start=START, attributes=HTTP_500),
}
SPANS["ok"].status.code = 1
PATH = f"/api/v1/traces/{SPANS['implied'].trace_id.hex()}"


@pytest.fixture(scope="module")
def get(service):
    tenant = fresh_tenant()
    service.feed([request({"proxy": list(SPANS.values())})], tenant=tenant)
    return lambda path, parameters=None: service.get(path, parameters, tenant=tenant)


@pytest.mark.parametrize(
    ("parameters", "names"),
    [
        ({"error": "true"}, "error implied"),
        ({"error": "false"}, "ok unset"),
        ({"status": "error"}, "error implied"),
        ({"status": "unset", "error": "true"}, "implied"),
        ({"q": "status = error"}, "error implied"),
        ({"q": "status != error"}, "ok unset"),
        ({"q": "status = unset"}, "implied unset"),
        ({"q": "status in (ok, error)"}, "error implied ok"),
        ({"q": "kind = request and status in (error)"}, "error implied"),
        ({"q": "trace.errors > 0"}, "error implied"),
    ],
)
def test_search_finds_every_failed_span(get, parameters, names):
    traces = get("/api/v1/traces", RANGE | parameters)["traces"]

    assert sorted(trace["root_operation"] for trace in traces) == names.split()


def test_trace_has_failed_but_keeps_its_status(get):
    columns = get(PATH, {"view": "columns"})
    (stored,) = get(PATH)["resourceSpans"][0]["scopeSpans"][0]["spans"]

    assert (columns["status"], columns["failed"], stored.get("status", {}).get("code", 0)) == ([0], [1], 0)
    assert [failure["origin"]["operation"] for failure in get(f"{PATH}/analysis")["failures"]] == ["implied"]


def test_analysis_counts_and_groups_by_the_outcome(get):
    answer = get("/api/v1/analyze", RANGE | {"group_by": "status", "measure": ["count", "error_rate"]})

    assert {group["keys"][0]: group["values"] for group in answer["groups"]} == {
        "error": [2, 1],
        "unset": [1, 0],
        "ok": [1, 0],
    }


def test_tempo_and_jaeger_use_the_sent_status(get):
    tempo = get("/tempo/api/search", SECONDS | {"q": "{status = error}"})["traces"]
    microseconds = {name: seconds * 10**6 for name, seconds in SECONDS.items()}
    jaeger = get("/api/traces", microseconds | {"service": "proxy", "tags": '{"error":"true"}'})["data"]
    query = 'traces_spanmetrics_calls_total{status_code="STATUS_CODE_ERROR"}'
    exemplars = get("/prometheus/api/v1/query_exemplars", SECONDS | {"query": query})["data"]

    assert [trace["rootTraceName"] for trace in tempo] == ["error"]
    assert [trace["spans"][0]["operationName"] for trace in jaeger] == ["error"]
    assert [series["seriesLabels"]["span_name"] for series in exemplars] == ["error"]


def test_file_and_store_agree_on_the_failed_spans(service, tenant):
    root = span(start=START)
    options = [
        [{}, {"error": True}, {"error": "false"}, {"error.type": "timeout"}, {"error.type": ""}],
        [{}, HTTP_500, {"http.status_code": "503"}, {"http.status_code": 404}, {"http.status_code": 5000}],
        [{}, {"rpc.grpc.status_code": 5}, {"rpc.grpc.status_code": 13}, {"rpc.response.status_code": "not_found"}],
    ]
    spans = [root]
    for kind, status, (error, http, rpc) in itertools.product((SERVER, CLIENT), range(3), itertools.product(*options)):
        spans.append(span(parent=root, kind=kind, start=START, attributes=error | http | rpc))
        spans[-1].status.code = status
    export = request({"web": spans})
    service.feed([export], tenant=tenant)

    stored = service.get(f"/api/v1/traces/{root.trace_id.hex()}", {"view": "columns"}, tenant=tenant)
    opened = json.loads(describe_file(export.SerializeToString(), None, ""))

    assert opened["trace"]["columns"] == stored
    assert opened["traces"][0]["errors"] == sum(stored["failed"]) > stored["status"].count(2)
