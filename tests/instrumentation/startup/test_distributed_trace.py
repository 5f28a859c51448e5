"""One trace through Flask, Starlette and gRPC servers without any code for telemetry."""

import secrets
import shutil
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from urllib.request import Request, urlopen

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import OtlpSink, otlp_sink
from tests.instrumentation.running import environment, serving
from tests.support.polling import eventually
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

PROGRAMS = Path(__file__).parent / "programs"
PARENT = "b7ad6b7169203331"
SPANS = 9


@dataclass(frozen=True)
class Shop:
    """url: of the first service. sink: receives the spans of all services."""

    url: str
    sink: OtlpSink

    def request(self, headers):
        """Send a request with these headers, and return all spans of its trace."""
        trace = secrets.token_hex(16)
        headers = {name: value.format(trace=trace, parent=PARENT) for name, value in headers.items()}
        with urlopen(Request(f"{self.url}/window/tea", headers=headers)) as answer:
            assert answer.read().decode() == "7 of tea\n" * 2
        return eventually(lambda: self._complete_trace(trace))

    def _complete_trace(self, trace):
        spans = [span for span in self.sink.spans if span.span.trace_id.hex() == trace]
        return spans if len(spans) >= SPANS else None


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shop")
    for program in PROGRAMS.glob("*.py"):
        shutil.copy(program, folder)
    front, catalogue, stock = free_ports(3)
    with otlp_sink() as sink:
        variables = environment(sink, STOCK=f"127.0.0.1:{stock}", CATALOGUE=f"http://127.0.0.1:{catalogue}")
        with (
            serving(["python", "stock.py", str(stock)], stock, folder, variables),
            serving(["uvicorn", "--port", str(catalogue), "catalogue:app"], catalogue, folder, variables),
            serving(["front.py", str(front)], front, folder, variables),
        ):
            yield Shop(f"http://127.0.0.1:{front}", sink)


HEADERS = {
    "W3C": {"traceparent": "00-{trace}-{parent}-01"},
    "B3 in one header": {"b3": "{trace}-{parent}-1"},
    "B3 in several": {"X-B3-TraceId": "{trace}", "X-B3-SpanId": "{parent}", "X-B3-Sampled": "1"},
    "B3 without a decision": {"X-B3-TraceId": "{trace}", "X-B3-SpanId": "{parent}"},
    "Jaeger": {"uber-trace-id": "{trace}:{parent}:0:1"},
}


@pytest.mark.parametrize("headers", HEADERS.values(), ids=HEADERS)
def test_request_has_one_trace_through_all_services(shop, headers):
    spans = shop.request(headers)

    server, client = Span.SPAN_KIND_SERVER, Span.SPAN_KIND_CLIENT
    inner_spans = [("front", client), ("catalogue", server), ("catalogue", client), ("stock", server)]
    assert Counter([("front", server), *inner_spans, *inner_spans]) == Counter(
        (span.service, span.span.kind) for span in spans
    )
    service = {span.span.span_id.hex(): span.service for span in spans} | {PARENT: "the caller"}
    assert {("the caller", "front"), ("front", "catalogue"), ("catalogue", "stock")} == {
        (service[span.span.parent_span_id.hex()], span.service) for span in spans if span.span.kind == server
    }
