"""Queries of series that arrived by Prometheus remote write."""

import json

import anyio
import pytest
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.signals import METRICS
from spanhouse_collector.transports.remote_write.conversion import Conversion
from spanhouse_collector.transports.remote_write.exemplars import WaitingExemplars
from spanhouse_collector.transports.remote_write.families import HelpTexts
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from benchmarks.workloads.remote_write import encode_series
from tests.query.metrics.ingest import START, feed, feed_requests
from tests.query.metrics.promql_queries import API, query_instant, query_value
from tests.query.metrics.rollup import BEGIN, DAY, DELETE_POINTS, HOUR, roll_up
from tests.support.metrics import counter, gauge, number

AT = START // 10**6
LABEL_SETS = [
    {"__name__": "job:errors__total:rate5m"},
    {"__name__": "_total_bytes_count", "job": "shop/cart/v2", "_private": "a", "__replica__": "b"},
    {"__name__": "größe.total", "http.route": "/ä\n", "1st": "x" * 200, "service.name": "web"},
    {"__name__": "wait_seconds_bucket", "le": "1.0", "instance": "a:9100"},
    {"__name__": "wait_seconds_bucket", "le": "1e+06", "host": "a"},
    {"__name__": "pause_seconds", "quantile": "0.50", "otel_scope_name": "meter", "otel_metric_type": "x"},
    {"__name__": "target_info", "job": "cart", "service_name": "cart", "service_version": "2"},
    {"__name__": "ALERTS", "alertname": "Down", "alertstate": "firing"},
]


def write(service, tenant, *series):
    request, _ = Conversion(tenant, HelpTexts(), WaitingExemplars(), CollectorConfig()).run(b"".join(series))
    feed_requests(service, tenant, [METRICS.request_type.FromString(request)])


def select(service, tenant, expression):
    return [series["metric"] for series in query_instant(service, tenant, expression, 0)]


@pytest.mark.slow
def test_names_and_labels_are_unchanged(service, tenant):
    write(service, tenant, *(encode_series({**labels, "empty": ""}, [(AT, 1)]) for labels in LABEL_SETS))

    for labels in LABEL_SETS:
        matchers = json.dumps(labels, ensure_ascii=False, separators=(",", "="))
        assert select(service, tenant, matchers) == [labels]
    assert len(select(service, tenant, '{__name__=~".+", http_route="", otel_metric_unit=""}')) == len(LABEL_SETS)
    names = service.get(f"{API}/labels", {}, tenant=tenant)["data"]
    assert set(names) == {name for labels in LABEL_SETS for name in labels}


@pytest.mark.slow
def test_recording_rule_continues_the_series_of_prometheus(service, tenant):
    labels = {"__name__": "job:requests_total", "job": "cart"}
    write(service, tenant, encode_series(labels, [(AT - 1000, 1)]))
    anyio.run(store_series, service.store, tenant, [(labels, AT, 2)])

    assert select(service, tenant, "job:requests_total") == [labels]
    assert query_value(service, tenant, "sum_over_time(job:requests_total[1m])", 0) == 3


def test_target_info_from_both_protocols_is_one_series(service, tenant):
    feed(service, tenant, {"cart": [gauge("level", number(1, at=START))]}, resource={"os.type": "linux"})
    (labels,) = select(service, tenant, "target_info")
    write(service, tenant, encode_series(labels, [(AT, 1)]))

    assert select(service, tenant, "target_info") == [labels]


@pytest.mark.slow
def test_rates_from_rollups_equal_those_from_samples_for_any_name(service, tenant):
    names = ("faults_total", "node_vmstat_pgfault")
    samples = [((BEGIN + 60 * i + 7) * 1000, None if i % 97 == 96 else i % 97 * 3) for i in range(1440)]
    write(service, tenant, *(encode_series({"__name__": name}, samples) for name in names))

    def rates(name):
        parameters = {"query": f"rate({name}[6h])", "start": BEGIN, "end": BEGIN + DAY, "step": 6 * HOUR}
        answer = service.get(f"{API}/query_range", parameters, tenant=tenant)
        return [float(value) for _, value in answer["data"]["result"][0]["values"]]

    expected = rates(names[0])
    assert expected == pytest.approx([0.049] * 4, rel=0.02)
    roll_up(service, tenant)
    service.store.command(DELETE_POINTS, {"tenant": tenant})
    for name in names:
        assert rates(name) == pytest.approx(expected, rel=1e-12)


@pytest.mark.slow
def test_chart_takes_type_and_unit_from_the_name_and_translates_to_promql(service, tenant):
    labels = {"_queue": "mail", "http.route": "/"}
    units = {"sent.body_bytes_total": "By/s", "job:wait_seconds": "s", "boot_time_seconds": "1"}
    write(service, tenant, *(encode_series({"__name__": name, **labels}, [(AT - 9000, 1), (AT, 2)]) for name in units))

    for name, unit in units.items():
        parameters = {"metric": name, "group_by": "point._queue,point.http.route"}
        answer = service.get("/api/v1/metrics/promql", parameters, tenant=tenant)
        assert answer["metric"]["value_unit"] == unit
        assert select(service, tenant, answer["query"]) == [labels]


@pytest.mark.slow
@pytest.mark.parametrize("has_rollups", [False, True])
def test_series_continue_when_their_declared_type_replaces_that_of_their_name(service, tenant, has_rollups):
    def points(minutes, value, job="db"):
        return [number(value(minute), {"job": job}, at=(BEGIN + 60 * minute + 7) * 10**9) for minute in minutes]

    before, after = range(720), range(720, 1440)
    metrics = [
        gauge("questions", *points(before, lambda minute: minute), unit=REMOTE_WRITE),
        gauge("questions", *points(before, lambda minute: minute % 121, "restarting"), unit=REMOTE_WRITE),
        counter("questions", *points(after, lambda minute: minute), unit=REMOTE_WRITE),
        counter("queue_count", *points(before, lambda _: 2), unit=REMOTE_WRITE),
        gauge("queue_count", *points(after, lambda _: 4), unit=REMOTE_WRITE),
    ]
    feed(service, tenant, {"": metrics})
    if has_rollups:
        roll_up(service, tenant)

    def promql(expression):
        parameters = {"query": expression, "start": BEGIN + 6 * HOUR, "end": BEGIN + DAY, "step": 6 * HOUR}
        (series,) = service.get(f"{API}/query_range", parameters, tenant=tenant)["data"]["result"]
        assert series["metric"] == {"job": "db"}
        return [float(value) for _, value in series["values"]]

    def chart(metric, **parameters):
        parameters |= {"metric": metric, "from": BEGIN, "to": BEGIN + DAY, "step": "6h"}
        (series,) = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)["series"]
        return [point["value"] for point in series["points"]]

    levels = pytest.approx([2, 2, 4, 4], rel=0.02)
    assert promql('increase(questions{job="db"}[12h])') == pytest.approx([360, 720, 720, 720], abs=1)
    assert promql("quantile_over_time(0.5, queue_count[6h])") == levels
    assert chart("questions", aggregation="increase", q="job = db") == [359, 360, 360, 360]
    # A reset is no decrease. With rollups, the minutes of its hour before it are lost.
    increases = chart("questions", aggregation="increase", q="job = restarting")
    assert increases[:2] == pytest.approx([357, 357], abs=9 if has_rollups else 0)
    assert chart("queue_count") == levels
    assert chart("queue_count", over_time="p50") == levels
    # Saved queries may rely on the type of the name.
    assert chart("queue_count", aggregation="increase") == [0, 0, 2, 0]
    assert chart("questions", type="gauge", aggregation="max") == [359, 719, 1079, 1439]
    catalogue = service.get("/api/v1/metrics", {"from": BEGIN, "to": "now+1h"}, tenant=tenant)["metrics"]
    types = [(entry["name"], entry["type"], entry["conflicts"]) for entry in catalogue]
    assert types == [("questions", "sum", []), ("queue_count", "gauge", [])]
