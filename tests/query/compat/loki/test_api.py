"""Loki's API, with the requests that Grafana's source builds: its links from spans, Explore, and the health check."""

import json

import pytest

from tests.support.clock import NOW
from tests.support.logs import ERROR, INFO, WARN, logs_request, record, store_logs
from tests.support.spans import SECOND, span

START = (NOW // SECOND - 600) * SECOND
RANGE = {"start": START, "end": START + 60 * SECOND}
PAYMENT = span(trace_id=bytes.fromhex("00" + "7a" * 15))
TRACE_ID, SPAN_ID = PAYMENT.trace_id.hex(), PAYMENT.span_id.hex()
TAGS = '{service_name="cart", service_namespace="shop"}'
DECLINED = json.dumps({"msg": "declined <b>", "level": "error", "trace_id": TRACE_ID, "span_id": SPAN_ID})
QUOTED = f"saw {TRACE_ID} and {SPAN_ID}"


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    cart = [
        record("paying", at=START, severity=INFO, span=PAYMENT, attributes={"http.status_code": 200}),
        record(DECLINED, at=START + 10 * SECOND, attributes={"http.status_code": 502}),
        record("other span", at=START + 11 * SECOND, severity=WARN, span=span(parent=PAYMENT)),
        record(QUOTED, at=START + 30 * SECOND),
    ]
    empty = record("Empty (a.b)", at=START + 20 * SECOND, severity=ERROR, attributes={"@id": 2**60 + 1})
    store_logs(
        service.store,
        logs_request({"cart": cart}, resource={"service.namespace": "shop", "k8s.pod.name": "cart-1"}),
        logs_request({"stock": [empty]}),
        tenant=shared_tenant,
    )

    def get(path, tenant=shared_tenant, **parameters):
        return service.response(f"/loki/api/v1/{path}", RANGE | parameters, tenant=tenant)

    return get


def data(response):
    assert response.status_code == 200, response.text
    assert response.json()["status"] == "success"
    return response.json()["data"]


def lines(loki, query, **parameters):
    streams = data(loki("query_range", **{"query": query, "direction": "backward", "step": "100ms", **parameters}))
    assert next(iter(streams.items())) == ("resultType", "streams")  # Grafana reads the members in order
    return [line for _, line in sorted(value for stream in streams["result"] for value in stream["values"])]


def contains_or_has(label, value, connective="or"):
    formatted = f"log_line_contains_{label}"
    template = f'`{{{{ contains "{value}" __line__  }}}}`'
    return f' | label_format {formatted}={template} | {formatted}="true" {connective} {label}="{value}"'


def test_health_check_returns_two(loki):
    (sample,) = data(loki("query", query="vector(1)+vector(1)", time=4 * SECOND, direction="backward"))["result"]
    assert (sample["metric"], sample["value"][1]) == ({}, "2")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pipeline", "expected"),
    [
        (contains_or_has("trace_id", TRACE_ID, "OR"), ["paying", DECLINED, "other span", QUOTED]),
        (
            contains_or_has("trace_id", TRACE_ID) + contains_or_has("span_id", SPAN_ID),
            ["paying", DECLINED, QUOTED],
        ),
        (f' |= "{TRACE_ID}" |= "{SPAN_ID}"', ["paying", DECLINED, QUOTED]),
        (
            f' | logfmt | json | drop __error__ | trace_id="{TRACE_ID[2:]}" | span_id="{SPAN_ID}"',
            ["paying", DECLINED],
        ),
        (f' | logfmt | json | drop __error__ | otel_trace_id="{TRACE_ID}"', []),
    ],
    ids=["trace", "span", "line contains", "structured metadata", "probe of another name"],
)
def test_logs_for_this_span(loki, pipeline, expected):
    assert lines(loki, TAGS + pipeline) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ('{service_name=~"sto.*|car"} |= ``', ["Empty (a.b)"]),
        ('{k8s_pod_name=""}', ["Empty (a.b)"]),
        ('{k8s_pod_name=~"x|"}', ["Empty (a.b)"]),
        ('{k8s_pod_name!~"cart-.+", service_name!="cart"}', ["Empty (a.b)"]),
        ('{} |= "empty" or "a*b" or "y (a.b"', ["Empty (a.b)"]),
        ('{} |~ "(?i)^[ep]" | json != "ing" # comment', ["Empty (a.b)"]),
        ('{level=~"warn|error"} !~ "other"', [DECLINED, "Empty (a.b)"]),
        ('{} | detected_level="unknown"', [QUOTED]),
        ('{} | http_status_code >= 500 or (trace_id="" and level!="error") | __error__=""', [DECLINED, QUOTED]),
        ('{http_status_code="200"}', ["paying"]),
        ('{trace_id="no id"}', []),
        ('{trace_id=~"007a.+"}', ["paying", DECLINED, "other span"]),
    ],
)
def test_selectors_and_filters(loki, query, expected):
    assert lines(loki, query) == expected


@pytest.mark.slow
def test_label_of_a_key_with_a_leading_sign_compares_large_integers_exactly(loki):
    assert [lines(loki, f"{{}} | _id = {2**60 + offset}") for offset in (0, 1)] == [[], ["Empty (a.b)"]]


@pytest.mark.slow
def test_direction_limit_and_labels_of_records(loki):
    assert lines(loki, TAGS, limit=1) == [QUOTED]
    assert lines(loki, TAGS, end=START + 10 * SECOND) == ["paying"]
    (stream,) = data(loki("query_range", query=TAGS, limit=1, direction="forward"))["result"]
    assert stream["values"] == [[str(START), "paying"]]
    assert stream["stream"] == {
        **{"service_name": "cart", "service_namespace": "shop", "k8s_pod_name": "cart-1", "http_status_code": "200"},
        **{"level": "info", "detected_level": "info", "trace_id": TRACE_ID, "span_id": SPAN_ID},
    }


def counts(loki, query, step):
    result = data(loki("query_range", query=query, step=step))["result"]
    return {
        tuple(series["metric"].values()): {at - START // SECOND: int(value) for at, value in series["values"]}
        for series in result
    }


def test_volume_of_logs_counts_each_record_in_the_step_that_ends_after_it(loki):
    query = f"sum by (level, detected_level) (count_over_time({TAGS} |= `` | drop __error__[10s]))"
    assert counts(loki, query, "10000ms") == {
        ("info", "info"): {0: 1},
        ("error", "error"): {10: 1},
        ("warn", "warn"): {20: 1},
        ("unknown",): {30: 1},
    }


@pytest.mark.slow
def test_windows_may_overlap_or_leave_gaps(loki):
    assert counts(loki, "sum(count_over_time({}[25s]))", "20") == {(): {0: 1, 20: 4, 40: 2}}
    assert counts(loki, "sum(count_over_time({}[1s])) by (k8s_pod_name)", "20s") == {("cart-1",): {0: 1}, (): {20: 1}}
    (sample,) = data(loki("query", query="sum(count_over_time({}[20s]))", time=START + 30 * SECOND))["result"]
    assert sample == {"metric": {}, "value": [START // SECOND + 30, "3"]}


def test_labels_and_their_values(loki):
    assert data(loki("labels")) == ["k8s_pod_name", "service_name", "service_namespace"]
    assert data(loki("labels", query='{service_name="stock"}')) == ["service_name"]
    assert data(loki("label/service_name/values")) == ["cart", "stock"]
    assert data(loki("label/k8s_pod_name/values")) == ["cart-1"]
    assert data(loki("label/http_status_code/values", query='{level="error"}')) == ["502"]
    assert data(loki("label/trace_id/values")) == [TRACE_ID]


def test_series_are_the_labels_of_resources(loki):
    cart = {"k8s_pod_name": "cart-1", "service_name": "cart", "service_namespace": "shop"}
    assert data(loki("series")) == [cart, {"service_name": "stock"}]
    assert data(loki("series", **{"match[]": [TAGS, '{k8s_pod_name=~"cart.*"}', '{service_name="none"}']})) == [cart]


def test_other_tenants_get_nothing(loki):
    assert lines(loki, TAGS, tenant="other") == []
    assert data(loki("query", query="sum(count_over_time({}[1h]))", tenant="other"))["result"] == []
    assert data(loki("labels", tenant="other")) == data(loki("label/service_name/values", tenant="other")) == []
    assert data(loki("series", tenant="other")) == []


@pytest.mark.parametrize(
    ("query", "named"),
    [
        ('{a="b"} |', "the end"),
        ('{a="b"} | xml', "line_format"),
        ('{a="$b"} | status > $limit', "Grafana"),
        ('{k8s.pod.name="b"}', "write _ for dots"),
        ('{a="b"} | status = ok', "double quotes"),
        ('{a="b"} | took > 5parsecs', "a duration or a size"),
        ('{a="b"} | unwrap took', "sum_over_time"),
        ('{a="b"} | line_format "{{ nothing .x }}"', "nothing"),
        ('{a="b"} | line_format "{{ . }}"', "name each label"),
        ('{a="b"} | pattern "<a><b>"', "text between two captures"),
        ('{a="b"} | pattern "<_> x"', "named capture"),
        ('{a="b"} | regexp "(x)"', "named group"),
        ('{a="b"} | json first="a["', "servers[0]"),
        ('{a="b"} |= ip("10.1")', "address"),
        ('{a=~"("}', "regular expression"),
        ('{a="b"} |~ "("', "regular expression"),
        ('sum({a="b"})', "count_over_time"),
        ('increase({a="b"}[1m])', "count_over_time"),
        ('label_replace(vector(1), "a", "b", "c", "(")', "regular expression"),
        ("up > 0", "up is not a function"),
        ('rate({a="b"})', "[5m]"),
        ('rate({a="b"}[1m]) offset 1m', "directly after"),
        ('avg_over_time({a="b"}[1m])', "unwrap"),
        ('quantile_over_time(99, {a="b"} | unwrap c [1m])', "between 0 and 1"),
        ('sum(count_over_time({a="b"}[0s]))', "0s"),
        ('sum(count_over_time({a="b"}[99999999w]))', "99999999w"),
        ('sum(count_over_time({a="b"}[1001us]))', "whole milliseconds"),
        ('topk(rate({a="b"}[1m]))', "invalid LogQL query"),
    ],
)
def test_invalid_query_gets_advice(loki, query, named):
    response = loki("query_range", query=query)
    assert (response.status_code, response.headers["content-type"].partition(";")[0]) == (400, "text/plain")
    assert named in response.text
