"""Trace files that are viewed without being stored: the endpoint, and its page."""

import gzip
import json
import time

import pytest
from compression import zstd
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from playwright.sync_api import expect
from spanhouse_collector.transports.otlp_json import request_to_json
from spanhouse_query.http_api.middleware import MAX_TRACE_FILE

from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, SERVER, request, span
from tests.web_page.conftest import exception_event
from tests.web_page.page_checks import fits, violations

pytestmark = pytest.mark.slow

OLD = 1_500_000_000_123_456_000
ATTRIBUTES = {"http.request.method": "GET", "rows": 7, "share": 0.5, "hit": True}
DROP = """([name, text]) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], name));
    return !document.body.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


def failed_call(start=OLD, name="GET /pay"):
    """Create a trace whose server has a clock that is behind."""
    root = span(name, kind=SERVER, start=start, duration=50 * MILLISECOND)
    call = span("GET", kind=CLIENT, parent=root, start=start + MILLISECOND, duration=40 * MILLISECOND)
    early = start - 900 * MILLISECOND
    served = span(
        "book", kind=SERVER, parent=call, start=early, duration=MILLISECOND, error=True, attributes=ATTRIBUTES
    )
    served.attributes.add(key="tags").value.array_value.values.add(string_value="a")
    served.attributes.add(key="raw").value.bytes_value = b"\x01"
    served.events.append(exception_event("Overdrawn", "no money"))
    served.links.append(Span.Link(trace_id=root.trace_id, span_id=root.span_id))
    return request({"till": [root, call], "ledger": [served]})


def as_json(message):
    return json.dumps(request_to_json(message)).encode()


def view(server, body, query=""):
    status, answer = server.post(f"/api/v1/trace-file{query}", body, {}, "http")
    return status, json.loads(answer)


def test_file_gives_the_same_answers_as_the_stored_trace(server):
    message = failed_call(time.time_ns() - 5000 * MILLISECOND)
    trace = view(server, message.SerializeToString())[1]["trace"]
    path = f"/api/v1/traces/{trace['analysis']['trace_id']}"
    server.export(message, "files")

    def stored(suffix):
        return server.get(path + suffix, headers={"X-Scope-OrgID": "files"})[1]

    eventually(lambda: json.loads(stored("")) == trace["otlp"])
    assert json.loads(stored("?view=columns")) == trace["columns"]
    without_options = dict.fromkeys(("meta", "calls", "outline"))
    assert json.loads(stored("/analysis")) | {"meta": None} == trace["analysis"] | without_options
    assert trace["analysis"]["clock_corrections"]
    assert view(server, stored(""))[1]["trace"] == trace
    assert server.get(path)[0] == 404


@pytest.mark.parametrize("compress", [bytes, gzip.compress, zstd.compress], ids=["plain", "gzip", "zstd"])
def test_all_formats_keep_their_times(server, compress):
    message = request({"till": [span("pay", start=OLD, duration=MILLISECOND)]})
    protobuf, micros = message.SerializeToString(), OLD // 1000
    zipkin = {"traceId": "ab" * 8, "id": "cd" * 8, "name": "pay", "timestamp": micros, "duration": 1000}
    jaeger = {"traceID": "ab", "spanID": "cd", "operationName": "pay", "startTime": micros, "duration": 1000}
    row = jaeger | {"serviceName": "till", "startTime": micros / 1000, "duration": 1}
    documents = [
        [zipkin | {"localEndpoint": {"serviceName": "till"}}],
        {"data": [{"spans": [jaeger | {"processID": "p"}], "processes": {"p": {"serviceName": "till"}}}]},
        {"batches": request_to_json(message)["resourceSpans"]},
        [{"schema": {"fields": [{"name": name} for name in row]}, "data": {"values": [[v] for v in row.values()]}}],
    ]
    bodies = [protobuf, len(protobuf).to_bytes(4) + protobuf, b"\n" + as_json(message)]

    for body in [*bodies, *(json.dumps(document).encode() for document in documents)]:
        columns = view(server, compress(body))[1]["trace"]["columns"]
        assert (columns["service"], columns["start"], columns["duration_ns"]) == (["till"], [str(OLD)], [MILLISECOND])


def test_errors_and_warnings_name_the_cause(server):
    invalid = Span(name="no ids")
    for body, status, detail in [
        (b"", 400, "the file is empty"),
        (b"{}", 400, "the file has no spans"),
        (b"a,b", 400, "the file is not JSON"),
        (b'{"traceEvents": []}', 400, "Chrome's trace event format"),
        (as_json(request({"till": [invalid]})), 400, "invalid id"),
        (request({"till": [span("x" * (8 << 20))]}).SerializeToString(), 413, "import it"),
        (zstd.compress(b" " * (MAX_TRACE_FILE + 1)), 413, "after decompression; split it"),
    ]:
        code, answer = view(server, body)
        assert (code, detail in answer["detail"]) == (status, True), answer

    body = as_json(request({"till": [invalid, span("pay")]}))
    answer = view(server, body)[1]
    assert (answer["trace"]["columns"]["name"], "1 of 2" in answer["warning"]) == (["pay"], True)
    assert view(server, body, f"?trace_id={'f' * 32}")[0] == 404


def test_selected_file_shows_its_trace_without_the_store(session):
    page = session.open("/traces/file")
    urls = []
    page.on("request", lambda request: urls.append(request.url))
    with page.expect_file_chooser() as chooser:
        page.get_by_role("button", name="Open file").click()
    chooser.value.set_files({"name": "<b>.pb", "mimeType": "", "buffer": failed_call().SerializeToString()})

    expect(page.get_by_role("heading", level=1)).to_have_text("till GET /pay")
    expect(page.get_by_label("Findings")).to_contain_text("Overdrawn: no money")
    expect(page.get_by_label("Selected span")).to_contain_text("http.request.method")
    expect(page.locator(".trace-head")).to_contain_text("2017")
    expect(page.locator(".opened-file")).to_contain_text("<b>.pb")
    expect(page.locator(".trace-views a")).to_have_text(["Waterfall", "Flame graph", "Statistics"])
    for name in ("Share", "Page menu", "Pin"):
        expect(page.get_by_role("button", name=name)).to_have_count(0)
    assert [url for url in urls if any(f"/api/v1/{name}" in url for name in ("traces", "services", "metrics"))] == []
    assert not violations(page)


def test_dropped_file_lists_its_traces(session):
    session.page.set_viewport_size({"width": 390, "height": 844})
    page = session.open("/traces")
    expect(page.get_by_role("button", name="Open file")).to_be_visible()
    eventually(lambda: page.evaluate(DROP, ["notes.txt", "hello"]))
    expect(page.get_by_role("alert")).to_contain_text("Could not open notes.txt: the file is not JSON")

    lines = [as_json(failed_call(name=name)).decode() for name in ("first", "second")]
    page.evaluate(DROP, ["spans.jsonl", "\n".join(lines)])
    page.get_by_role("link", name="till second").click()
    expect(page.get_by_role("treegrid")).to_contain_text("second")
    assert fits(page, 390)

    page.go_back()
    expect(page.get_by_role("table").get_by_role("link")).to_have_text(["till first", "till second"])
