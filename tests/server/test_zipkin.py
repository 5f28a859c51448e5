import gzip
import json

import pytest
from py_zipkin import Encoding, Kind
from py_zipkin.request_helpers import create_http_headers, extract_zipkin_attrs_from_headers
from py_zipkin.transport import SimpleHTTPTransport
from py_zipkin.zipkin import zipkin_span

from tests.support.command import http_request, running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow


def fetch_calls(server):
    """Return the number of calls by edge of the service map, once it contains the expected edge."""
    edges = json.loads(server.get("/api/v1/service-map")[1])["edges"]
    calls = {(edge["client"], edge["server"]): edge["calls"] for edge in edges}
    return calls if ("web", "cart") in calls else None


def test_calls_traced_by_zipkin_library_are_on_the_service_map(tmp_path):
    with running_server("up", tmp_path / "data", "--zipkin=127.0.0.1:0", "--no-self-tracing") as server:
        host, _, port = server.addresses["zipkin"].partition(":")
        settings = {"transport_handler": SimpleHTTPTransport(host, int(port)), "encoding": Encoding.V2_JSON}
        with (
            zipkin_span("web", "get /", sample_rate=100.0, kind=Kind.SERVER, **settings),
            zipkin_span("web", "get", kind=Kind.CLIENT),
        ):
            attributes = extract_zipkin_attrs_from_headers(create_http_headers())
            with (
                zipkin_span("cart", "get /cart", zipkin_attrs=attributes, kind=Kind.SERVER, **settings),
                zipkin_span("cart", "select"),
            ):
                pass

        assert eventually(lambda: fetch_calls(server)) == {("user", "web"): 1, ("web", "cart"): 1}


def test_invalid_requests_are_rejected_and_counted(tmp_path):
    with running_server("up", tmp_path / "data", "--no-self-tracing") as server:
        address = server.addresses["otlp_http"]
        body = gzip.compress(b'[{"traceId":"1","id":"1"}]')
        headers = {"Content-Type": "application/json", "Content-Encoding": "gzip"}

        assert http_request(address, "POST", "/api/v2/spans", body, headers) == (202, b"")
        status, error = http_request(address, "POST", "/api/v2/spans", b"[{}]", {"Content-Type": "application/json"})
        message = "the body has no span with a valid traceId and id: span {}"
        assert (status, json.loads(error)["message"]) == (400, message)
        assert http_request(address, "POST", "/api/v2/spans", body, {"Content-Type": "application/x-thrift"})[0] == 415

        metrics = server.get("/metrics")[1].decode()
        for outcome in ("accepted", "malformed", "unsupported_media"):
            line = f'spanhouse_otlp_requests_total{{outcome="{outcome}",signal="traces",transport="zipkin"}} 1.0'
            assert line in metrics
