"""The series of a selector, with their names and labels."""

import anyio
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogram,
    ExponentialHistogramDataPoint,
    Histogram,
    HistogramDataPoint,
    Metric,
)
from spanhouse_query.metrics.clickhouse import series_metadata
from spanhouse_query.store_access.reader import Reader

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import API, at, query_instant, query_value, values_by_labels
from tests.support.clock import current_time
from tests.support.metrics import CUMULATIVE, DELTA, counter, gauge, number
from tests.support.past_series import move_series_to_past
from tests.support.spans import SECOND


@pytest.mark.slow
def test_series_has_labels_of_attributes_and_resource(service, tenant):
    resource = {"service.namespace": "shop", "service.instance.id": "i-1", "host.name": "h"}
    points = number(5, {"http.route": "/", "empty": ""}, at=at(0))
    feed(service, tenant, {"web": [counter("http.requests", points)]}, resource=resource)

    (series,) = query_instant(service, tenant, "http_requests_total", 60)

    assert series["metric"] == {
        "__name__": "http_requests_total",
        "http_route": "/",
        "job": "shop/web",
        "instance": "i-1",
    }


@pytest.mark.slow
def test_opentelemetry_name_selects_opentelemetry_labels(service, tenant):
    feed(service, tenant, {"web": [counter("http.requests", number(5, {"http.route": "/"}, at=at(0)))]})

    (series,) = query_instant(service, tenant, '{"http.requests", "http.route"="/"}', 60)
    by_route = query_instant(service, tenant, 'sum by ("http.route") ({"http.requests", http_route=~"/.*"})', 60)

    assert series["metric"] == {"__name__": "http.requests", "http.route": "/", "job": "web"}
    assert by_route[0]["metric"] == {"http.route": "/"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("matcher", "expected"),
    [
        ('job="shop/web"', {"1", "2"}),
        ('job=~"shop/.*", instance!="b"', {"1"}),
        ('http_route="/a"', {"1"}),
        ('http_route!="/a"', {"2", "3"}),
        ('http_route=~"/[ab]"', {"1", "2"}),
        ('http_route!~"/[ab]"', {"3"}),
        ('http_route=""', {"3"}),
        ('instance=""', {"3"}),
        ('n=~"1|3", job!~"shop.*"', {"3"}),
        ('n="1" or n="2"', {"1", "2"}),
        ('key_own="x"', {"3"}),
        ('n="none"', set()),
    ],
)
def test_matchers_select_by_labels(service, matcher, expected):
    tenant = "matchers"
    if not query_instant(service, tenant, "chosen", 60):
        shop = {"service.namespace": "shop"}
        first = gauge("chosen", number(1, {"n": "1", "http.route": "/a"}, at=at(0)), unit="")
        second = gauge("chosen", number(1, {"n": "2", "http.route": "/b"}, at=at(0)), unit="")
        third = gauge("chosen", number(1, {"n": "3", "_own": "x"}, at=at(0)), unit="")
        feed(service, tenant, {"web": [first]}, resource={**shop, "service.instance.id": "a"})
        feed(service, tenant, {"web": [second]}, resource={**shop, "service.instance.id": "b"})
        feed(service, tenant, {"cron": [third]})

    assert {one["metric"]["n"] for one in query_instant(service, tenant, f"chosen{{{matcher}}}", 60)} == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("matcher", "expected"),
    [
        ('instance="replica"', {"1"}),
        ('instance=~"rep.*"', {"1"}),
        ('instance="a"', {"2"}),
        ('instance!="a"', {"1", "3"}),
        ('instance=""', {"3"}),
        ('instance=~".+"', {"1", "2"}),
    ],
)
def test_attribute_is_instance_if_resource_has_none(service, matcher, expected):
    tenant = "instances"
    if not query_instant(service, tenant, "lag", 60):
        replica = number(1, {"n": "1", "instance": "replica"}, at=at(0))
        other = number(1, {"n": "2", "instance": "replica"}, at=at(0))
        feed(service, tenant, {"web": [gauge("lag", replica, number(1, {"n": "3"}, at=at(0)), unit="")]})
        feed(service, tenant, {"web": [gauge("lag", other, unit="")]}, resource={"service.instance.id": "a"})

    assert {one["metric"]["n"] for one in query_instant(service, tenant, f"lag{{{matcher}}}", 60)} == expected


def test_restarted_process_continues_series(service, tenant):
    first = counter("hits", number(10, at=at(0)), number(16, at=at(30)))
    second = counter("hits", number(2, at=at(60), started=at(45)), number(5, at=at(90), started=at(45)))
    feed(service, tenant, {"web": [first]}, resource={"process.pid": 1})
    feed(service, tenant, {"web": [second]}, resource={"process.pid": 2})

    (series,) = query_instant(service, tenant, "hits_total[2m]", 100)

    assert [text for _, text in series["values"]] == ["10", "16", "2", "5"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("resources", "instances"),
    [
        ([{"k8s.pod.name": "cart-1"}, {"k8s.pod.name": "cart-2"}], ["cart-1", "cart-2"]),
        ([{"host.name": "north"}, {"host.name": "south"}], ["north", "south"]),
        ([{"host.name": "north", "process.pid": 7}, {"host.name": "north", "process.pid": 8}], ["north:7", "north:8"]),
    ],
)
def test_replicas_without_instance_id_are_separate_series(service, tenant, resources, instances):
    received_at = current_time()
    for start, resource in zip((4000, 50), resources, strict=True):
        hits = counter("hits", *(number(start + seconds, at=at(seconds)) for seconds in range(0, 300, 30)))
        feed(service, tenant, {"web": [hits]}, resource=resource, received_at=received_at)

    assert query_value(service, tenant, "sum(rate(hits_total[4m]))", 270) == pytest.approx(2)
    assert [one["metric"]["instance"] for one in query_instant(service, tenant, "sort(hits_total)", 270)] == instances[
        ::-1
    ]
    assert query_value(service, tenant, f'hits_total{{instance="{instances[0]}"}}', 270) == 4270
    assert query_value(service, tenant, f'hits_total{{instance!~"{instances[0]}"}}', 270) == 320
    joined = f'hits_total{{instance="{instances[1]}"}} * on (job, instance) group_left target_info'
    assert query_value(service, tenant, joined, 270) == 320


@pytest.mark.slow
def test_replica_keeps_instance_after_others_end(service, tenant):
    earlier = -3 * 3600
    for pod, seconds in (("a", earlier), ("b", earlier), ("b", 0)):
        level = gauge("level", number(len(pod) + seconds, at=at(seconds)), unit="")
        feed(service, tenant, {"web": [level]}, resource={"k8s.pod.name": pod}, received_at=at(seconds))

    (series,) = query_instant(service, tenant, "level - level offset 3h", 0)

    assert series["metric"] == {"job": "web", "instance": "b"}
    assert float(series["value"][1]) == -earlier


@pytest.mark.slow
def test_series_of_two_scopes_have_scope_label(service, tenant):
    feed(service, tenant, {"web": [counter("calls", number(1, at=at(0)))]}, scope="requests")
    feed(service, tenant, {"web": [counter("calls", number(2, at=at(0)))]}, scope="urllib3")

    calls = values_by_labels(query_instant(service, tenant, "calls_total", 60))

    assert calls == {
        (("job", "web"), ("otel_scope_name", "requests")): 1,
        (("job", "web"), ("otel_scope_name", "urllib3")): 2,
    }
    assert query_value(service, tenant, "sum(calls_total)", 60) == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("matcher", "expected"),
    [
        ('otel_scope_name="meter"', {1, 2, 3}),
        ('otel_metric_type="gauge"', {1}),
        ('otel_metric_type!="gauge"', {2, 3}),
        ('otel_metric_unit="{thing}"', {3}),
        ('otel_metric_temporality=~"delta|cumulative"', {2, 3}),
        ('otel_metric_temporality="delta"', {3}),
        ('otel_metric_monotonic="false", otel_metric_type="sum"', {2, 3}),
    ],
)
def test_matchers_select_by_distinguishing_labels(service, matcher, expected):
    tenant = "told-apart"
    if not query_instant(service, tenant, "held", 60):
        first = gauge("held", number(1, at=at(0)), unit="")
        second = counter("held", number(2, at=at(0)), unit="", monotonic=False)
        third = counter("held", number(3, at=at(0)), unit="{thing}", monotonic=False, temporality=DELTA)
        feed(service, tenant, {"web": [first, second, third]})

    result = query_instant(service, tenant, f"held{{{matcher}}}", 60)

    assert {float(series["value"][1]) for series in result} == expected


@pytest.mark.slow
def test_duplicate_points_count_once(service, tenant):
    for _ in range(2):
        feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), number(2, at=at(10)), unit="")]})

    assert query_value(service, tenant, "count_over_time(g[1m])", 30) == 2
    assert query_value(service, tenant, "sum_over_time(g[1m])", 30) == 3


@pytest.mark.slow
def test_buckets_of_duplicate_points_count_once(service, tenant):
    buckets = ExponentialHistogramDataPoint.Buckets(bucket_counts=[2, 3])
    point = ExponentialHistogramDataPoint(time_unix_nano=at(0), count=5, sum=9, positive=buckets)
    for _ in range(2):
        points = ExponentialHistogram(data_points=[point])
        feed(service, tenant, {"web": [Metric(name="h", exponential_histogram=points)]})

    assert query_value(service, tenant, "histogram_fraction(-Inf, +Inf, h)", 30) == 1
    assert query_value(service, tenant, "histogram_count(h)", 30) == 5


@pytest.mark.slow
def test_target_info_has_resource_attributes(service, tenant):
    resource = {"service.instance.id": "i-1", "service.version": "1.2"}
    feed(service, tenant, {"web": [gauge("g", number(1), unit="")]}, resource=resource)

    joined = service.get(
        f"{API}/query",
        {"query": "g * on (job, instance) group_left (service_version) target_info"},
        tenant=tenant,
    )

    (series,) = joined["data"]["result"]
    assert series["metric"] == {"job": "web", "instance": "i-1", "service_version": "1.2"}


@pytest.mark.slow
def test_target_info_covers_points_that_arrive_late(service, tenant):
    levels = gauge("g", *(number(seconds, at=at(seconds)) for seconds in range(15, 600, 60)), unit="")
    feed(service, tenant, {"web": [levels]}, resource={"k8s.pod.name": "web-1"})

    (series,) = query_instant(service, tenant, "g * on (job, instance) group_left (k8s_pod_name) target_info", 20)

    assert series["metric"] == {"job": "web", "k8s_pod_name": "web-1"}
    assert query_instant(service, tenant, "target_info", 14) == []


@pytest.mark.slow
def test_target_info_ends_when_a_restarted_process_begins(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1), unit="")]}, resource={"process.pid": "7"})
    move_series_to_past(service.store, tenant, 3)
    end = current_time() / SECOND - 3 * 3600
    later = gauge("g", number(2, at=round((end + 120) * SECOND)), unit="")
    feed(service, tenant, {"web": [later]}, resource={"process.pid": "8"})

    processes = {
        after: [
            one["metric"]["process_pid"]
            for one in service.get(f"{API}/query", {"query": "target_info", "time": end + after}, tenant=tenant)[
                "data"
            ]["result"]
        ]
        for after in (-60, 100, 130)
    }

    assert processes == {-60: ["7"], 100: ["7"], 130: ["8"]}


@pytest.mark.slow
def test_target_info_ends_with_the_last_point_although_that_arrives_late(service, tenant):
    for version, seconds in (("1", 0), ("2", 60)):
        resource = {"service.instance.id": "i-1", "service.version": version}
        feed(service, tenant, {"web": [gauge("g", number(1, at=at(seconds)), unit="")]}, resource=resource)

    (series,) = query_instant(service, tenant, "target_info", 120)

    assert series["metric"]["service_version"] == "2"


@pytest.mark.slow
def test_order_of_resource_attributes_does_not_matter(service, tenant):
    resource = {"service.version": "1.2", "host.name": "h"}
    metrics = {"web": [gauge("g", number(1), unit="")]}
    feed(service, tenant, metrics, resource=resource)
    move_series_to_past(service.store, tenant, 3)
    feed(service, tenant, metrics, resource=dict(reversed(resource.items())))

    now = current_time() / SECOND
    for ago in (0, 3.5 * 3600):
        (series,) = service.get(f"{API}/query", {"query": "target_info", "time": now - ago}, tenant=tenant)["data"][
            "result"
        ]
        assert series["metric"] == {"__name__": "target_info", "job": "web", "service_version": "1.2", "host_name": "h"}


@pytest.mark.slow
def test_tenants_are_separate(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), unit="")]})

    assert query_instant(service, tenant, "g", 60) != []
    assert query_instant(service, f"{tenant}-other", "g", 60) == []


@pytest.mark.slow
def test_escaped_names_select_opentelemetry_labels(service, tenant):
    points = [number(place, {"url.path": path}, at=at(0)) for place, path in enumerate(["/a", "/b"], 1)]
    feed(service, tenant, {"web": [gauge("queue.size", *points, unit="")]})
    day = {"start": at(-3600) / SECOND, "end": at(3600) / SECOND}

    for name in ("url.path", "url_path", "U__url_2e_path"):
        assert service.get(f"{API}/label/{name}/values", day, tenant=tenant)["data"] == ["/a", "/b"]
    by_path = query_instant(service, tenant, 'sum by (U__url_2e_path) (U__queue_2e_size{U__url_2e_path="/b"})', 60)
    assert values_by_labels(by_path) == {(("url.path", "/b"),): 2}
    (labels,) = service.get(
        f"{API}/series", {**day, "match[]": 'U__queue_2e_size{U__url_2e_path="/a"}'}, tenant=tenant
    )["data"]
    assert labels == {"__name__": "queue.size", "url.path": "/a", "job": "web"}


@pytest.mark.slow
@pytest.mark.parametrize("days", [0, 3, 36_500])
def test_buckets_are_listed_where_the_range_ends_in_the_future(service, tenant, days):
    point = HistogramDataPoint(
        time_unix_nano=current_time() - SECOND, count=3, bucket_counts=[1, 2], explicit_bounds=[4]
    )
    data = Histogram(data_points=[point], aggregation_temporality=CUMULATIVE)
    feed(service, tenant, {"web": [Metric(name="latency", unit="s", histogram=data)]})
    now = current_time() / SECOND
    range_ = {"start": now - 3600, "end": now + days * 86_400}

    label_sets = service.get(f"{API}/series", {**range_, "match[]": "latency_seconds_bucket"}, tenant=tenant)["data"]

    assert [labels["le"] for labels in label_sets] == ["+Inf", "4"]
    assert service.get(f"{API}/label/le/values", range_, tenant=tenant)["data"] == ["+Inf", "4"]


@pytest.mark.slow
def test_discovery_lists_series_labels_and_metadata(service, tenant):
    metrics = [
        gauge("g", number(1, {"room": "a"}, at=at(0)), unit="Cel", description="How warm."),
        counter("c", number(1, at=at(0))),
    ]
    feed(service, tenant, {"web": metrics})
    day = {"start": at(-3600) / SECOND, "end": at(3600) / SECOND}

    def get(path, parameters):
        return service.get(API + path, parameters, tenant=tenant)["data"]

    assert get("/series", {"match[]": ["g_celsius", "none"], **day}) == [
        {"__name__": "g_celsius", "room": "a", "job": "web"}
    ]
    assert get("/labels", day) == ["__name__", "job", "room", "service_name"]
    assert get("/labels", {"match[]": "c_total", **day}) == ["__name__", "job", "service_name"]
    assert get("/label/__name__/values", day) == ["c_total", "g_celsius"]
    assert get("/label/room/values", day) == ["a"]
    assert get("/metadata", {}) == {
        "c_total": [{"type": "counter", "unit": "1", "help": ""}],
        "g_celsius": [{"type": "gauge", "unit": "Cel", "help": "How warm."}],
    }
    assert get("/metadata", {"limit": 1}) == {"c_total": [{"type": "counter", "unit": "1", "help": ""}]}


@pytest.mark.slow
def test_window_can_begin_before_1970_and_end_after_2106(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1.5, at=at(0)), unit="")]})
    for query, asked_at in (("last_over_time(g[100y])", at(60) / SECOND), ("last_over_time(g[200y])", 5e9)):
        data = service.get(f"{API}/query", {"query": query, "time": str(asked_at)}, tenant=tenant)["data"]
        assert [sample["value"][1] for sample in data["result"]] == ["1.5"], query


@pytest.mark.slow
def test_series_share_the_attributes_of_their_resource(service, tenant, monkeypatch):
    feed(service, tenant, {"web": [gauge("g", *(number(1, {"n": str(n)}, at=at(0)) for n in range(4)))]})
    monkeypatch.setattr(series_metadata, "_BATCH_SIZE", 3)
    rows = service.store.rows("SELECT series FROM metric_series WHERE tenant = {t:String}", {"t": tenant})
    reader = Reader(service.store, tenant, at(0))
    first, *others = anyio.run(series_metadata.read_stored_series, reader, [row["series"] for row in rows])
    assert first.resource == {"service.name": "web"}
    assert [series.resource is first.resource for series in others] == [True] * 3


@pytest.mark.slow
def test_query_keeps_series_that_are_evicted_from_cache(service, tenant, monkeypatch):
    """Between two reads of a query, another query can replace everything in the cache."""
    feed(service, tenant, {"web": [gauge("g", *(number(1, {"n": str(n)}, at=at(0)) for n in range(4)))]})
    monkeypatch.setattr(series_metadata, "_CACHE_SIZE", 2)
    reader = Reader(service.store, tenant, at(0))
    ids = []

    async def ask():
        rows = await reader.rows("SELECT DISTINCT series FROM metric_series WHERE tenant = {tenant:String}")
        first, second, *others = (row["series"] for row in rows)
        await series_metadata.read_stored_series(reader, [first])

        async def both_of_them():
            ids.extend(one.id for one in await series_metadata.read_stored_series(reader, [first, second]))
            assert ids == [first, second]

        async with anyio.create_task_group() as tasks:
            tasks.start_soon(both_of_them)
            tasks.start_soon(series_metadata.read_stored_series, reader, others)

    anyio.run(ask)
    assert len(ids) == 2
