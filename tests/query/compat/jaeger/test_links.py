"""Links without valid ids in Jaeger's API."""

import pytest

from tests.query.compat.jaeger.test_version_3 import RANGE
from tests.query.compat.traces import START, TRACE_ID
from tests.support.spans import request, span

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def linked(service):
    consumer = span(trace_id=TRACE_ID, start=START)
    for trace_id, span_id in [(b"\x07", b"\x08"), (b"\x00", b"\x00"), (b"\x07", b"\x00")]:
        consumer.links.add(trace_id=trace_id * 16, span_id=span_id * 8)
    service.feed([request({"worker": [consumer]})], tenant="links")
    return lambda path, parameters: service.get(path, parameters, tenant="links")


@pytest.mark.parametrize(("path", "raw"), [(f"traces/{TRACE_ID.hex()}", "raw_traces"), ("traces", "query.rawTraces")])
def test_version_3_has_invalid_links_only_in_raw_traces(linked, path, raw):
    def read_span(parameters):
        return linked(f"/api/v3/{path}", RANGE | parameters)["result"]["resourceSpans"][0]["scopeSpans"][0]["spans"][0]

    adjusted = read_span({})

    assert adjusted["links"] == [{"traceId": "07" * 16, "spanId": "08" * 8}]
    assert [attribute["key"] for attribute in adjusted["attributes"]] == ["@jaeger@warnings"]
    assert len(read_span({raw: "true"})["links"]) == 3


@pytest.mark.parametrize("path", [f"traces/{TRACE_ID.hex()}", "traces"])
def test_version_1_has_invalid_links_only_in_raw_traces(linked, path):
    adjusted, raw = (
        linked(f"/api/{path}", {"service": "worker", "raw": is_raw})["data"][0]["spans"][0]
        for is_raw in ("false", "true")
    )

    assert [reference["spanID"] for reference in adjusted["references"]] == ["08" * 8]
    assert adjusted["warnings"] == ["links without valid ids are left out"]
    assert (len(raw["references"]), raw["warnings"]) == (3, [])
