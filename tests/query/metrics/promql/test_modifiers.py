"""The modifiers `anchored` and `smoothed`."""

import pytest
from spanhouse_query.metrics.promql.modifiers import format_expression
from spanhouse_query.metrics.promql.parser import parse

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql.test_native_histograms import latency_metric, point
from tests.query.metrics.promql_queries import API, at, query_instant, query_range, query_value
from tests.support.metrics import DELTA, counter, number
from tests.support.spans import SERVER, request, span

TENANT = "modifiers"
# The counter restarts before its fourth sample.
COUNTS = {0: 10, 60: 20, 120: 40, 180: 12, 240: 18}


@pytest.fixture(scope="module")
def counters(service):
    numbers = [number(count, at=at(seconds)) for seconds, count in COUNTS.items()]
    histograms = [point(seconds, [count]) for seconds, count in COUNTS.items()]
    metrics = [counter("hits", *numbers), counter("deltas", *numbers, temporality=DELTA), latency_metric(*histograms)]
    feed(service, TENANT, {"web": metrics})
    return service


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("expression", "seconds", "expected"),
    [
        ("increase(%s[1m] anchored)", 90, 10),
        ("increase(%s[1m] smoothed)", 90, 5 + 10),
        ("rate(%s[1m] smoothed)", 90, 15 / 60),
        ("sum by (host_name) (increase(%s[1m] offset 1m smoothed))", 150, 15),
        ("increase(%s[2m] anchored)", 210, 20 + 12),
        ("increase(%s[1m] smoothed)", 150, 10 + 6),
        ("increase(%s[20s] smoothed)", 170, 4),
        ("increase(%s[1m] smoothed)", 270, 3),
        ("increase(%s[1m] anchored)", 30, 0),
        ("delta(%s[2m] anchored)", 210, -8),
        ("%s smoothed", 90, 30),
        ("%s smoothed", 400, 18),
        ("%s anchored", 90, 20),
    ],
)
def test_numbers_and_histograms_are_not_extrapolated(counters, expression, seconds, expected):
    of_histogram = f"histogram_count({expression % 'latency_seconds'})"

    assert query_value(counters, TENANT, expression % "hits_total", seconds) == pytest.approx(expected)
    assert query_value(counters, TENANT, of_histogram, seconds) == pytest.approx(expected)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["hits_total", "latency_seconds"])
def test_anchored_sees_the_change_at_the_start_of_its_window(counters, name):
    assert query_value(counters, TENANT, f"resets({name}[30s] anchored)", 190) == 1
    assert query_value(counters, TENANT, f"changes({name}[90s] anchored)", 190) == 2
    assert query_instant(counters, TENANT, f"changes({name}[30s] anchored)", 170) == []


@pytest.mark.slow
@pytest.mark.parametrize("modifier", ["anchored", "smoothed"])
def test_adjacent_windows_add_up_to_the_whole_increase(counters, modifier):
    (series,) = query_range(counters, TENANT, f"increase(hits_total[45s] {modifier})", 0, 315, 45)

    assert sum(float(value) for _, value in series["values"]) == pytest.approx(10 + 20 + 12 + 6)


@pytest.mark.slow
def test_deltas_and_spans_keep_their_exact_increase(counters):
    counters.feed([request({"web": [span(kind=SERVER, start=at(70)) for _ in range(3)]})], tenant=TENANT)

    assert query_value(counters, TENANT, "increase(deltas_total[2m] smoothed)", 150) == 20 + 40
    assert query_value(counters, TENANT, "increase(spanhouse_service_requests_total[2m] anchored)", 180) == 3
    assert query_value(counters, TENANT, "spanhouse_service_requests_total smoothed", 180) == 3


@pytest.mark.slow
@pytest.mark.parametrize(("modifier", "values"), [("anchored", ["10", "20", "20"]), ("smoothed", ["15", "20", "30"])])
def test_range_without_a_function_has_a_sample_at_each_end(counters, modifier, values):
    (series,) = query_instant(counters, TENANT, f"hits_total[1m] {modifier}", 90)

    assert [value for _, value in series["values"]] == values


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expression", "status", "message"),
    [
        ("irate(x[5m] anchored)", 422, "anchored modifier can only be used with: changes, delta"),
        ("resets(x[5m] smoothed)", 422, "not with resets"),
        ("rate(x[5m:1m] anchored)", 400, "anchored or smoothed in this place"),
        ("rate(x[5m] anchored smoothed)", 400, "anchored or smoothed in this place"),
        ("sum(x) smoothed", 400, "anchored or smoothed in this place"),
        ("{} smoothed", 400, "at least one non-empty matcher"),
    ],
)
def test_modifier_in_a_wrong_place_is_refused(service, expression, status, message):
    response = service.response(f"{API}/query", {"query": expression})

    assert response.status_code == status
    assert message in response.json()["error"]


@pytest.mark.parametrize(
    ("text", "formatted"),
    [
        ("rate(x[5m]anchored)", "rate(x[5m] anchored)"),
        ('rate(x{a="} smoothed",}[5m] offset -1m SMOOTHED)', 'rate(x{a="} smoothed"}[5m] smoothed offset -1m)'),
        ('a and x {b="c" # d\n} @ start() smoothed', 'a and x{b="c"} smoothed @ start()'),
        ('x{a="b" or c="d"} smoothed', 'x{a="b" or c="d"} smoothed'),
        ('{zone="a"} smoothed', '{zone="a"} smoothed'),
        ("x_smoothed + not_anchored", "x_smoothed + not_anchored"),
    ],
)
def test_formatted_expression_keeps_its_modifiers(text, formatted):
    assert format_expression(parse(text)) == formatted
