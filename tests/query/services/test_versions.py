from __future__ import annotations

import pytest
from spanhouse_storage import METRICS

from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

MINUTE = 60 * SECOND
START = NOW - 180 * MINUTE


def at(minute):
    return START + minute * MINUTE


def send(service, tenant, version, minutes, *, instance="a", received=None, resource=None, **options):
    """Store a request of web in each of some minutes. received: when they arrive, by default in the last."""
    body = request({"web": [span(kind=SERVER, start=at(minute), **options) for minute in minutes]}, version=version)
    body.resource_spans[0].resource.attributes.extend(key_values({"service.instance.id": instance, **(resource or {})}))
    service.feed([body], tenant=tenant, received_at=at(minutes[-1] if received is None else received))


def releases(service, tenant, start, end):
    answer = service.get(
        "/api/v1/releases", {"services": ["web", "cart"], "from": at(start), "to": at(end)}, tenant=tenant
    )
    return [
        (item["previous"], item["version"], round((int(item["t"]) - START) / MINUTE)) for item in answer["releases"]
    ]


@pytest.mark.slow
def test_release_and_rollback_count_but_restart_and_first_version_do_not(service, tenant):
    send(service, tenant, "1.0", [0])
    send(service, tenant, "1.1", [20])
    send(service, tenant, "1.1", [40], instance="restarted")
    send(service, tenant, "1.0", [60], instance="rolled back")

    assert releases(service, tenant, -10, 70) == [("1.0", "1.1", 20), ("1.1", "1.0", 60)]
    assert releases(service, tenant, -3000, 70) == [("1.0", "1.1", 20), ("1.1", "1.0", 60)]
    assert releases(service, tenant, 30, 50) == []
    assert releases(service, "other", -10, 70) == []
    assert service.get("/api/v1/releases", {"services": "web", "from": at(50)}, tenant=tenant)["versions"] == {
        "web": ["1.0"]
    }


@pytest.mark.slow
def test_each_environment_has_its_own_releases(service, tenant):
    production, staging = {"deployment.environment.name": "production"}, {"deployment.environment": "staging"}
    send(service, tenant, "1", [0], resource=production)
    send(service, tenant, "2", [20], resource=staging)
    assert releases(service, tenant, -10, 70) == []
    send(service, tenant, "3", [30], resource=staging)
    send(service, tenant, "2", [40], resource=production)

    def get(path, **parameters):
        return service.get(f"/api/v1/{path}", {"from": at(-10), "to": at(70), **parameters}, tenant=tenant)

    assert releases(service, tenant, -10, 70) == [("2", "3", 30), ("1", "2", 40)]
    assert [item["environment"] for item in get("releases")["releases"]] == ["staging", "production"]
    answer = get("releases", environment="production")
    assert ([item["version"] for item in answer["releases"]], answer["versions"]) == (["2"], {"web": ["1", "2"]})
    versions = get("services/web/versions", environment="production")["versions"]
    assert [(item["version"], item["requests"]) for item in versions] == [("2", 1), ("1", 1)]


def send_metric(service, tenant, name, version, minute):
    resource = {"service.version": version, "service.instance.id": "a"}
    body = metrics_request({name: [gauge("queue", number(1, at=at(minute)))]}, resource=resource)
    path = service.folder / f"{tenant}-{minute}"
    path.write_bytes(metrics_segment([body], tenant=tenant, received_at=at(minute)))
    service.store.insert_segment(path, path.name, METRICS)


@pytest.mark.slow
def test_metrics_and_logs_with_another_version_are_no_release(service, tenant):
    send(service, tenant, "1.0", [0])
    send_metric(service, tenant, "web", "1.0", 1)
    send_metric(service, tenant, "web", "exporter 7", 10)
    logs = logs_request({"web": [record(at=at(20))]}, version="shipper 3")
    store_logs(service.store, logs, tenant=tenant, received_at=at(20))
    send(service, tenant, "1.1", [30])

    for start in (-10, -3000):
        assert releases(service, tenant, start, 70) == [("1.0", "1.1", 30)]
    assert service.get("/api/v1/releases", {"from": at(-10)}, tenant=tenant)["versions"] == {"web": ["1.0", "1.1"]}


@pytest.mark.slow
def test_service_without_spans_has_the_releases_of_its_metrics(service, tenant):
    send(service, tenant, "1.0", [0])
    send_metric(service, tenant, "cart", "2.0", 10)
    send_metric(service, tenant, "cart", "2.1", 20)

    assert releases(service, tenant, -10, 70) == [("2.0", "2.1", 20)]


@pytest.mark.slow
def test_release_has_time_of_its_first_span_even_if_that_arrives_late(service, tenant):
    send(service, tenant, "2.0", [20, 40], received=100)
    send(service, tenant, "1.0", [0, 10], received=101)

    assert releases(service, tenant, 5, 50) == [("1.0", "2.0", 20)]
    assert releases(service, tenant, 30, 50) == []
    assert releases(service, tenant, 80, 110) == []


def test_versions_have_their_own_requests_errors_and_latency(service, tenant):
    send(service, tenant, None, [0])
    send(service, tenant, "1.0", [1, 2, 3], duration=10 * MILLISECOND)
    send(service, tenant, "1.1", [4], duration=30 * MILLISECOND, error=True)
    service.feed([request({"web": [span(kind=CLIENT, parent=b"12345678", start=at(4))]}, version="1.1")], tenant=tenant)

    answer = service.get("/api/v1/services/web/versions", {"from": at(0)}, tenant=tenant)
    newest = service.get("/api/v1/services/web/versions", {"from": at(0), "limit": 1}, tenant=tenant)

    assert [
        (item["version"], item["requests"], item["error_ratio"], item["latency_ns"]["p95"], item["first_seen"])
        for item in answer["versions"]
    ] == [
        ("1.1", 1, 1, 30 * MILLISECOND, str(at(4))),
        ("1.0", 3, 0, 10 * MILLISECOND, str(at(1))),
        ("", 1, 0, MILLISECOND, str(at(0))),
    ]
    assert (newest["versions"], newest["meta"]["truncated"]) == (answer["versions"][:1], True)
