import shutil
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, serving
from tests.support.polling import eventually
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).parent / "programs" / "mall.py"
ROUTES = {
    "/mall/street/shops/tea": "/mall/street/shops/{name}",
    "/mall/floors/2/shops/tea": "/mall/floors/{number}/shops/{name}",
    "/mall/floors/2/plan/exits": "/mall/floors/{number}/plan/{part}",
    "/mall/floors/2/closed": "/mall/floors/{number}/closed",
    "/mall/garage/7": "/mall/garage/{place}",
    "/park/oak": "/park/{tree}",
}


@pytest.fixture(scope="module")
def sink(tmp_path_factory):
    """Send one request for each route, stop the server, and return the collector."""
    folder = tmp_path_factory.mktemp("mall")
    shutil.copy(PROGRAM, folder)
    port = free_port()
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        with serving(["uvicorn", "--port", str(port), "mall:town"], port, folder, variables):
            for path in ROUTES:
                try:
                    urlopen(f"http://127.0.0.1:{port}{path}").close()
                except HTTPError as error:
                    error.close()
            eventually(lambda: len(sink.spans) >= len(ROUTES))
        yield sink


@pytest.mark.parametrize("path", ROUTES)
def test_span_has_complete_route(sink, path):
    (span,) = [entry for entry in sink.spans if entry.attributes.get("url.path") == path]
    assert span.span.kind == Span.SPAN_KIND_SERVER
    assert (span.span.name, span.attributes["http.route"]) == (f"GET {ROUTES[path]}", ROUTES[path])
    assert len(span.span.events) == path.endswith("closed")


def test_request_is_counted_once(sink):
    (metric,) = [
        metric
        for resource in sink.metrics[-1].resource_metrics
        for scope in resource.scope_metrics
        for metric in scope.metrics
        if metric.name == "http.server.request.duration" and "starlette" in scope.scope.name
    ]
    counts = {
        next(pair.value.string_value for pair in point.attributes if pair.key == "http.route"): point.count
        for point in metric.histogram.data_points
    }
    assert counts == dict.fromkeys(ROUTES.values(), 1)
