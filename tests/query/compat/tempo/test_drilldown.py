"""The requests that the source of Grafana's Traces Drilldown builds."""

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_query.filters.traceql.names import INTRINSICS

from tests.query.compat.traces import NOW, START, shop_trace
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import MILLISECOND, SECOND, key_values, request

pytestmark = pytest.mark.slow

TENANT = "traces-drilldown"
RANGE = {"start": START // SECOND - 60, "end": NOW // SECOND}


@pytest.fixture(scope="module")
def get(service):
    """Store two traces. The exception of the first is a span event, that of the second a log record."""
    first, second = shop_trace(), shop_trace(b"\x01" * 16, start=START + SECOND)
    thrown = key_values({"exception.type": "KeyError"})
    first["cart"][0].events.append(Span.Event(time_unix_nano=START + 7, name="exception", attributes=thrown))
    first["cart"][0].links.append(Span.Link(trace_id=b"\x02" * 16, span_id=b"\x03" * 8))
    second["web"][0].name = "POST /"
    service.feed([request(first), request(second)], tenant=TENANT)
    logged = record(at=START + SECOND, span=second["cart"][0], attributes={"exception.type": "QuotaError"})
    store_logs(service.store, logs_request({"cart": [logged]}), tenant=TENANT)
    return lambda path, q, **more: service.get(f"/tempo/api/{path}", {"q": q, **RANGE, **more}, tenant=TENANT)


def values(pairs):
    return tuple(value for pair in pairs for value in pair["value"].values())


@pytest.mark.parametrize("tag", {field: tag for tag, field in INTRINSICS.items()}.values())
def test_each_listed_field_can_be_a_breakdown_and_a_column(get, tag):
    assert get("metrics/query_range", f"{{true && true && {tag} != nil}} | rate() by({tag})")["series"]
    assert len(get("search", f"{{nestedSetParent<0 && true}} | select({tag})", limit=200, spss=10)["traces"]) == 2


@pytest.mark.parametrize(
    ("spans", "by", "counts"),
    [
        ("status=error", "rootServiceName, rootName", {("web", "GET /"): 1, ("web", "POST /"): 1}),
        ('rootName="GET /"', "traceDuration", {(str(90 * MILLISECOND),): 3}),
        ("true", "rootServiceName, resource.service.name", {("web", "web"): 4, ("web", "cart"): 2}),
        ("true", "childCount", {("1",): 4, ("0",): 2}),
        ("event:timeSinceStart != nil", "event:timeSinceStart, rootName", {("7", "GET /"): 1}),
        ("link:spanID = nil", "kind", {("server",): 3, ("client",): 2}),
        ("event.exception.type != nil", "event.exception.type", {("KeyError",): 1, ("QuotaError",): 1}),
    ],
)
def test_breakdown_counts_spans(get, spans, by, counts):
    series = get("metrics/query", f"{{{spans}}} | count_over_time() by({by})")["series"]

    assert {values(item["labels"]): item["value"] for item in series} == counts


@pytest.mark.parametrize(
    "pipeline",
    [
        "rate()  with(sample=true)",
        "histogram_over_time(duration) with(sample=true)",
        "quantile_over_time(duration, 0.5,0.9) by(rootName)",
        "compare({status = error}, 10)",
        'compare({event.exception.type = "QuotaError"})',
        f"compare({{duration >= 1.5ms && duration <= 1s}}, 10, {START}, {NOW})",
    ],
)
def test_panels_have_series(get, pipeline):
    assert get("metrics/query_range", f"{{nestedSetParent<0 && true}} | {pipeline}", step="60s")["series"]


def test_structure_has_roots_and_their_descendants(get):
    columns = "status, resource.service.name, name, nestedSetParent, nestedSetLeft, nestedSetRight"
    roots = "{nestedSetParent<0 && true }"

    traces = get("search", f"({roots} &>> {{ kind = server }}) || ({roots}) | select({columns})", spss=20)["traces"]

    assert [trace["spanSets"][0]["matched"] for trace in traces] == [2, 2]


def test_exceptions_come_from_events_and_log_records(get):
    columns = "resource.service.name, event.exception.message,event.exception.stacktrace,event.exception.type"

    answer = get("search", f"{{true && true && status = error}} | select({columns}) with(most_recent=true)", limit=400)

    rows = [values(trace["spanSets"][0]["spans"][0]["attributes"]) for trace in answer["traces"]]
    assert rows == [("error", "cart", "QuotaError"), ("error", "cart", "KeyError")]
