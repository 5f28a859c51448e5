"""Temporality, resets, staleness, classic histograms and summaries, by examples of OpenTelemetry's data model."""

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import Histogram, HistogramDataPoint, Metric, SummaryDataPoint

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at, query_instant, query_range, query_value, values_by_labels
from tests.support.metrics import CUMULATIVE, DELTA, NOT_RECORDED, counter, gauge, number, summary
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

Quantile = SummaryDataPoint.ValueAtQuantile


def test_increase_of_delta_sum_is_sum_of_points(service, tenant):
    points = [
        number(increment, at=at(30 * place), started=at(30 * place - 30))
        for place, increment in enumerate([5, 7, 0, 3])
    ]
    feed(service, tenant, {"web": [counter("hits", *points, temporality=DELTA)]})

    assert query_value(service, tenant, "increase(hits_total[90s])", 90) == 10
    assert query_value(service, tenant, "rate(hits_total[90s])", 90) == pytest.approx(10 / 90)
    assert query_value(service, tenant, "irate(hits_total[90s])", 90) == pytest.approx(3 / 30)
    assert query_value(service, tenant, "sum(increase(hits_total[90s]))", 90) == 10
    assert query_instant(service, tenant, "increase(hits_total[30s])", 200) == []


def test_other_functions_use_values_of_delta_points(service, tenant):
    points = [number(increment, at=at(30 * place)) for place, increment in enumerate([5, 7, 0, 3])]
    feed(service, tenant, {"web": [counter("hits", *points, temporality=DELTA)]})

    assert query_value(service, tenant, "hits_total", 40) == 7
    assert query_value(service, tenant, "max_over_time(hits_total[2m])", 90) == 7


def test_falling_counter_was_reset(service, tenant):
    points = [number(count, at=at(30 * place)) for place, count in enumerate([100, 130, 10, 40])]
    feed(service, tenant, {"web": [counter("hits", *points)]})

    # 30 + 10 + 30 within 90 s, all of the window of two minutes but for what is before the first point.
    assert query_value(service, tenant, "increase(hits_total[2m])", 90) == pytest.approx(70 * (90 + 30 / 2 * 2) / 90)
    assert query_value(service, tenant, "resets(hits_total[2m])", 90) == 1


def test_counter_with_new_start_time_was_reset(service, tenant):
    points = [
        number(100, at=at(0), started=at(-600)),
        number(130, at=at(30), started=at(-600)),
        number(200, at=at(60), started=at(45)),
        number(230, at=at(90), started=at(45)),
    ]
    feed(service, tenant, {"web": [counter("hits", *points)]})

    assert query_value(service, tenant, "resets(hits_total[2m])", 90) == 1
    assert query_value(service, tenant, "irate(hits_total[2m])", 70) == pytest.approx(200 / 30)
    assert query_value(service, tenant, "increase(hits_total[2m])", 90) == pytest.approx(260 * (90 + 15 + 15) / 90)


def test_unknown_start_time_is_no_reset(service, tenant):
    """A restarted scraper sends the timestamp of its first point as the start time."""
    samples = [(0, 70_000, -600), (30, 70_060, -600), (60, 70_120, 60), (90, 70_180, 60), (120, 70_240, 60)]
    points = [number(count, at=at(seconds), started=at(start)) for seconds, count, start in samples]
    latencies = [
        HistogramDataPoint(
            time_unix_nano=at(seconds),
            start_time_unix_nano=at(start),
            count=count,
            sum=count,
            bucket_counts=[count - 9, 9],
            explicit_bounds=[1],
        )
        for seconds, count, start in samples
    ]
    feed(service, tenant, {"web": [counter("hits", *points), histogram_metric(*latencies)]})

    assert query_value(service, tenant, "increase(hits_total[2m])", 120) == pytest.approx(240)
    assert query_value(service, tenant, "resets(hits_total[3m])", 120) == 0
    assert query_value(service, tenant, "irate(hits_total[1m])", 60) == 2
    assert query_value(service, tenant, "increase(latency_seconds_count[2m])", 120) == pytest.approx(240)
    assert query_value(service, tenant, 'increase(latency_seconds_bucket{le="1"}[2m])', 120) == pytest.approx(240)


def test_start_time_equal_to_previous_point_is_reset(service, tenant):
    samples = [(0, 100, -600), (30, 150, 0), (60, 160, 0)]
    feed(
        service,
        tenant,
        {"web": [counter("hits", *(number(count, at=at(when), started=at(start)) for when, count, start in samples))]},
    )

    assert query_value(service, tenant, "resets(hits_total[2m])", 60) == 1
    assert query_value(service, tenant, "irate(hits_total[2m])", 30) == 5


def test_point_without_recorded_value_ends_series(service, tenant):
    points = [number(1, at=at(0)), number(2, at=at(30)), number(None, at=at(60)), number(4, at=at(120))]
    feed(service, tenant, {"web": [gauge("g", *points, unit="")]})

    (series,) = query_range(service, tenant, "g", 0, 150, 30)
    values = {stamp - at(0) // SECOND: text for stamp, text in series["values"]}

    assert values == {0: "1", 30: "2", 120: "4", 150: "4"}
    assert query_value(service, tenant, "count_over_time(g[2m])", 119) == 2
    assert query_value(service, tenant, "sum_over_time(g[3m])", 150) == 7


def test_lookback_is_five_minutes_by_default(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), unit="")]})

    assert query_instant(service, tenant, "g", 299) != []
    assert query_instant(service, tenant, "g", 300) == []
    longer = {"query": "g", "time": at(300) / SECOND, "lookback_delta": "10m"}
    assert service.get(f"{API}/query", longer, tenant=tenant)["data"]["result"] != []


def histogram_metric(*points, temporality=CUMULATIVE):
    data = Histogram(data_points=points, aggregation_temporality=temporality)  # type: ignore[arg-type]
    return Metric(name="latency", unit="s", histogram=data)


def histogram_point(seconds, counts, bounds, total=0.0):
    return HistogramDataPoint(
        time_unix_nano=at(seconds), count=sum(counts), sum=total, bucket_counts=counts, explicit_bounds=bounds
    )


def test_classic_histogram_has_cumulative_buckets(service, tenant):
    feed(service, tenant, {"web": [histogram_metric(histogram_point(0, [1, 2, 3], [0.005, 5], 7.5))]})

    buckets = values_by_labels(query_instant(service, tenant, "latency_seconds_bucket", 60))
    filtered = values_by_labels(query_instant(service, tenant, 'latency_seconds_bucket{le=~".*5"}', 60))

    assert buckets == {
        (("job", "web"), ("le", "+Inf")): 6,
        (("job", "web"), ("le", "0.005")): 1,
        (("job", "web"), ("le", "5")): 3,
    }
    assert set(filtered) == {(("job", "web"), ("le", "0.005")), (("job", "web"), ("le", "5"))}
    assert query_value(service, tenant, "latency_seconds_count", 60) == 6
    assert query_value(service, tenant, "latency_seconds_sum", 60) == 7.5
    assert query_instant(service, tenant, "latency_seconds", 60) == []


def test_or_matchers_select_buckets(service, tenant):
    feed(service, tenant, {"web": [histogram_metric(histogram_point(0, [1, 2, 3], [0.5, 1]))]})
    name = "latency_seconds_bucket"

    def count_by_le(matchers):
        result = query_instant(service, tenant, f"{name}{{{matchers}}}", 60)
        return {dict(labels)["le"]: count for labels, count in values_by_labels(result).items()}

    assert count_by_le('le="0.5" or le="1"') == {"0.5": 1, "1": 3}
    assert count_by_le('job="web", le="1" or job="cron", le="1"') == {"1": 3}
    response = service.response(f"{API}/query", {"query": f'{name}{{job="web", le="1" or le="0.5"}}'}, tenant=tenant)
    assert response.status_code == 400
    assert "matchers on le differ between the sides of `or`" in response.json()["error"]


def test_count_values_groups_by_its_own_label(service, tenant):
    points = [number(1, {"i": str(n), "version": str(n)}, at=at(0)) for n in range(2)]
    feed(service, tenant, {"web": [gauge("m", *points, number(2, {"i": "2"}, at=at(0)), unit="")]})

    def count_values(query):
        result = query_instant(service, tenant, query, 60)
        assert len(values_by_labels(result)) == len(result)
        return values_by_labels(result)

    web = ("job", "web")
    assert count_values('count_values("version", m)') == {(("version", "1"),): 2, (("version", "2"),): 1}
    assert count_values('count_values without (i) ("version", m)') == {
        (web, ("version", "1")): 2,
        (web, ("version", "2")): 1,
    }
    assert count_values('count_values by (job) ("job", m)') == {(("job", "1"),): 2, (("job", "2"),): 1}
    assert count_values('count_values without (i, version) ("version", m)') == {(web,): 3}


def test_quantile_uses_current_bounds(service, tenant):
    points = [histogram_point(0, [2, 2, 0], [1.0, 2.0]), histogram_point(600, [0, 4, 0], [10.0, 20.0])]
    feed(service, tenant, {"web": [histogram_metric(*points)]})

    assert query_value(service, tenant, "histogram_quantile(0.75, latency_seconds_bucket)", 60) == 1.5
    assert query_value(service, tenant, "histogram_quantile(0.5, latency_seconds_bucket)", 660) == 15


def test_increase_of_delta_histogram_is_sum_of_buckets(service, tenant):
    points = [
        histogram_point(0, [9, 9], [1.0]),
        histogram_point(60, [1, 2], [1.0], 3.0),
        histogram_point(120, [3, 4], [1.0], 5.0),
    ]
    feed(service, tenant, {"web": [histogram_metric(*points, temporality=DELTA)]})

    increases = values_by_labels(query_instant(service, tenant, "increase(latency_seconds_bucket[2m])", 120))

    assert increases == {(("job", "web"), ("le", "+Inf")): 10, (("job", "web"), ("le", "1")): 4}
    assert query_value(service, tenant, "increase(latency_seconds_sum[2m])", 120) == 8


def test_histogram_point_without_recorded_value_ends_all_buckets(service, tenant):
    not_recorded = HistogramDataPoint(time_unix_nano=at(60), flags=NOT_RECORDED)
    feed(service, tenant, {"web": [histogram_metric(histogram_point(0, [1, 2], [1.0]), not_recorded)]})

    assert len(query_instant(service, tenant, "latency_seconds_bucket", 30)) == 2
    assert query_instant(service, tenant, "latency_seconds_bucket", 61) == []
    assert query_instant(service, tenant, "latency_seconds_count", 61) == []
    assert query_instant(service, tenant, "latency_seconds_sum", 61) == []


def test_summary_point_without_recorded_value_ends_all_quantiles(service, tenant):
    point = SummaryDataPoint(time_unix_nano=at(0), quantile_values=[Quantile(quantile=0.5), Quantile(quantile=0.9)])
    not_recorded = SummaryDataPoint(time_unix_nano=at(60), flags=NOT_RECORDED)
    feed(service, tenant, {"web": [summary("size", point, not_recorded, unit="By")]})

    assert len(query_instant(service, tenant, "size_bytes", 30)) == 2
    assert query_instant(service, tenant, "size_bytes", 61) == []


def test_histogram_without_buckets_has_infinite_bucket(service, tenant):
    feed(service, tenant, {"web": [histogram_metric(HistogramDataPoint(time_unix_nano=at(0), count=3, sum=1.5))]})

    assert values_by_labels(query_instant(service, tenant, "latency_seconds_bucket", 60)) == {
        (("job", "web"), ("le", "+Inf")): 3
    }


def test_histogram_without_sum_has_no_sum_series(service, tenant):
    one = HistogramDataPoint(time_unix_nano=at(0), count=1, bucket_counts=[1, 0], explicit_bounds=[1.0])
    feed(service, tenant, {"web": [histogram_metric(one)]})

    assert query_instant(service, tenant, "latency_seconds_sum", 60) == []


def test_summary_has_series_of_quantiles(service, tenant):
    quantiles = [Quantile(quantile=0.5, value=2.0), Quantile(quantile=0.99, value=3.0)]
    point = SummaryDataPoint(time_unix_nano=at(0), count=4, sum=9.0, quantile_values=quantiles)
    feed(service, tenant, {"web": [summary("size", point, unit="By")]})

    assert values_by_labels(query_instant(service, tenant, "size_bytes", 60)) == {
        (("job", "web"), ("quantile", "0.5")): 2,
        (("job", "web"), ("quantile", "0.99")): 3,
    }
    assert query_value(service, tenant, 'size_bytes{quantile="0.99"}', 60) == 3
    assert query_value(service, tenant, "size_bytes_count", 60) == 4
    assert query_value(service, tenant, "size_bytes_sum", 60) == 9
