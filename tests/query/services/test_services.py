from __future__ import annotations

from urllib.parse import quote

import pytest

from tests.support.clock import NOW, current_time
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, MILLISECOND, SECOND, SERVER, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 20) * MINUTE
RANGE = {"from": START, "to": START + 10 * MINUTE}


@pytest.mark.slow
def test_services_are_sorted_by_total_duration(service, tenant):
    fast = [span(kind=SERVER, start=START, duration=MILLISECOND) for _ in range(10)]
    slow = [span(kind=CONSUMER, start=START, parent=b"12345678", duration=SECOND)]
    inner = [span(kind=INTERNAL, start=START, parent=b"12345678", duration=9 * SECOND)]
    service.feed([request({"fast": fast, "slow": slow, "inner": inner})], tenant=tenant)

    rows = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]

    assert [(row["service"], row["requests"]) for row in rows] == [("slow", 1), ("fast", 10), ("inner", 0)]
    assert rows[2]["latency_ns"] == {
        "p50": None, "p90": None, "p95": None, "p99": None, "max": None, "n": 0, "error": 0.011
    }  # fmt: skip
    assert rows[2]["apdex"] is None


@pytest.mark.slow
def test_service_has_requests_errors_rate_and_apdex(service, tenant):
    spans = [
        span(kind=SERVER, start=START, duration=100 * MILLISECOND),
        span(kind=SERVER, start=START + MINUTE, duration=900 * MILLISECOND, error=True),
        span(kind=SERVER, start=START + 9 * MINUTE, duration=5 * SECOND),
        span(kind=CLIENT, start=START + 9 * MINUTE, parent=b"12345678", error=True),
    ]
    service.feed([request({"web": spans})], tenant=tenant)

    (web,) = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]
    (strict,) = service.get("/api/v1/services", {**RANGE, "apdex_t": "50ms"}, tenant=tenant)["services"]

    assert (web["requests"], web["errors"], web["error_ratio"]) == (3, 1, pytest.approx(1 / 3))
    assert web["rate"] == pytest.approx(3 / 600)
    assert (web["apdex"], strict["apdex"]) == (pytest.approx(1.5 / 3), pytest.approx(0.5 / 3))
    assert (web["first_seen"], web["last_seen"]) == (str(START), str(START + 9 * MINUTE))
    assert web["sparkline"] == {
        "start": str(START), "step_ns": MINUTE, "requests": [1, 1, 0, 0, 0, 0, 0, 0, 0, 1]
    }  # fmt: skip


@pytest.mark.slow
def test_range_is_widened_to_whole_minutes(service, tenant):
    service.feed([request({"web": [span(kind=SERVER, start=START)]})], tenant=tenant)

    response = service.get("/api/v1/services", {"from": START + 1, "to": START + MINUTE + 1}, tenant=tenant)

    assert response["meta"]["effective"] == {"from": str(START), "to": str(START + 2 * MINUTE)}
    assert [row["requests"] for row in response["services"]] == [1]


@pytest.mark.slow
def test_rate_ignores_future_part_of_range(service, tenant):
    beginning = current_time() // MINUTE * MINUTE
    service.feed([request({"web": [span(kind=SERVER, start=beginning) for _ in range(10)]})], tenant=tenant)
    parameters = {"from": beginning, "to": beginning + 60 * MINUTE}

    (service_row,) = service.get("/api/v1/services", parameters, tenant=tenant)["services"]
    (operation,) = service.get("/api/v1/services/web/operations", parameters, tenant=tenant)["operations"]

    elapsed = (current_time() - beginning) / SECOND
    for row in (service_row, operation):
        assert 10 / elapsed <= row["rate"] <= 10 / max(elapsed - 30, 1e-9)


@pytest.mark.slow
@pytest.mark.parametrize("end", ["2262-01-01T00:00:00Z", "9223372036", "2106-02-07T07:00:00Z", "now"])
def test_range_may_end_in_the_far_future(service, tenant, end):
    service.feed([request({"web": [span("GET", kind=SERVER, start=START)]})], tenant=tenant)

    def count(path, name, **more):
        return len(service.get(path, {"from": "0", "to": end, **more}, tenant=tenant)[name])

    assert count("/api/v1/services", "services") == 1
    assert count("/api/v1/services/web/operations", "operations") == 1
    assert count("/api/v1/latency", "series") == count("/api/v1/latency", "series", exact="true") == 1
    assert count("/api/v1/traces", "traces") == 1


def test_range_after_2106_is_rejected(service):
    response = service.response("/api/v1/services", {"from": "2200-01-01T00:00:00Z", "to": "2201-01-01T00:00:00Z"})

    assert (response.status_code, response.json()["parameter"]) == (400, "from")
    assert "before 2106" in response.json()["detail"]


def test_duration_is_limited_to_30_days(service, tenant):
    longest = 30 * 86400 * SECOND
    endless = span("GET", kind=SERVER, start=START)
    endless.end_time_unix_nano = 2**64 - 1
    service.feed([request({"web": [endless]})], tenant=tenant)

    (service_row,) = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]
    (operation,) = service.get("/api/v1/services/web/operations", RANGE, tenant=tenant)["operations"]
    for exact in ("true", "false"):
        parameters = {**RANGE, "step": "10m", "exact": exact}
        (series,) = service.get("/api/v1/latency", parameters, tenant=tenant)["series"]
        assert (series["points"][0]["p50"], series["points"][0]["max"]) == (longest, longest)
    for latency in (service_row["latency_ns"], operation["latency_ns"]):
        assert (latency["p50"], latency["max"]) == (longest, longest)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["web", "a/b", "with space?&#", "operations", 'é"\\', "new\nline"])
def test_service_name_may_have_any_characters(service, tenant, name):
    spans = [
        span("GET /items/{id}", kind=SERVER, start=START, duration=2 * SECOND, error=True),
        span("GET /items/{id}", kind=CLIENT, start=START, parent=b"12345678", duration=SECOND),
    ]
    service.feed([request({name: spans, "other": [span(start=START)]})], tenant=tenant)
    (service_row,) = [row for row in service.get("/api/v1/services", RANGE, tenant=tenant)["services"] if row["errors"]]
    assert service_row["service"] == name

    rows = service.get(f"/api/v1/services/{quote(name, safe='')}/operations", RANGE, tenant=tenant)["operations"]

    assert [(row["operation"], row["kind"], row["requests"], row["errors"]) for row in rows] == [
        ("GET /items/{id}", "server", 1, 1),
        ("GET /items/{id}", "client", 1, 0),
    ]


@pytest.mark.slow
def test_meta_has_arrival_of_newest_data(service, tenant):
    arrival = START // MILLISECOND * MILLISECOND
    service.feed([request({"web": [span(start=START)]})], tenant=tenant, received_at=arrival)

    assert service.get("/api/v1/services", RANGE, tenant=tenant)["meta"]["freshness"] == str(arrival)
