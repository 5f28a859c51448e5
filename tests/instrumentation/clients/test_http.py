import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from tests.instrumentation.clients.comparison import compare
from tests.instrumentation.environments import create_environment

pytestmark = pytest.mark.slow

# The status code or the error of each span.
CASES = {
    "urllib3_pool_headers": [200] * 3,
    "urllib3_kinds_of_headers": [200] * 3,
    "invalid_length": [200] * 2,
    "urllib_streamed_body": [200] * 2,
    "urllib_default_timeout": [200],
    "urllib_opener_headers": [200],
    "urllib_redirect": [200],
    "urllib_error_fails": [500],
    "requests_unprepared_fails": [],
    "requests_baggage": [200],
    "httpx_keyword": [200] * 2,
    "aiohttp_headers": [200],
    "http_client": [200, 500, 200, 200],
    "http_client_steps": [200],
    "http_client_without_response_fails": ["RemoteDisconnected"],
    "xmlrpc_call": [200],
    "excluded_urls": [],
    "instrumented_again": [200] * 3,
}
CASES_WITHOUT_CONTEXT = [
    "urllib_custom_response",
    "requests_custom_response",
    "signed_context",
    "http_client_own_context",
    "lambda_payload",
    "sns_attributes",
]


class Echo(BaseHTTPRequestHandler):
    """A handler that responds with the request, and records its `traceparent` instead of repeating it."""

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.contexts.append(self.headers.get_all("traceparent", []))
        if self.path == "/hang-up":
            return
        if not self.path.startswith("/verbatim"):
            del self.headers["traceparent"]
        self.send_response({"/302": 302, "/500": 500}.get(self.path, 200))
        self.send_header("Location", "/")
        if self.path == "/length":
            self.send_header("Content-Length", "unknown")
        self.end_headers()
        if body.startswith(b"Action=Publish"):
            body = b"<PublishResponse><PublishResult/></PublishResponse>"
        elif self.path != "/RPC2":
            body = f"{self.requestline}\n{self.headers}".encode() + body
        self.wfile.write(body)

    def do_POST(self):
        self.do_GET()


@pytest.fixture(scope="module")
def server():
    with ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        server.contexts = []
        server.address = f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def comparison(server):
    return compare(
        ["http_requests.py", server.address],
        AWS_EC2_METADATA_DISABLED="true",
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        OTEL_PYTHON_URLLIB_EXCLUDED_URLS="excluded",
        OTEL_PYTHON_URLLIB3_EXCLUDED_URLS="excluded",
        OTEL_PYTHON_HTTP_CLIENT_EXCLUDED_URLS="other, hidden",
    )


def outcomes(spans, server):
    """Check that the server got the context of each span, and return the status codes or errors."""
    parent_ids = {headers[0].split("-")[2] for headers in server.contexts if len(headers) == 1}
    results = []
    for entry in spans:
        result = entry.attributes.get("http.response.status_code") or entry.attributes["error.type"]
        assert entry.span.span_id.hex() in parent_ids
        assert bool(entry.span.status.code) == (result not in (200, 302))
        results.append(result)
    return results


@pytest.mark.parametrize("case", CASES)
def test_request_is_unchanged_apart_from_context(comparison, server, case):
    assert comparison.traced[case] == comparison.plain[case]
    assert outcomes(comparison.spans_of(case), server) == CASES[case]


@pytest.mark.parametrize("case", CASES_WITHOUT_CONTEXT)
def test_request_is_unchanged_and_has_one_span(comparison, case):
    assert comparison.traced[case] == comparison.plain[case]
    assert len(comparison.spans_of(case)) == 1


def test_span_of_http_client_describes_the_request(comparison, server):
    entry = comparison.spans_of("http_client")[0]
    assert (entry.span.name, entry.span.kind) == ("GET", entry.span.SPAN_KIND_CLIENT)
    assert entry.attributes == {
        "http.request.method": "GET",
        "http.response.status_code": 200,
        "server.address": "127.0.0.1",
        "server.port": server.server_port,
        "url.full": f"http://{server.address}/tea?size=2",
    }


def test_exporter_has_no_spans(comparison):
    assert {entry.scope for entry in comparison.spans if not entry.span.parent_span_id} == {"cases"}


@pytest.mark.packaging
@pytest.mark.parametrize("settings", [{}, {"TWISTED_REACTOR": "twisted.internet.selectreactor.SelectReactor"}])
def test_scrapy_httplib2_and_tornado_are_unchanged_apart_from_context(server, settings):
    bin_directory = create_environment(Path(__file__).with_name("requirements.txt"))
    comparison = compare(["crawlers.py", server.address, json.dumps(settings)], bin_directory)
    assert comparison.traced == comparison.plain
    downloads = sorted(outcomes(comparison.spans_of("crawl"), server), key=str)
    assert downloads == [200, 302, 500, 500, "DownloadFailedError", "DownloadFailedError"]
    assert outcomes(comparison.spans_of("httplib2_request"), server) == [200]
    assert outcomes(comparison.spans_of("tornado_headers"), server) == [200]
    assert outcomes(comparison.spans_of("tornado_ignored_error"), server) == [500]
    assert len(comparison.spans_of("tornado_cancelled")) == 2
