"""The whole product on each engine, with and without the native module."""

import time
from dataclasses import dataclass
from importlib.resources import files

import anyio
import pytest
import yaml
from prometheus_client import CollectorRegistry
from spanhouse_alerting.commits.quotes import read_incident_examples
from spanhouse_alerting.rules.floods import FloodCounter
from spanhouse_alerting.rules.host_expressions import expand_placeholders
from spanhouse_query import QueryConfig, create_app
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.important_traces.archiver import Archiver
from spanhouse_query.metrics.clickhouse.minutes import evaluation
from spanhouse_storage import Retention, Store, StoreError
from starlette.testclient import TestClient

from tests.engines.answers import (
    QUIET,
    calls_by_edge,
    count_rolled_up,
    red_totals,
    request_as_owner,
    roll_up_metrics,
    send,
)
from tests.engines.engine_server import OLD_RELEASES, RELEASES, EngineServer
from tests.engines.routes import find_failing_routes
from tests.engines.traffic import (
    EDGES,
    HOUR,
    MINUTE,
    SPANS_PER_ORDER,
    order_logs,
    orders,
    overloaded_host,
    shop_metrics,
)
from tests.query.metrics.rollup import age_arrivals
from tests.support.command import RunningServer, running_server
from tests.support.engine_settings import SERVER_ZONE
from tests.support.polling import eventually
from tests.support.spans import SERVER, request, segment, span
from tests.system.api import query_promql

pytestmark = pytest.mark.timeout(600)

ORDERS = 4
HOST_RULES = {"HostCpuHigh", "HostCpuExhausted", "HostMemoryHigh", "HostDiskSpaceLow"}
# The newest engine has optional functions, which an operator can forbid.
CASES = [pytest.param((release, False), id=release) for release in RELEASES]
CASES.append(pytest.param(("newest", True), id="newest-without-previews"))


@dataclass
class Installation:
    release: str
    server: RunningServer
    store: Store
    trace_id: str
    forbids_previews: bool


@pytest.fixture(scope="module", params=CASES)
def shop(request, tmp_path_factory):
    release, forbids_previews = request.param
    directory = tmp_path_factory.mktemp("shop")
    now = time.time_ns()
    spans = orders(now - 3 * MINUTE, now - 4 * MINUTE, now - 5 * MINUTE, now - 2 * HOUR)
    metrics = shop_metrics(now - 150 * MINUTE, now + 10 * MINUTE, now - 3 * HOUR)
    with EngineServer(directory / "engine", release, feature_tier=2 if forbids_previews else 0) as engine:
        options = [*engine.flags, *QUIET, "--query-timeout=2m", f"--alerting-file={_write_host_rules(directory)}"]
        with running_server("up", directory / "data", *options, cold=True) as server:
            send(server, spans, order_logs(spans), metrics, overloaded_host())
            with engine.open() as store:
                trace_id = spans.resource_spans[0].scope_spans[0].spans[0].trace_id.hex()
                yield Installation(release, server, store, trace_id, forbids_previews)


def _write_host_rules(directory):
    """Configure the built-in rules for hosts, without their delays."""
    rules = yaml.safe_load(expand_placeholders((files("spanhouse_alerting") / "rules/hosts.yaml").read_text()))
    for group in rules["groups"]:
        group["interval"] = "5s"
        for rule in group["rules"]:
            rule.pop("for", None)
    (directory / "hosts.yaml").write_text(yaml.safe_dump(rules))
    (directory / "alerting.yaml").write_text("builtin_rules: false\nrule_files: [hosts.yaml]\n")
    return directory / "alerting.yaml"


def test_engine_is_the_selected_release_and_restricts_the_user(shop):
    version = shop.store.rows("SELECT version() AS version")[0]["version"]
    forbidden = "SELECT * FROM system.clusters" if shop.release not in OLD_RELEASES else "CREATE DATABASE other"

    assert version.startswith(f"{shop.release}.") or shop.release == "newest"
    with pytest.raises(StoreError, match="lacks a privilege"):
        shop.store.command(forbidden)


def test_engine_is_in_another_time_zone(shop):
    assert shop.store.rows("SELECT serverTimezone() AS zone") == [{"zone": SERVER_ZONE}]


def test_requests_are_rolled_up_by_hour_and_day(shop):
    minutes = red_totals(shop.store, "red_1m")

    assert sum(row["sum(spans)"] for row in minutes) == ORDERS * SPANS_PER_ORDER
    assert red_totals(shop.store, "red_1h") == red_totals(shop.store, "red_1d") == minutes


def test_flooding_network_is_found(shop, tmp_path):
    minute = time.time_ns() // MINUTE * MINUTE - 2 * MINUTE
    clients = [(minute - ago * MINUTE, "10.0.0.1") for ago in (3, 4, 5)]
    clients += [(minute, f"2001:db8::{number}") for number in range(600)]
    spans = [span(kind=SERVER, start=start, attributes={"client.address": address}) for start, address in clients]
    (tmp_path / "segment").write_bytes(segment([request({"web": spans}).SerializeToString()], tenant="flooded"))
    shop.store.insert_segment(tmp_path / "segment", "flooded")

    anyio.run(FloodCounter(TenantQueries(shop.store, "flooded")).update, (minute + MINUTE) // 10**6, 0)

    sql = "SELECT DISTINCT attributes['address'] AS client FROM metric_series WHERE metric = 'traces_flood_share'"
    assert shop.store.rows(sql) == [{"client": "2001:db8::/64"}]


def test_repeated_inserts_are_stored_once(shop, tmp_path):
    (tmp_path / "segment").write_bytes(segment([orders(time.time_ns()).SerializeToString()], tenant="repeated"))
    for holder in ("first", "second"):
        shop.store.insert_segment(tmp_path / "segment", "repeated")
        shop.store.command(
            f"INSERT INTO leases (name, epoch, holder) SELECT 'repeated', 1, '{holder}' "
            "SETTINGS insert_deduplicate = 1, insert_deduplication_token = 'repeated-1'"
        )

    for table in ("trace_index", "red_1m", "red_1h", "red_1d"):
        spans = shop.store.rows(f"SELECT sum(spans) AS spans FROM {table} WHERE tenant = 'repeated'")
        assert spans == [{"spans": SPANS_PER_ORDER}], table
    assert shop.store.rows("SELECT holder FROM leases WHERE name = 'repeated'") == [{"holder": "first"}]


def test_map_has_all_calls(shop):
    eventually(lambda: calls_by_edge(shop.server) == dict.fromkeys(EDGES, ORDERS))
    eventually(lambda: count_rolled_up(shop.store, "service_edges_1m"))


@pytest.mark.parametrize(
    ("query", "value"),
    [
        ("stock", 40),
        ("max_over_time(stock[5m])", 40),
        ("count_over_time(stock[5m])", 5),
        ("changes(stock[5m])", 0),
        ("rate(sales_total[5m])", 2),
        ("irate(sales_total[5m])", 2),
        ("increase(sales_total[5m])", 600),
        ("increase(visits_total[5m])", 600),
        ("histogram_quantile(0.5, rate(checkout_seconds_bucket[5m]))", 1),
        ("histogram_count(rate(wait_seconds[5m]))", 2),
    ],
)
def test_promql_reads_stored_metrics(shop, query, value):
    assert [result for _, result in query_promql(shop.server, query)] == pytest.approx([value])


def test_time_series_functions_are_probed_once_and_used_where_allowed(shop):
    query_promql(shop.server, "min_over_time(stock[7m])")
    is_available = shop.release not in OLD_RELEASES and not shop.forbids_previews

    assert shop.server.log.count("forbids its time series functions") == (0 if is_available else 1)


def test_host_alerts_fire(shop):
    def read_rules():
        groups = shop.server.get_json("/prometheus/api/v1/rules")["data"]["groups"]
        rules = [rule for group in groups for rule in group["rules"] if rule["name"] in HOST_RULES]
        assert [rule["lastError"] for rule in rules if rule["health"] == "err"] == []
        return {rule["name"] for rule in rules if rule["state"] == "firing"}

    eventually(lambda: read_rules() == HOST_RULES)


def test_dashboards_users_and_tokens_are_stored(shop):
    documents = {
        "dashboards": {"name": "Orders", "panels": []},
        "views": {"name": "Slow orders", "url": "/traces?range=6h"},
        "users": {"name": "dana", "roles": ["viewer@default"]},
        "tokens": {"name": "reports", "roles": ["viewer@default"]},
    }
    for topic, document in documents.items():
        request_as_owner(shop.server, "POST", f"/api/v1/{topic}", document)
        assert document["name"] in request_as_owner(shop.server, "GET", f"/api/v1/{topic}")

    eventually(lambda: "reports" in request_as_owner(shop.server, "GET", "/api/v1/audit"))
    assert '"faults":[]' in request_as_owner(shop.server, "GET", "/api/v1/audit/verify")


def test_routes_find_the_data(shop):
    eventually(lambda: calls_by_edge(shop.server) == dict.fromkeys(EDGES, ORDERS))

    assert find_failing_routes(shop.server, shop.trace_id, time.time_ns()) == []


def test_important_traces_are_copied_and_read(shop):
    path = f"/api/v1/traces/{shop.trace_id}"
    request_as_owner(shop.server, "PUT", f"{path}/pin", {})
    anyio.run(Archiver(shop.store, QueryConfig(), read_incident_examples).step)
    assert shop.server.get_json("/api/v1/important-traces", reason="error", service="shop")["traces"]

    about_to_expire = QueryConfig(retention=Retention(spans=60))
    with TestClient(create_app(shop.store, settings=about_to_expire, registry=CollectorRegistry())) as client:
        assert client.get(path[:-4]).json() == shop.server.get_json(path)
        assert client.get(f"{path}/analysis").json()["spans"] == shop.server.get_json(f"{path}/analysis")["spans"]
        assert client.get(f"{path}/logs").json()["logs"] == shop.server.get_json(f"{path}/logs")["logs"]


def test_metrics_are_rolled_up(shop):
    """The rollup of metrics runs once a minute, so another instance of it does the work at once."""
    roll_up_metrics(shop.store)

    for table in ("numbers_1m", "numbers_5m", "numbers_1h", "histograms_1h", "exponential_histograms_1h"):
        assert count_rolled_up(shop.store, f"metric_{table}") > 0, table
    start = time.time_ns() // HOUR * 3600
    for query, value in (("rate(sales_total[30m])", 2), ("max_over_time(stock[1h])", 40)):
        steps = {"start": start - 3600, "end": start, "step": 3600}
        (series,) = shop.server.get_json("/prometheus/api/v1/query_range", query=query, **steps)["data"]["result"]
        assert [float(result) for _, result in series["values"]] == pytest.approx([value] * 2)


def test_rates_of_many_counters_come_from_rollups_by_minute(shop, monkeypatch):
    age_arrivals(shop, "default")
    roll_up_metrics(shop.store)
    monkeypatch.setattr(evaluation, "_MANY_SERIES", 1)
    end = (time.time_ns() - 10 * MINUTE) // HOUR * 3600  # the rollup waits for late points
    parameters = {"query": "sum(rate(sales_total[5m]))", "start": end - 3600, "end": end, "step": 60}

    with TestClient(create_app(shop.store, registry=CollectorRegistry())) as client:
        answer = client.get("/prometheus/api/v1/query_range", params=parameters).json()

    (series,) = answer["data"]["result"]
    assert [float(result) for _, result in series["values"]] == pytest.approx([2] * 61)
    assert any("minute" in info for info in answer["infos"])


def test_nothing_has_failed_in_the_background(shop):
    assert [line for line in shop.server.log.splitlines() if " ERROR " in line] == []
    assert [message for message in shop.server.warnings if "Code: " in message and "TIMEOUT" not in message] == []
