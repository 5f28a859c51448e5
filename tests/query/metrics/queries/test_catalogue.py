"""Lists of metrics, attributes and attribute values."""

import pytest

from tests.query.metrics.ingest import feed
from tests.support.clock import current_time
from tests.support.metrics import DELTA, counter, gauge, number
from tests.support.spans import SECOND


def list_metrics(service, tenant, /, **parameters):
    return service.get("/api/v1/metrics", parameters, tenant=tenant)


@pytest.mark.slow
def test_metric_has_type_unit_and_cardinality(service, tenant):
    before = current_time() // 1_000_000 * 1_000_000
    points = [number(1.0, {"host": host}) for host in ("a", "b", "a")]
    feed(service, tenant, {"web": [gauge("queue.size", *points, unit="{item}", description="Waiting")]})
    feed(service, tenant, {"cart": [gauge("queue.size", number(2.0), unit="{item}", description="Waiting items")]})

    (metric,) = list_metrics(service, tenant)["metrics"]

    assert {name: metric[name] for name in ("name", "type", "unit", "monotonic", "temporalities", "conflicts")} == {
        "name": "queue.size",
        "type": "gauge",
        "unit": "{item}",
        "monotonic": False,
        "temporalities": ["unspecified"],
        "conflicts": [],
    }
    assert (metric["services"], metric["services_total"], metric["series"]) == (["cart", "web"], 2, 3)
    assert metric["description"] in ("Waiting", "Waiting items")
    assert before <= int(metric["first_seen"]) <= int(metric["last_seen"]) <= current_time()


@pytest.mark.slow
def test_metrics_with_same_name_have_conflicts(service, tenant):
    feed(service, tenant, {"web": [gauge("m", number(1)), gauge("m", number(1), unit="By"), gauge("n", number(1))]})
    feed(service, tenant, {"cart": [counter("m", number(1)), counter("m", number(1), temporality=DELTA)]})

    metrics = list_metrics(service, tenant)["metrics"]

    assert [(metric["name"], metric["type"], metric["unit"], metric["conflicts"]) for metric in metrics] == [
        ("m", "gauge", "1", ["type", "unit"]),
        ("m", "gauge", "By", ["type", "unit"]),
        ("m", "sum", "1", ["type", "unit"]),
        ("n", "gauge", "1", []),
    ]
    assert metrics[2]["temporalities"] == ["cumulative", "delta"]
    (sum_metric,) = list_metrics(service, tenant, type="sum")["metrics"]
    assert sum_metric["conflicts"] == ["type", "unit"]
    feed(service, tenant, {"cart": [counter("m", number(1), monotonic=False)]})
    metrics = list_metrics(service, tenant, type="sum")["metrics"]
    assert [(metric["monotonic"], metric["conflicts"][-1]) for metric in metrics] == [
        (False, "monotonic"),
        (True, "monotonic"),
    ]


@pytest.mark.slow
def test_metrics_are_filtered_by_name_service_and_time(service, tenant):
    feed(service, tenant, {"web": [gauge("queue.size", number(1)), gauge("memory", number(1))]})
    feed(service, tenant, {"cart": [gauge("queue.size", number(1))]})

    def names(**parameters):
        return [(metric["name"], metric["series"]) for metric in list_metrics(service, tenant, **parameters)["metrics"]]

    assert names() == [("memory", 1), ("queue.size", 2)]
    assert names(name="QUEUE") == [("queue.size", 2)]
    assert names(name="%") == names(name="no such") == names(service="no such") == []
    assert names(service="cart") == [("queue.size", 1)]
    now = current_time()
    assert names(**{"from": now - 7200 * SECOND, "to": now - 3600 * SECOND}) == []
    assert names(**{"from": now + 60 * SECOND, "to": now + 120 * SECOND}) == []


@pytest.mark.slow
def test_cursor_leads_to_next_page(service, tenant):
    feed(service, tenant, {"web": [gauge(f"m{index:02}", number(1)) for index in range(7)]})
    parameters = {"limit": 3, "from": "now-30m"}
    names, totals = [], set()
    while True:
        page = list_metrics(service, tenant, **parameters)
        names += [metric["name"] for metric in page["metrics"]]
        totals.add(page["total"])
        if page["cursor"] is None:
            break
        parameters["cursor"] = page["cursor"]
    assert (names, totals) == ([f"m{index:02}" for index in range(7)], {7})


@pytest.mark.parametrize("cursor", ["x", "e30", "WzEsMiwzLCJ4Il0"])
def test_invalid_cursor_is_rejected(service, cursor):
    response = service.response("/api/v1/metrics", {"cursor": cursor})
    assert (response.status_code, response.json()["parameter"]) == (400, "cursor")


def list_attributes(service, tenant, /, **parameters):
    return service.get("/api/v1/metrics/attributes", parameters, tenant=tenant)


def record_refusals(service, tenant, points):
    sql = "INSERT INTO metric_refused SELECT {tenant:String}, 'full', {hour:UInt32}, '', {points:UInt32}"
    service.store.command(sql, {"tenant": tenant, "hour": current_time() // SECOND // 3600 * 3600, "points": points})


def feed_series(service, tenant):
    points = [number(1.0, {"path": f"/{index % 12}", "n": index}) for index in range(24)]
    feed(service, tenant, {"web": [gauge("m", *points)]}, resource={"host.name": "h"})
    feed(service, tenant, {"cart": [gauge("m", number(1.0, {"host.name": "own"})), gauge("other", number(1.0))]})


def test_attributes_have_counts_and_values(service, tenant):
    feed_series(service, tenant)
    answer = list_attributes(service, tenant)
    assert {
        attribute["name"]: (attribute["series"], attribute["values_total"], len(attribute["values"]))
        for attribute in answer["attributes"]
    } == {
        "resource.service.name": (26, 2, 2),
        "resource.host.name": (24, 1, 1),
        "point.n": (24, 24, 10),
        "point.path": (24, 12, 10),
        "point.host.name": (1, 1, 1),
    }
    assert answer["attributes"][0]["values"] == ["web", "cart"]
    assert (answer["total"], answer["meta"]["truncated"]) == (5, False)
    limited = list_attributes(service, tenant, limit=2)
    assert ([attribute["key"] for attribute in limited["attributes"]], limited["total"]) == (
        ["service.name", "host.name"],
        5,
    )
    assert limited["meta"]["truncated"] is True


@pytest.mark.slow
def test_attributes_are_filtered_by_series(service, tenant):
    feed_series(service, tenant)

    def names(**parameters):
        return [attribute["name"] for attribute in list_attributes(service, tenant, **parameters)["attributes"]]

    assert names(service="cart") == ["resource.service.name", "point.host.name"]
    assert names(metric="other") == ["resource.service.name"]
    assert set(names(q='path = "/1"')) == {"point.n", "point.path", "resource.host.name", "resource.service.name"}
    assert names(q="n = 99") == []


@pytest.mark.slow
def test_attribute_values_have_counts(service, tenant):
    feed_series(service, tenant)

    def values(key, **parameters):
        answer = service.get(f"/api/v1/metrics/attributes/{key}/values", parameters, tenant=tenant)
        return {value["value"]: value["series"] for value in answer["values"]}, answer["total"], answer["series"]

    assert values("host.name") == ({"h": 24, "own": 1}, 2, 25)
    assert values("point.host.name") == ({"own": 1}, 1, 1)
    assert values("resource.host.name") == ({"h": 24}, 1, 24)
    assert values("path", limit=2) == ({"/0": 2, "/1": 2}, 12, 24)
    assert values("path", metric="other") == ({}, 0, 0)
    assert values("path", q="n < 2") == ({"/0": 1, "/1": 1}, 2, 2)
    assert values("no.such") == ({}, 0, 0)


@pytest.mark.parametrize("key", ["a,b", "service", "a%20b"])
def test_invalid_attribute_name_is_rejected(service, key):
    response = service.response(f"/api/v1/metrics/attributes/{key}/values")
    assert (response.status_code, response.json()["parameter"]) == (400, "key")


@pytest.mark.slow
def test_full_metric_has_count_of_refused_points(service, tenant):
    feed(service, tenant, {"web": [gauge("full", number(1, {"i": 1})), gauge("free", number(1, {"i": 1}))]})
    mark = "INSERT INTO metric_limits (tenant, metric, is_full) VALUES ({tenant:String}, 'full', true)"
    service.store.command(mark, {"tenant": tenant})
    feed(service, tenant, {"web": [gauge("free", *(number(1, {"i": index}) for index in range(4)))]})
    record_refusals(service, tenant, 3)

    metrics = list_metrics(service, tenant)["metrics"]

    assert [(metric["name"], metric["series"], metric["full"], metric["refused"]) for metric in metrics] == [
        ("free", 4, False, 0),
        ("full", 1, True, 3),
    ]


@pytest.mark.slow
def test_answers_about_a_metric_report_its_refused_points(service, tenant):
    feed(service, tenant, {"web": [gauge("full", number(1), unit=""), gauge("free", number(1), unit="")]})
    mark = (
        "INSERT INTO metric_limits (tenant, metric, is_full, services) VALUES ({tenant:String}, 'full', true, ['pay'])"
    )
    service.store.command(mark, {"tenant": tenant})

    def reports(name, **time_range):
        native = service.get("/api/v1/metrics/query", {"metric": name, **time_range}, tenant=tenant)["meta"]
        promql = service.get("/prometheus/api/v1/query", {"query": f'{name}{{job="pay"}}'}, tenant=tenant)
        return native.get("refused"), promql.get("warnings")

    if service.store.is_embedded:  # a server is asked again only after some seconds
        assert reports("full") == (None, None)
    record_refusals(service, tenant, 2)

    refused, warnings = reports("full")
    assert refused.startswith("full has reached the limit max_series, so points of new series were dropped: 2 in")
    assert warnings == [f"PromQL warning: {refused}"]
    assert reports("free") == (None, None)
    assert reports("full", **{"from": "now-5h", "to": "now-3h"})[0] is None
    assert [metric["limited_services"] for metric in list_metrics(service, tenant)["metrics"]] == [[], ["pay"]]
