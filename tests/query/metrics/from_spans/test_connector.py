"""The metrics of the Collector's span metrics connector, computed from spans."""

import pytest

from tests.query.metrics.from_spans.asking import API, MINUTE, START, at, query_instant, query_number, query_numbers
from tests.query.metrics.ingest import feed
from tests.support.metrics import counter, number
from tests.support.spans import CLIENT, MILLISECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

CALLS, DURATION = "traces_span_metrics_calls_total", "traces_span_metrics_duration_milliseconds"
CART = {"job": "shop/cart", "service_name": "cart", "span_name": "GET /cart", "span_kind": "SPAN_KIND_SERVER"}
FAILED = 'status_code="STATUS_CODE_ERROR"'


@pytest.fixture
def tenant(service, tenant):
    """Send three spans of cart in the namespace shop, of which the slowest fails, and one of web."""
    spans = [
        span("GET /cart", kind=SERVER, start=START, duration=milliseconds * MILLISECOND, error=milliseconds == 300)
        for milliseconds in (3, 30, 300)
    ]
    cart = request({"cart": spans}, environment="production")
    cart.resource_spans[0].resource.attributes.extend(key_values({"service.namespace": "shop"}))
    service.feed([cart, request({"web": [span("GET", kind=CLIENT, start=START)]})], tenant=tenant)
    return tenant


def list_names(service, tenant, selector):
    return {series["metric"]["__name__"] for series in query_instant(service, tenant, selector, 2)}


def receive(service, tenant, name):
    point = number(7.0, {"service.name": "cart"}, at=START + MINUTE)
    feed(service, tenant, {"collector": [counter(name, point, unit="")]})


def test_calls_have_the_labels_of_the_connector(service, tenant):
    web = {"job": "web", "service_name": "web", "span_name": "GET", "span_kind": "SPAN_KIND_CLIENT"}
    expected = [(CART, "UNSET", 2), (CART, "ERROR", 1), (web, "UNSET", 1)]

    assert query_numbers(service, tenant, f"increase({CALLS}[2m])", 2) == {
        tuple(sorted({**labels, "status_code": f"STATUS_CODE_{status}"}.items())): count
        for labels, status, count in expected
    }
    assert query_numbers(service, tenant, f"sum by (job) (increase({CALLS}[2m]))", 2) == {
        (("job", "shop/cart"),): 3,
        (("job", "web"),): 1,
    }


def test_namespace_and_environment_are_labels_if_the_query_names_them(service, tenant):
    query = f'sum by (deployment_environment_name) (increase({CALLS}{{service_namespace="shop"}}[2m]))'

    assert query_numbers(service, tenant, query, 2) == {(("deployment_environment_name", "production"),): 3}
    assert query_instant(service, tenant, f'{CALLS}{{deployment_environment="staging"}}', 2) == []


@pytest.mark.parametrize(("unit", "milliseconds"), [("milliseconds", 1), ("seconds", 1000)])
def test_durations_have_the_unit_and_buckets_of_the_connector(service, tenant, unit, milliseconds):
    def increase(part):
        return f'increase(traces_span_metrics_duration_{unit}_{part}{{service_name="cart"}}[2m])'

    mean = query_number(service, tenant, f"{increase('sum')} / {increase('count')}", 2)
    buckets = query_numbers(service, tenant, increase("bucket"), 2)

    assert mean == pytest.approx(111 / milliseconds)
    bounds = (2, 4, 6, 8, 10, 50, 100, 200, 400, 800, 1000, 1400, 2000, 5000, 10_000, 15_000)
    expected = {f"{bound / milliseconds:g}": sum(took <= bound for took in (3, 30, 300)) for bound in bounds}
    assert {dict(labels)["le"]: count for labels, count in buckets.items()} == expected | {"+Inf": 3}


def test_count_of_durations_can_be_selected_by_status(service, tenant):
    failed, total = (f"sum(increase({DURATION}_count{{{matcher}}}[2m]))" for matcher in (FAILED, ""))

    assert query_number(service, tenant, f"{failed} / {total}", 2) == 0.25


@pytest.mark.parametrize(
    ("selector", "warning"),
    [
        (f'{CALLS}{{http_route="/cart"}}', 'no label "http_route"'),
        (f"{DURATION}_bucket{{{FAILED}}}", 'no label "status_code"'),
        (f'{CALLS}{{status_code="STATUS_CODE_OK"}}', "STATUS_CODE_OK as STATUS_CODE_UNSET"),
        (f'{DURATION}_bucket{{le="1000.0"}}', 'values of "le" are 2, 4, 6'),
        (f'{CALLS}{{http_route=~".*", {FAILED}}}', None),
        (f'{DURATION}_bucket{{le="100", status_code=~".*"}}', None),
    ],
)
def test_matchers_that_need_a_real_connector_get_a_warning(service, tenant, selector, warning):
    answer = service.get(f"{API}/query", {"query": selector, "time": at(2)}, tenant=tenant)

    assert [warning in text for text in answer.get("warnings", [])] == ([True] if warning else [])
    assert bool(answer["data"]["result"]) == (warning is None)


@pytest.mark.parametrize(
    ("query", "label"),
    [
        (f"sum by (http_route) (rate({CALLS}[2m]))", "http_route"),
        (f"max by (host_name) ({CALLS})", "host_name"),
        (f"sum by (le, status_code) (rate({DURATION}_bucket[2m]))", "status_code"),
        (f"sum by (status_code) (rate({DURATION}_count[2m]))", "status_code"),
        (f"sum by (status_code) (rate({DURATION}_count{{{FAILED}}}[2m]))", None),
        (f"sum by (job, status_code, service_namespace) (rate({CALLS}[2m]))", None),
        (f"sum without (http_route) (rate({CALLS}[2m]))", None),
    ],
)
def test_grouping_by_a_missing_label_gets_a_warning(service, tenant, query, label):
    answer = service.get(f"{API}/query", {"query": query, "time": at(2)}, tenant=tenant)

    assert [f'no label "{label}"' in text for text in answer.get("warnings", [])] == ([True] if label else [])


@pytest.mark.parametrize(
    ("selector", "names"),
    [
        (f'{{__name__=~".*{CALLS}"}}', {CALLS}),
        ('{__name__=~"traces_span_metrics_duration_.+_count"}', {f"{DURATION}_count"}),
        (f'{{__name__=~"traces_spanmetrics_calls_total|{CALLS}"}}', {"traces_spanmetrics_calls_total"}),
        ('{__name__=~"traces_span.*_calls_total"}', {"traces_spanmetrics_calls_total"}),
        ('{__name__=~".+_milliseconds_count"}', set()),
        ('{service_name="cart"}', set()),
    ],
)
def test_selector_gets_the_series_only_by_name_and_only_once(service, tenant, selector, names):
    assert list_names(service, tenant, selector) == names


def test_received_series_replace_the_computed_ones_of_their_service(service, tenant):
    receive(service, tenant, "traces.span.metrics.calls")

    for selector in (CALLS, f'{{__name__=~".*{CALLS}"}}'):
        assert query_number(service, tenant, f"sum({selector})", 2) == 7 + 1
    assert query_number(service, tenant, f'{CALLS}{{service_name="cart"}}', 2) == 7
    answer = service.get(f"{API}/query", {"query": f'{CALLS}{{http_route="/"}}', "time": at(2)}, tenant=tenant)
    assert "warnings" not in answer


def test_received_series_of_an_older_connector_are_not_counted_twice(service, tenant):
    receive(service, tenant, "calls")

    assert query_number(service, tenant, f'sum({{__name__=~"calls_total|{CALLS}"}})', 2) == 7 + 1
    assert query_number(service, tenant, f"sum(increase({CALLS}[2m]))", 2) == 4


def test_variables_and_exemplars_have_the_labels_of_the_connector(service, tenant):
    def get_data(path, parameters):
        return service.get(f"{API}{path}", {"start": at(-1), "end": at(2), **parameters}, tenant=tenant)["data"]

    assert get_data("/label/service_name/values", {"match[]": f"{DURATION}_bucket"}) == ["cart", "web"]
    (series,) = get_data("/query_exemplars", {"query": f'{DURATION}_bucket{{job="shop/cart"}}'})
    assert series["seriesLabels"] == {"__name__": f"{DURATION}_bucket", **CART}
    assert [exemplar["value"] for exemplar in series["exemplars"]] == ["300"]
