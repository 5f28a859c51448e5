"""Selection of the metric, groups, steps, comparison, trends and errors of metric queries."""

import numpy as np
import pytest

from tests.query.metrics.ingest import MINUTE, START, feed, numbers, values
from tests.support.clock import current_time
from tests.support.metrics import DELTA, counter, gauge, number
from tests.support.spans import SECOND

RANGE = {"from": START, "to": START + 10 * MINUTE}
PATHS = ["/api/v1/metrics/query", "/api/v1/metrics/query_range", "/api/v1/metrics/trend"]


def points_by_minute(values, **attributes):
    """Return a point for each value, one minute apart."""
    return [number(value, attributes, at=START + minute * MINUTE + SECOND) for minute, value in enumerate(values)]


@pytest.mark.slow
@pytest.mark.parametrize("path", PATHS)
def test_ambiguous_name_requires_type_unit_or_monotonic(service, tenant, path):
    feed(
        service,
        tenant,
        {"web": [gauge("m", *points_by_minute([1.0] * 9)), gauge("m", *points_by_minute([2.0] * 9), unit="By")]},
    )
    feed(
        service,
        tenant,
        {"web": [counter("m", *points_by_minute([3.0] * 9)), counter("m", *points_by_minute([4.0]), monotonic=False)]},
    )

    def problem(**parameters):
        response = service.response(path, {**RANGE, "metric": "m", **parameters}, tenant=tenant)
        assert response.status_code == 400
        return response.json()

    first = problem()
    assert (first["parameter"], first["allowed"]) == ("type", ["gauge", "sum"])
    assert "a gauge in unit '1' and a gauge in unit 'By' and a sum that is not monotonic in unit '1'" in first["detail"]
    second = problem(type="gauge")
    assert (second["parameter"], second["allowed"]) == ("unit", ["1", "By"])
    third = problem(type="sum")
    assert (third["parameter"], third["allowed"]) == ("monotonic", ["false", "true"])
    answer = service.get(path, {**RANGE, "metric": "m", "type": "gauge", "unit": "By"}, tenant=tenant)
    assert (answer["metric"]["unit"], answer["metric"]["aggregation"]) == ("By", "avg")
    answer = service.get(path, {**RANGE, "metric": "m", "type": "sum", "monotonic": "true"}, tenant=tenant)
    assert (answer["metric"]["value_unit"], answer["metric"]["aggregation"]) == ("1/s", "rate")


@pytest.mark.slow
def test_listed_aggregations_are_supported(service, tenant):
    feed(
        service,
        tenant,
        {"web": [gauge("level", *points_by_minute([1.0])), counter("total", *points_by_minute([1.0] * 9))]},
    )
    every = ["sum", "avg", "min", "max", "count", "last", "pNN", "increase", "rate"]
    for metric in ("level", "total"):
        parameters = {**RANGE, "metric": metric}
        listed = service.get(PATHS[0], parameters, tenant=tenant)["metric"]["aggregations"]
        answers = [
            service.response(PATHS[0], {**parameters, "aggregation": aggregation.replace("pNN", "p90")}, tenant=tenant)
            for aggregation in every
        ]

        assert [
            aggregation for aggregation, answer in zip(every, answers, strict=True) if answer.status_code == 200
        ] == listed


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("path", PATHS)
def test_unknown_metric_is_not_found_with_similar_names(service, tenant, path):
    feed(service, tenant, {"web": [gauge("queue.size", number(1.0)), gauge("other", number(1.0))]})
    response = service.response(path, {"metric": "queue.sise"}, tenant=tenant)
    assert (response.status_code, response.json()["allowed"]) == (404, ["queue.size"])
    other = service.response(path, {"metric": "other", "unit": "By"}, tenant=tenant)
    assert (other.status_code, other.json()["detail"]) == (
        404,
        "no metric 'other' has the given type, unit and monotonic: there is a gauge in unit '1'",
    )


@pytest.mark.slow
def test_series_of_both_temporalities_have_same_increase(service, tenant):
    feed(service, tenant, {"web": [counter("m", *points_by_minute([0, 5, 7]))]})
    feed(service, tenant, {"cart": [counter("m", *points_by_minute([1, 2, 4]), temporality=DELTA)]})
    parameters = {**RANGE, "metric": "m", "aggregation": "increase", "group_by": "service"}
    answer = service.get("/api/v1/metrics/query", parameters, tenant=tenant)
    assert numbers(answer) == {("web",): 7, ("cart",): 7}
    assert answer["metric"]["temporalities"] == ["cumulative", "delta"]


@pytest.fixture(scope="module")
def tenant_with_metrics(service, shared_tenant):
    """Store a gauge `m` and a counter `c`."""
    feed(service, shared_tenant, {"web": [gauge("m", number(1.0)), counter("c", number(1.0))]})
    return shared_tenant


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parameter", "value"),
    [
        ("aggregation", "median"),
        ("aggregation", "pNN"),
        ("aggregation", "p101"),
        ("aggregation", "rate"),
        ("over_time", "increase"),
        ("over_time", "pNN"),
        ("over_time", "p101"),
        ("group_by", "a b"),
        ("group_by", "a,b,c,d,e,f"),
        ("q", "service ="),
        ("q", 'span."x" = 1'),
        ("q", 'x =~ "("'),
        ("staleness", "5"),
        ("limit", "0"),
        ("limit", "1001"),
        ("type", "counter"),
        ("monotonic", "yes"),
        ("metric", ""),
    ],
)
def test_invalid_parameter_is_rejected(service, tenant_with_metrics, parameter, value):
    for path in PATHS:
        response = service.response(path, {"metric": "m", parameter: value}, tenant=tenant_with_metrics)
        assert (response.status_code, response.json()["parameter"]) == (400, parameter)


@pytest.mark.parametrize(
    ("parameters", "parameter"),
    [
        ({"step": "0s"}, "step"),
        ({"step": "1.5ms"}, "step"),
        ({"step": "1ms"}, "step"),
        ({"step": "1s", "max_points": 100}, "step"),
        ({"max_points": 1}, "max_points"),
        ({"step": "1s", "moving_average": "1w"}, "moving_average"),
        ({"compare": "1ns"}, "compare"),
        ({"aggregation": "rate", "over_time": "increase"}, "over_time"),
        ({"aggregation": "last", "over_time": "avg"}, "over_time"),
    ],
)
def test_contradictory_parameters_are_rejected(service, tenant_with_metrics, parameters, parameter):
    response = service.response(
        "/api/v1/metrics/query_range", {"metric": "c", **parameters}, tenant=tenant_with_metrics
    )
    assert (response.status_code, response.json()["parameter"]) == (400, parameter)


@pytest.mark.slow
def test_default_step_respects_max_points(service, tenant):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute([1.0]))]})
    for length, max_points in (("5m", 120), ("1h", 30), ("1d", 50), ("30d", 10), ("3650d", 120)):
        parameters = {"metric": "m", "from": f"now-{length}", "max_points": max_points}
        answer = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)
        assert answer["step_ns"] % MINUTE == 0
        for series in answer["series"]:
            assert 2 <= len(series["points"]) <= max_points


def test_moving_average_reads_steps_before_range(service, tenant):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute([8.0, 2.0, 5.0, 11.0]))]})
    parameters = {"metric": "m", "from": START + MINUTE, "to": START + 6 * MINUTE, "step": "1m"}

    answer = service.get("/api/v1/metrics/query_range", {**parameters, "moving_average": "150s"}, tenant=tenant)

    assert values(answer) == {(): [5, 5, 6, 8, 11]}
    assert answer["averaged_steps"] == 3


def test_compare_returns_previous_values(service, tenant):
    feed(
        service,
        tenant,
        {
            "web": [gauge("m", *points_by_minute([1, 2, 3, 4], host="a"), *points_by_minute([5, 5], host="gone"))],
            "cart": [gauge("m", number(9.0, {"host": "new"}, at=START + 4 * MINUTE))],
        },
    )
    parameters = {
        "metric": "m",
        "from": START + 2 * MINUTE,
        "to": START + 4 * MINUTE,
        "compare": "2m",
        "group_by": "host",
    }

    steps = service.get("/api/v1/metrics/query_range", {**parameters, "step": "1m"}, tenant=tenant)
    whole = service.get("/api/v1/metrics/query", parameters, tenant=tenant)

    assert {
        series["group"]["host"]: [(point["value"], point["previous"]) for point in series["points"]]
        for series in steps["series"]
    } == {"new": [(None, None), (9, None)], "a": [(3, 1), (4, 2)], "gone": [(None, 5), (None, 5)]}
    assert {
        group["group"]["host"]: (group["value"], group["previous"], group["change"], group["verdict"])
        for group in whole["groups"]
    } == {"new": (9, None, None, None), "a": (3.5, 1.5, pytest.approx(2 / 1.5), "up"), "gone": (None, 5, None, None)}
    assert whole["compared_with"] == {"from": str(START), "to": str(START + 2 * MINUTE)} == steps["compared_with"]


@pytest.mark.slow
@pytest.mark.parametrize(("now", "verdict"), [(104, "stable"), (106, "up"), (94, "down")])
def test_verdict_depends_on_threshold(service, tenant, now, verdict):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute([100, now]))]})
    parameters = {"metric": "m", "from": START + MINUTE, "to": START + 2 * MINUTE, "compare": "1m"}
    (group,) = service.get("/api/v1/metrics/query", parameters, tenant=tenant)["groups"]
    assert group["verdict"] == verdict
    (group,) = service.get("/api/v1/metrics/query", {**parameters, "threshold": 0.5}, tenant=tenant)["groups"]
    assert group["verdict"] == "stable"


@pytest.mark.slow
def test_limited_groups_are_marked_as_truncated(service, tenant):
    points = [point for host in range(4) for point in points_by_minute([float(host)] * 3, host=str(host))]
    feed(service, tenant, {"web": [gauge("m", *points)]})
    for path, member in (("/api/v1/metrics/query", "groups"), ("/api/v1/metrics/query_range", "series")):
        parameters = {**RANGE, "metric": "m", "group_by": "host", "limit": 2}
        answer = service.get(path, parameters, tenant=tenant)
        assert [group["group"]["host"] for group in answer[member]] == ["3", "2"]
        assert answer["meta"]["truncated"] is True
        assert service.get(path, {**parameters, "limit": 4}, tenant=tenant)["meta"]["truncated"] is False


@pytest.mark.slow
def test_meta_has_range_freshness_and_rows(service, tenant):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute([1.0]))]})
    parameters = {"metric": "m", "from": START + 90 * SECOND, "to": START + 150 * SECOND, "step": "1m"}
    meta = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)["meta"]
    assert meta["effective"] == {"from": str(START + MINUTE), "to": str(START + 3 * MINUTE)}
    assert abs(int(meta["freshness"]) - current_time()) < 60 * SECOND
    assert meta["rows_read"] > 0


def query_trend(service, tenant, values, **parameters):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute(values))]})
    parameters = {"metric": "m", "from": START, "to": START + len(values) * MINUTE, "step": "1m", **parameters}
    answer = service.get("/api/v1/metrics/trend", parameters, tenant=tenant)
    (trend,) = answer["trends"]
    return trend


@pytest.mark.slow
def test_trend_has_line_season_forecast_and_verdict(service, tenant):
    times = np.arange(60)
    values = 100 + 0.5 * times + 10 * np.sin(2 * np.pi * times / 12)
    trend = query_trend(service, tenant, values.tolist(), horizon="6m")

    assert (trend["n"], trend["verdict"]) == (60, "up")
    assert trend["line"]["slope"] == pytest.approx(0.5 / 60)
    assert trend["line"]["slope_low"] <= trend["line"]["slope"] <= trend["line"]["slope_high"]
    assert trend["line"]["change"] == pytest.approx(0.295, abs=0.02)
    assert trend["season"]["period_ns"] == 12 * MINUTE
    assert trend["season"]["amplitude"] == pytest.approx(10)
    later = np.arange(60, 66)
    expected = 100 + 0.5 * later + 10 * np.sin(2 * np.pi * later / 12)
    assert [point["value"] for point in trend["forecast"]] == pytest.approx(expected.tolist())
    assert [point["t"] for point in trend["forecast"]] == [str(START + int(minute) * MINUTE) for minute in later]
    level = query_trend(service, tenant, values.tolist(), seasonal="false")
    assert (level["season"], len(level["forecast"])) == (None, 15)


@pytest.mark.slow
def test_trend_of_three_values_is_null(service, tenant):
    trend = query_trend(service, tenant, [1.0, 2.0, 3.0])
    assert trend == {"group": {}, "n": 3, "verdict": None, "line": None, "season": None, "forecast": None}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("count", "minutes", "horizon", "length"), [(9, 9, 2, 0), (20, 20, 20, 20), (20, 20, 30, 0), (20, 40, 5, 0)]
)
def test_forecast_reaches_no_further_than_its_history(service, tenant, count, minutes, horizon, length):
    values = np.arange(float(count)).tolist()
    trend = query_trend(service, tenant, values, to=START + minutes * MINUTE, horizon=f"{horizon}m", staleness="1m")
    assert (trend["verdict"], len(trend["forecast"] or ())) == ("up", length)


@pytest.mark.slow
def test_trend_uses_confidence_and_threshold(service, tenant):
    values = (100 + 0.1 * np.arange(60) + np.random.default_rng(2).normal(size=60)).tolist()
    wide, narrow = (
        query_trend(service, tenant, values, confidence=0.99),
        query_trend(service, tenant, values, confidence=0.5),
    )
    assert wide["line"]["slope_low"] < narrow["line"]["slope_low"]
    assert wide["forecast"][0]["high"] > narrow["forecast"][0]["high"]
    assert (wide["verdict"], query_trend(service, tenant, values, threshold=0.2)["verdict"]) == ("up", "stable")


@pytest.mark.slow
def test_trend_ignores_current_step(service, tenant):
    now = current_time()
    points = [number(5, at=now - age * MINUTE) for age in range(1, 20)]
    feed(service, tenant, {"web": [counter("m", *points, temporality=DELTA)]})
    parameters = {
        "metric": "m",
        "aggregation": "increase",
        "from": now - 20 * MINUTE,
        "to": now + 10 * MINUTE,
        "step": "1m",
    }
    (trend,) = service.get("/api/v1/metrics/trend", parameters, tenant=tenant)["trends"]
    assert trend["verdict"] == "stable"
    assert 18 <= trend["n"] <= 19


@pytest.mark.slow
def test_long_horizon_is_rejected(service, tenant):
    feed(service, tenant, {"web": [gauge("m", *points_by_minute([1.0]))]})
    response = service.response("/api/v1/metrics/trend", {"metric": "m", "horizon": "30d"}, tenant=tenant)
    assert (response.status_code, response.json()["type"]) == (422, "query-too-large")
