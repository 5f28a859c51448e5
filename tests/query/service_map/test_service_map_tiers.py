import random
import time

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.store_access.tiers import MINUTE_TIER, retention_start
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage import Retention
from starlette.testclient import TestClient

from tests.query.edge_rollup import create_rollup, roll_up, run_step
from tests.query.service import Service, fresh_tenant
from tests.query.service_map.reference_map import HOUR, check_map, check_percentiles, took
from tests.query.service_map.rollup_inputs import choose_late_spans, feed, spans_of_days
from tests.support.reference_requests import find_requests
from tests.support.spans import CLIENT, SERVER, request, span

DAY = 24 * HOUR
pytestmark = pytest.mark.usefixtures("empty_tables")

MAP = "/api/v1/service-map"
RETENTION = Retention(spans=6 * 86_400, minutes=6 * 86_400)


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    folder = tmp_path_factory.mktemp("tiers")
    with open_shared_store() as store:
        app = create_app(store, registry=CollectorRegistry(), settings=QueryConfig(retention=RETENTION))
        with TestClient(app) as client:
            yield Service(store, client, folder)


def last_days():
    """All of them, from within an hour on."""
    return {"from": time.time_ns() // HOUR * HOUR - 5 * DAY + 17 * 60 * 10**9, "to": time.time_ns() + HOUR}


@pytest.mark.slow
def test_map_of_several_tiers_equals_the_reference(service):
    tenant = fresh_tenant()
    rnd = random.Random(11)
    spans = spans_of_days(rnd)
    late = choose_late_spans(rnd, spans)
    early = [span for span in spans if not any(span is other for other in late)]
    steps = create_rollup(service)

    feed(service, tenant, rnd, early)
    run_step(service, steps)
    check_map(early, (before := service.get(MAP, last_days(), tenant=tenant)))
    feed(service, tenant, rnd, late)
    run_step(service, steps)
    # The hours that got late spans wait for a minute before they are made anew: their minutes are read.
    check_map(spans, service.get(MAP, last_days(), tenant=tenant))
    roll_up(service)
    check_map(spans, (after := service.get(MAP, last_days(), tenant=tenant)))

    for answer in (before, after):
        assert answer["meta"]["tier"] == "minute"
        assert answer["meta"]["tiers"] == ["minute", "hour", "day"]


@pytest.mark.slow
def test_services_latency_and_heatmap_of_days_equal_the_reference(service, tenant):
    rnd = random.Random(5)
    spans = spans_of_days(rnd)
    feed(service, tenant, rnd, spans)
    web = [span for name, span in spans if name == "web"]
    entries = [took(item) for item in find_requests(spans, "web")]

    answer = service.get("/api/v1/services", last_days(), tenant=tenant)
    (web_row,) = [row for row in answer["services"] if row["service"] == "web"]
    assert (web_row["requests"], sum(web_row["sparkline"]["requests"])) == (len(entries), len(entries))
    check_percentiles(entries, web_row["latency_ns"])
    assert answer["meta"]["tiers"] == ["minute", "hour"]
    operations = service.get("/api/v1/services/web/operations", last_days(), tenant=tenant)
    assert sum(operation["requests"] for operation in operations["operations"]) == len(web)
    assert {"minute", "day"} <= set(operations["meta"]["tiers"])  # within an hour of midnight there may be no hours
    for step, tiers in ((None, ["hour"]), ("1d", ["day"]), ("90m", ["minute"])):
        parameters = {**last_days(), "service": "web", **({"step": step} if step else {})}
        latency = service.get("/api/v1/latency", parameters, tenant=tenant)
        (series,) = latency["series"]
        assert (series["n"], sum(point["requests"] for point in series["points"])) == (len(entries), len(entries))
        assert latency["meta"]["tiers"] == tiers
        heatmap = service.get("/api/v1/latency/heatmap", parameters, tenant=tenant)
        assert sum(row["n"] for row in heatmap["rows"]) == len(entries)
        assert heatmap["meta"]["tiers"] == tiers


@pytest.mark.slow
def test_edge_series_of_days_equals_the_map(service, tenant):
    rnd = random.Random(2)
    feed(service, tenant, rnd, spans_of_days(rnd))
    roll_up(service)
    (busiest, *_) = sorted(service.get(MAP, last_days(), tenant=tenant)["edges"], key=lambda edge: -edge["calls"])
    path = f"/api/v1/edges/{busiest['client'].replace('/', '%2F')}/{busiest['server'].replace('/', '%2F')}"

    for step, tiers in (("1h", ["minute", "hour"]), ("1d", ["minute", "hour", "day"]), ("30m", ["minute"])):
        answer = service.get(path, {**last_days(), "step": step, "connection": busiest["connection"]}, tenant=tenant)
        (series,) = answer["series"]
        assert (series["calls"], series["errors"]) == (busiest["calls"], busiest["errors"])
        assert sum(point["calls"] for point in series["points"]) == busiest["calls"]
        for percentile in ("p50", "p95"):
            assert series["server_ns"][percentile] == busiest["server_ns"][percentile]
        assert set(answer["meta"]["tiers"]) <= set(tiers)


@pytest.mark.slow
def test_map_of_one_old_hour_has_its_calls(service, tenant):
    start = (time.time_ns() - 8 * DAY) // HOUR * HOUR
    client = span(kind=CLIENT, start=start + MINUTE_NS)
    server = span(kind=SERVER, parent=client, start=start + MINUTE_NS, error=True)
    service.feed([request({"web": [client], "cart": [server]})], tenant=tenant)
    roll_up(service)

    answer = service.get(MAP, {"from": start, "to": start + HOUR}, tenant=tenant)

    (edge,) = answer["edges"]
    assert (edge["client"], edge["server"], edge["calls"], edge["errors"]) == ("web", "cart", 1, 1)
    assert answer["meta"]["tiers"] == ["hour"]


@pytest.mark.slow
def test_hours_replace_deleted_minutes(service, tenant):
    rnd = random.Random(7)
    spans = spans_of_days(rnd)
    feed(service, tenant, rnd, [(name, shift(span, 5 * DAY)) for name, span in spans])
    roll_up(service)
    deleted_before = time.time_ns() - 6 * DAY
    for table in ("service_edges_1m", "red_1m"):
        service.store.command(
            f"DELETE FROM {table} WHERE tenant = {{tenant:String}} AND minute < toDateTime({{gone:Int64}}, 'UTC')",
            {"tenant": tenant, "gone": deleted_before // 10**9},
        )

    start = time.time_ns() // DAY * DAY - 11 * DAY + 23 * HOUR + 17 * MINUTE_NS  # so that an hour precedes the days
    parameters = {"from": start, "to": time.time_ns() + HOUR}
    answer = service.get(MAP, parameters, tenant=tenant)

    check_map(spans, answer)
    assert answer["meta"]["tier"] in ("minute", "hour")
    assert int(answer["meta"]["effective"]["from"]) == int(parameters["from"]) // HOUR * HOUR
    services = service.get("/api/v1/services", parameters, tenant=tenant)["services"]
    assert {row["service"]: row["requests"] for row in services} == entries_by_service(spans)


@pytest.mark.slow
@pytest.mark.parametrize(("age", "unit"), [(20 * DAY, HOUR), (500 * DAY, DAY)])
def test_short_range_without_minutes_has_services(service, tenant, age, unit):
    start = (time.time_ns() - age) // DAY * DAY + 5 * HOUR
    service.feed([request({"web": [span(kind=SERVER, start=start)]})], tenant=tenant, received_at=start)
    service.store.command("DELETE FROM red_1m WHERE tenant = {tenant:String}", {"tenant": tenant})

    answer = service.get("/api/v1/services", {"from": start, "to": start + HOUR}, tenant=tenant)

    (web,) = answer["services"]
    assert web["sparkline"] == {"start": str(start // unit * unit), "step_ns": unit, "requests": [1]}


@pytest.mark.slow
def test_first_step_at_the_end_of_retention_is_complete(service, tenant):
    border = retention_start(MINUTE_TIER, RETENTION, time.time_ns())
    minutes = next(minutes for minutes in range(7, 60) if border % (minutes * MINUTE_NS))
    first = border - border % (minutes * MINUTE_NS)
    spans = [span(kind=SERVER, start=first + minute * MINUTE_NS) for minute in range(-60, 2 * minutes)]
    service.feed([request({"web": spans})], tenant=tenant)
    parameters = {"from": border, "to": first + 2 * minutes * MINUTE_NS, "step": f"{minutes}m"}

    (series,) = service.get("/api/v1/latency", parameters, tenant=tenant)["series"]
    heatmap = service.get("/api/v1/latency/heatmap", parameters, tenant=tenant)

    assert (series["n"], [point["n"] for point in series["points"]]) == (2 * minutes, [minutes, minutes])
    assert sum(row["n"] for row in heatmap["rows"]) == 2 * minutes
    assert [sum(column["counts"]) for column in heatmap["columns"]] == [minutes, minutes]


@pytest.mark.slow
def test_step_finer_than_the_stored_rollup_is_rejected(service, tenant):
    parameters = {"from": "now-20d", "to": "now-19d", "step": "30m"}

    for path in ("/api/v1/latency", "/api/v1/latency/heatmap", "/api/v1/edges/a/b"):
        response = service.response(path, parameters, tenant=tenant)
        assert response.status_code == 400
        assert response.json()["detail"] == "step must be a multiple of 3600 s: finer rollups of that time are deleted"


@pytest.mark.slow
def test_answers_from_spans_have_kept_from(service, tenant):
    for path, parameters in (
        ("/api/v1/latency", {"from": "now-20d", "exact": "true", "step": "1d"}),
        (MAP, {"from": "now-20d", "q": "status = error"}),
        ("/api/v1/traces", {"from": "now-20d"}),
    ):
        kept_from = int(service.get(path, parameters, tenant=tenant)["meta"]["kept_from"])
        assert abs(kept_from - (time.time_ns() - 6 * DAY)) < HOUR
    assert service.get(MAP, {"from": "now-1d", "q": "status = error"}, tenant=tenant)["meta"]["kept_from"] is None


def shift(item, by):
    item.start_time_unix_nano -= by
    item.end_time_unix_nano -= by
    return item


def entries_by_service(spans):
    services = {name for name, _ in spans}
    return {name: len(find_requests(spans, name)) for name in services}
