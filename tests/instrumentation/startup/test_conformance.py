import json

import pytest

from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

TRACE, SPAN = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
PROGRAM = """
import json, sys
from opentelemetry import baggage, trace
from opentelemetry.propagate import extract, inject
context = extract(json.loads(sys.argv[1]))
with trace.get_tracer("shop").start_as_current_span("sale", context) as span:
    sampled = span.get_span_context().trace_flags.sampled
headers = {}
inject(headers, context)
print(json.dumps({"baggage": dict(baggage.get_all(context)), "headers": headers, "sampled": sampled}))
"""


def forward(headers, folder, **variables):
    silent = {"OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none", "OTEL_SERVICE_NAME": "shop"}
    process = run(["python", "-c", PROGRAM, json.dumps(headers)], folder, environment(None, **silent | variables))
    assert process.stderr == ""
    return json.loads(process.stdout)


@pytest.mark.parametrize("propagators", ["", "tracecontext,baggage"])
def test_headers_follow_current_specifications(propagators, tmp_path):
    headers = {
        "traceparent": f"00-{TRACE}-{SPAN}-01",
        "tracestate": "1st=a,2nd@shop@eu=b",
        "baggage": "sum=1+1,note=two%20words",
    }
    result = forward(headers, tmp_path, OTEL_PROPAGATORS=propagators)
    assert result["baggage"] == {"sum": "1+1", "note": "two words"}
    assert result["headers"] == {**headers, "baggage": "sum=1%2B1,note=two%20words"}


B3_HEADERS = {"x-b3-traceid": TRACE, "x-b3-spanid": SPAN}


@pytest.mark.parametrize(
    ("headers", "sampler", "is_sampled"),
    [
        (B3_HEADERS, "parentbased_always_on", True),
        (B3_HEADERS, "parentbased_always_off", False),
        ({**B3_HEADERS, "x-b3-sampled": "0"}, "parentbased_always_on", False),
        ({**B3_HEADERS, "x-b3-flags": "1"}, "parentbased_always_off", True),
        ({"b3": f"{TRACE}-{SPAN}"}, "parentbased_always_on", True),
        ({"b3": f"{TRACE}-{SPAN}-0"}, "parentbased_always_on", False),
    ],
)
def test_sampler_decides_if_b3_has_no_decision(headers, sampler, is_sampled, tmp_path):
    assert forward(headers, tmp_path, OTEL_TRACES_SAMPLER=sampler)["sampled"] == is_sampled
