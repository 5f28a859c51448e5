"""Metrics that TraceQL computes from spans."""

from __future__ import annotations

import numpy as np
import pytest
from spanhouse_query.services.percentiles import SKETCH_ERROR

from tests.support.clock import NOW, current_time
from tests.support.spans import MILLISECOND, SECOND, request, span

STEP = 60 * SECOND
START = (NOW // STEP - 10) * STEP
DURATIONS = [1, 2, 3, 5, 8, 13, 21, 34, 55, 89]
RANGE = {"start": START // SECOND, "end": (START + 2 * STEP) // SECOND}


@pytest.fixture(scope="module")
def shop(service):
    """Store ten spans of web in the first minute and, in the second, five of cart that count four times."""
    web = [
        span(f"GET /{n % 2}", start=START + 1 + n, duration=ms * MILLISECOND, attributes={"size": n, "zone": "a"})
        for n, ms in enumerate(DURATIONS)
    ]
    cart = [span("charge", start=START + STEP + 1 + n, duration=4 * MILLISECOND) for n in range(5)]
    for one in cart:
        one.trace_state = "ot=th:c"
    service.feed([request({"web": web, "cart": cart})], tenant="shop")
    return service


def query_range(service, query, tenant="shop", **parameters):
    """Return the series."""
    parameters = {"q": query, "step": "60", **RANGE, **parameters}
    return service.get("/tempo/api/metrics/query_range", parameters, tenant=tenant)["series"]


def label_values(series):
    return ",".join(str(next(iter(label["value"].values()))) for label in series["labels"])


def points(series):
    """Return values by the end of their step, in minutes after START."""
    return {(int(point["timestampMs"]) * MILLISECOND - START) // STEP: point["value"] for point in series["samples"]}


def query_once(service, query):
    """Return the value for the whole range of each series, by the values of its labels."""
    answer = service.get("/tempo/api/metrics/query", {"q": query, **RANGE}, tenant="shop")
    return {label_values(series): series["value"] for series in answer["series"]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("{} | rate()", {"rate": {0: 0, 1: 10 / 60, 2: 20 / 60}}),
        (
            "{} | count_over_time() by (resource.service.name)",
            {"web": {0: 0, 1: 10, 2: 0}, "cart": {0: 0, 1: 0, 2: 20}},
        ),
        ("{} | sum_over_time(span.size)", {"sum_over_time": {1: 45}}),
        ("{} | max_over_time(duration) by (span.zone)", {"a": {1: 0.089}, "nil": {2: 0.004}}),
        ("{} | min_over_time(span.size) by (name)", {"GET /0": {1: 0}, "GET /1": {1: 1}}),
        ("{} | avg_over_time(span.size) by (name)", {"GET /0": {1: 4}, "GET /1": {1: 5}}),
        ("{} | count_over_time() by (name) | topk(1)", {"GET /0": {1: 5}, "charge": {0: 0, 2: 20}}),
        ("{} | max_over_time(duration) by (name) > 10ms", {"GET /0": {1: 0.055}, "GET /1": {1: 0.089}}),
        ("{ duration > 1s } | rate()", {}),
    ],
)
def test_aggregates_spans_by_step(shop, query, expected):
    series = {label_values(one): points(one) for one in query_range(shop, query)}

    assert series.keys() == expected.keys()
    for name, values in expected.items():
        assert series[name] == pytest.approx(values)


def test_step_includes_its_end_but_not_its_start(service, tenant):
    spans = [span(start=START + offset) for offset in (-STEP, -STEP + 1, 0, 1, STEP)]
    service.feed([request({"web": spans})], tenant=tenant)

    (series,) = query_range(service, "{} | count_over_time()", tenant, end=START // SECOND + 90)

    assert points(series) == {0: 2, 1: 2, 2: 0}


@pytest.mark.slow
def test_leaves_out_an_incomplete_step(service, tenant):
    service.feed([request({"web": [span(start=current_time() - 2 * 3600 * SECOND)]})], tenant=tenant)
    parameters = {"q": "{} | count_over_time()", "step": "1h", "since": "3h"}

    (series,) = service.get("/tempo/api/metrics/query_range", parameters, tenant=tenant)["series"]

    assert int(series["samples"][-1]["timestampMs"]) <= current_time() // MILLISECOND
    assert sum(point["value"] for point in series["samples"]) == 1


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        (
            "({ duration > 10ms } | count_over_time()) / ({} | count_over_time())",
            {"(count_over_time / count_over_time)": {1: 0.5, 2: 0}},
        ),
        ("100 - ({} | count_over_time()) * 2", {"count_over_time": {0: 100, 1: 80, 2: 60}}),
        (
            "({ span.size > 4 } | count_over_time() by (name)) / ({} | count_over_time() by (name))",
            {"GET /0": {1: 0.4}, "GET /1": {1: 0.6}},
        ),
        (
            "({} | count_over_time() by (resource.service.name)) / ({} | count_over_time()) > 0",
            {"web": {1: 1}, "cart": {2: 1}},
        ),
        (
            "({} | count_over_time()) - ({} | count_over_time() by (resource.service.name)) > 0",
            {"web": {2: 20}, "cart": {1: 10}},
        ),
        ("({ duration > 1s } | rate()) / ({} | rate())", {}),
    ],
)
def test_arithmetic_between_metrics(shop, query, expected):
    assert {label_values(one): points(one) for one in query_range(shop, query)} == expected


def test_quantiles_are_as_exact_as_the_sketch(shop):
    quantiles = query_once(shop, '{ resource.service.name = "web" } | quantile_over_time(duration, .25, .5, 1)')

    exact = np.quantile(np.array(DURATIONS) / 1000, [0.25, 0.5, 1])
    assert list(quantiles) == ["0.25", "0.5", "1.0"]
    assert list(quantiles.values()) == pytest.approx(exact, rel=SKETCH_ERROR)


def test_histogram_has_powers_of_two_as_buckets(shop):
    histogram = query_once(shop, "{ span.size >= 0 } | histogram_over_time(span.size)")

    assert histogram == {"0.0": 1, "1.0": 1, "2.0": 1, "4.0": 2, "8.0": 4, "16.0": 1}


def test_exemplars_are_traces(shop):
    (series,) = query_range(shop, "{} | max_over_time(duration)")

    first, second = series["exemplars"]
    assert (first["value"], second["value"]) == (0.089, 0.004)
    assert first["labels"][0]["key"] == "trace:id"
    assert shop.get(f"/tempo/api/traces/{first['labels'][0]['value']['stringValue']}", tenant="shop")


@pytest.mark.slow
@pytest.mark.parametrize("limit", [0, 1, 2])
def test_limits_exemplars_of_all_series(shop, limit):
    series = query_range(shop, "{} | rate() by (resource.service.name)", exemplars=limit)

    assert sum(len(one["exemplars"]) for one in series) == limit


@pytest.mark.slow
@pytest.mark.parametrize("path", ["query_range", "query"])
def test_query_is_an_alias_of_q(shop, path):
    q, query = (
        shop.get(f"/tempo/api/metrics/{path}", {name: "{} | rate()", **RANGE}, tenant="shop")["series"]
        for name in ("q", "query")
    )
    assert q == query != []


def test_compares_selected_spans_with_the_others(shop):
    counts = query_once(shop, "{} | compare({ duration > 10ms }, 1)")

    assert counts["selection,web"] == 5
    assert counts["baseline,cart"] == 20
    assert counts["baseline_total,nil"] > 0


@pytest.mark.slow
def test_comparison_marks_attributes_with_more_values_than_the_limit(shop):
    parameters = {"q": "{} | compare({ span.size > 4 }, 1)", **RANGE}
    series = shop.get("/tempo/api/metrics/query", parameters, tenant="shop")["series"]

    labels = [{label["key"]: label["value"].get("stringValue") for label in one["labels"]} for one in series]
    assert {"__meta_type": "selection", "resource.service.name": "web"} in labels
    assert {"__meta_error": "__too_many_values__", "__meta_type": "baseline", "name": "nil"} in labels


@pytest.mark.parametrize(
    ("parameters", "words"),
    [
        ({"q": "{}"}, "/api/search"),
        ({"q": "{} | max_over_time(traceDuration)"}, "traceDuration here"),
        ({}, "q is required"),
        ({"q": "{} | rate()", "step": "x"}, "step"),
        ({"q": "{} | rate()", "since": "400d", "step": "1s"}, "steps"),
    ],
)
def test_error_explains_the_faulty_parameter(shop, parameters, words):
    response = shop.response("/tempo/api/metrics/query_range", parameters, tenant="shop")

    assert response.status_code == 400
    assert words in response.text
