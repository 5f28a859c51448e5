"""Guides that begin with a query. Their server has a disk that fills up, and a shop whose payments began to fail."""

import time

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import HistogramDataPoint
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from tests.manual.reader import SERVER_OPTIONS, Guide
from tests.support.command import running_server
from tests.support.history import DAYS, GeneratedHistory
from tests.support.metrics import histogram, metrics_request
from tests.support.polling import eventually
from tests.support.spans import CLIENT, MILLISECOND, PRODUCER, SERVER, group_by_service, key_values, request, span

pytestmark = pytest.mark.slow

DATABASE = {"db.system.name": "postgresql", "db.namespace": "shop"}
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


def orders(now):
    """Yield the services and spans of 20 minutes. Payments fail in the last two."""
    for start in range(now - 20 * MINUTE_NS, now - 20 * SECOND_NS, 2 * SECOND_NS):
        fails = start > now - 2 * MINUTE_NS
        root = span("POST /order", kind=SERVER, start=start, duration=9 * MILLISECOND, error=fails)
        call = span("POST", kind=CLIENT, parent=root, start=start, error=fails)
        yield "checkout", root
        yield "checkout", call
        yield "checkout", span("INSERT", kind=CLIENT, parent=root, start=start, attributes=DATABASE)
        yield "checkout", span("send", kind=PRODUCER, parent=root, start=start, attributes=QUEUE)
        yield "payment", span("POST /pay", kind=SERVER, parent=call, start=start, error=fails)


@pytest.fixture(scope="module")
def server(tmp_path_factory, embedded_stores):
    data_dir = tmp_path_factory.mktemp("queries") / "data"
    history = GeneratedHistory(time.time_ns() // MILLISECOND)
    history.add_disk("db", 0.8 + 0.01 * DAYS)
    with embedded_stores.open(data_dir / "engine") as store:
        history.store(store, "default")
    with running_server("up", data_dir, *SERVER_OPTIONS) as server:
        server.export(request(group_by_service(orders(time.time_ns()))))
        eventually(lambda: b'"postgresql:shop"' in server.get("/api/v1/service-map")[1])
        yield server


def test_explain_names_the_failing_service(reader):
    latest_change, one_service, query = Guide("docs/guides/explain.md").commands()

    assert reader.run_json(query)["causes"][0]["service"] == "payment"
    assert "payment fails" in reader.run(one_service)
    assert "payment fails" in reader.run(latest_change)


def test_commands_lead_to_a_failed_trace(reader):
    services, traces, trace = Guide("docs/guides/terminal.md").commands()

    assert "payment" in reader.run(services)
    trace_id = reader.run(traces).splitlines()[-1].split()[1]
    assert "FAILED POST /pay" in reader.run(trace.replace("4bf92f35", trace_id[:8]))


def test_map_has_the_calls(reader):
    edges = reader.run_json(Guide("docs/guides/service-map.md").blocks[0])["edges"]

    assert {edge["server"] for edge in edges if edge["client"] == "checkout"} == {
        "payment",
        "postgresql:shop",
        "orders",
    }


def test_databases_and_queues_are_listed(reader):
    databases, queues = map(reader.run_json, Guide("docs/guides/databases-and-queues.md").commands())

    assert [database["name"] for database in databases["databases"]] == ["postgresql:shop"]
    assert [queue["name"] for queue in queues["queues"]] == ["orders"]


def test_findings_name_a_service_without_a_version(reader):
    findings = reader.run_json(Guide("docs/guides/instrumentation-findings.md").blocks[0])["findings"]

    (finding,) = (finding for finding in findings if finding["type"] == "missing_version")
    assert "payment" in finding["services"]


def test_overview_for_coding_agents_names_the_services(reader):
    result = reader.run_json(Guide("docs/guides/coding-agents.md").blocks[0])["result"]

    assert '"payment"' in result["content"][0]["text"]


def test_data_sources_of_grafana_answer(reader):
    guide = Guide("docs/guides/grafana.md")
    result = reader.wait_for(lambda: reader.run_json(guide.blocks[0])["data"]["result"])
    assert "payment" in {series["metric"]["service"] for series in result}

    for source, path, expected in (
        ("Prometheus", "/api/v1/label/service/values", "payment"),
        ("Tempo", "/api/search", "checkout"),
        ("Loki", "/loki/api/v1/labels", "success"),
        ("Jaeger", "/api/services", "payment"),
        ("Alertmanager", "/api/v2/status", "versionInfo"),
    ):
        *_, url = guide.terms(f"| {source}")
        assert expected in reader.run(f"curl --fail {url}{path}")


def test_metric_is_listed_and_has_a_percentile_by_route(reader, server):
    list_metrics, query = Guide("docs/guides/metrics.md").commands()
    point = HistogramDataPoint(
        attributes=key_values({"http.route": "/products"}),
        start_time_unix_nano=time.time_ns() - 2 * MINUTE_NS,
        time_unix_nano=time.time_ns() - MINUTE_NS,
        count=100,
        explicit_bounds=[1, 2],
        bucket_counts=[0, 100, 0],
    )
    server.export(metrics_request({"catalog": [histogram("http.server.request.duration", point)]}))

    reader.wait_for(lambda: "http.server.request.duration" in reader.run(list_metrics))
    (group,) = reader.wait_for(lambda: reader.run_json(query)["groups"])
    assert group["group"] == {"http.route": "/products"}
    assert group["value"] == pytest.approx(1.95)


def test_insights_have_the_growing_disk(reader):
    query = Guide("docs/guides/insights.md").blocks[0]
    reader.wait_for(lambda: reader.run_json(query)["progress"] == 1)

    assert "/data on db runs out of disk space" in reader.run(query)


def test_weekly_report_has_the_growing_disk(reader):
    report = reader.run_json(Guide("docs/guides/weekly-report.md").blocks[0])

    (insights,) = [section for section in report["sections"] if section["title"] == "Insights"]
    assert "/data on db runs out of disk space" in insights["entries"][0]["title"]


def test_statements_and_exports_of_the_guide_work(reader):
    first, _, by_request, by_version, parquet, otlp, send = Guide("docs/guides/sql.md").blocks

    assert reader.run(first).splitlines()[1].split() == ["POST", "/order", "9"]
    assert reader.run(by_request).split() == ["service", "name", "warnings"]
    assert reader.run(by_version).split() == ["version", "type", "count()"]
    reader.run(f"{parquet}{otlp}{send}")
    assert {"spans.parquet", "logs.parquet", "spans.jsonl"} <= {file.name for file in reader.directory.iterdir()}
