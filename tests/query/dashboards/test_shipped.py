"""Every query of the shipped dashboards finds data, most of it from a real server and a real agent."""

import json
import math
import re
import time

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_query.dashboards.shipped.catalogue import shipped_dashboards

from tests.alerting.delivery.recipients import http_recipient
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.command import running_command, running_server
from tests.support.kubernetes import MINUTE, Cluster, pod
from tests.support.logs import logs_request, record
from tests.support.metrics import DELTA, counter, gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.timeout(600)

SECOND = 10**9
HOUR = 3600 * SECOND
SELECTED = {"service": "shop", "host": "web-1", "check": "home", "queue": "orders", "database": "postgresql"}
SELECTED |= {"cluster": "east", "namespace": "shop"}
# The path and the field with the data, for panels without PromQL.
SOURCES = {
    "latency": ("/api/v1/latency", "series"),
    "heatmap": ("/api/v1/latency/heatmap", "rows"),
    "service_map": ("/api/v1/service-map", "edges"),
    "topology": ("/api/v1/topology", "edges"),
}


def shop_spans(start):
    message = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
    order = span("POST /orders", kind=Span.SPAN_KIND_SERVER, start=start)
    insert = span(parent=order, kind=Span.SPAN_KIND_CLIENT, start=start, attributes={"db.system.name": "postgresql"})
    insert.status.code = insert.status.STATUS_CODE_ERROR
    send = span(parent=order, kind=Span.SPAN_KIND_PRODUCER, start=start, attributes=message)
    process = span(parent=send, kind=Span.SPAN_KIND_CONSUMER, start=start + 2 * SECOND, attributes=message)
    usage = {"gen_ai.request.model": "small", "gen_ai.usage.input_tokens": 7, "gen_ai.usage.output_tokens": 2}
    chat = span(parent=order, kind=Span.SPAN_KIND_CLIENT, start=start, attributes=usage)
    return request({"shop": [order, insert, send, chat], "billing": [process]})


def other_metrics(at):
    """Return the metrics that depend on the machine, take minutes, or need a second agent, TLS or Kafka."""

    def delta(name, unit, **attributes):
        return counter(name, number(5, attributes, at=at, started=at - SECOND), unit=unit, temporality=DELTA)

    def level(name, unit, value, attributes):
        return gauge(name, number(value, attributes, at=at), unit=unit)

    metrics = [
        delta("system.disk.io", "By", direction="read"),
        delta("system.disk.io_time", "s", device="sda"),
        delta("system.network.io", "By", direction="receive"),
        delta("system.network.io", "By", direction="transmit"),
        delta("system.network.errors", "{error}"),
        delta("system.network.dropped", "{packet}"),
        level("system.filesystem.utilization", "1", 0.5, {"mountpoint": "/"}),
        level("spanhouse.agent.uptime", "s", 1, {}),
        level("probe.peer.success", "", 1, {}),
        level("probe.peer.duration", "s", 0.01, {}),
        level("probe.kafka.lag", "{message}", 7, {"topic": "orders", "group": "billing"}),
        level("probe.ssl.earliest_cert_expiry", "", at / SECOND + 86_400, {"check.name": "home"}),
        level("check.since", "s", at / SECOND, {"check.name": "home", "state": "up"}),
        level("check.state", "", 1, {"check.name": "home", "state": "up"}),
    ]
    return metrics_request({"spanhouse-agent": metrics}, resource={"host.name": "web-1", "service.instance.id": "a"})


def cluster_metrics(at):
    cluster, minutes = Cluster(at, **{"k8s.cluster.name": "east"}), range(1, 15)
    cluster.node("node-1", minutes)
    cluster.scale("cart", minutes, 1, 2)
    cluster.run(pod("cart-1"), [0])
    cluster.run(pod("cart-1"), minutes, restarts=1, last="Error")
    cluster.volume(pod("cart-1"), minutes, 0.5, claim="data")
    return cluster.request()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("shipped")
    checks = directory / "checks.yaml"
    with http_recipient() as target:
        checks.write_text(json.dumps({"checks": {"home": {"http": target.url, "interval": "2s"}}}))
        flags = [f"--checks-file={checks}", "--no-local-agent", "--self-metrics-interval=2s", "--segment-age=1s"]
        with running_server("up", directory / "data", *flags, "--query-timeout=4m") as server:
            earlier = time.time_ns() - 120 * SECOND
            for at in (earlier - 3 * HOUR, earlier):
                server.export(shop_spans(at))
                server.export(other_metrics(at))
            server.export(cluster_metrics(earlier))
            server.export(logs_request({"shop": [record(at=time.time_ns())]}))
            flags = [f"--collector={server.http_url}", f"--data-dir={directory}/agent", "--host-name=web-1"]
            with running_command(directory / "agent.log", *flags, "--interval=2s", module="spanhouse_agent", cold=True):
                yield server


def expand(text):
    text = re.sub(r"\$__(range|rate_interval)", "5m", text)
    return re.sub(r"\$([a-z]+)", lambda match: SELECTED[match[1]], text)


def values(server, panel, query):
    tenant = "_spanhouse" if panel.own_metrics else "default"
    series = server.get_json("/prometheus/api/v1/query", tenant, query=expand(query.expr))["data"]["result"]
    return [value for each in series if math.isfinite(value := float(each["value"][1]))]


@pytest.mark.slow
@pytest.mark.parametrize("dashboard_id", shipped_dashboards())
def test_every_panel_has_data(server, dashboard_id):
    dashboard = shipped_dashboards()[dashboard_id]
    for panel in dashboard.panels:
        for query in getattr(panel, "queries", []):
            print(panel.title, query.expr)  # names the query if the test fails
            eventually(lambda panel=panel, query=query: values(server, panel, query))
        if panel.type in SOURCES:
            path, field = SOURCES[panel.type]
            keys = ("service", "group_by", "q", "spans", "sum")
            selection = {key: expand(text) for key in keys if (text := getattr(panel, key, ""))}
            eventually(lambda path=path, field=field, selection=selection: server.get_json(path, **selection)[field])
    for variable in dashboard.variables:
        path = f"/prometheus/api/v1/label/{variable.label}/values"
        assert SELECTED[variable.name] in server.get_json(path, **{"match[]": variable.selector})["data"]


@pytest.mark.slow
def test_queue_counts_each_message_once_on_each_side(server):
    panels = {panel.title: panel for panel in shipped_dashboards()["queues"].panels if panel.type == "gauge"}
    for title, expected in {"Sent": 1 / 300, "Received": 1 / 300, "Wait time (p95)": 2}.items():
        panel = panels[title]
        result = eventually(lambda panel=panel: values(server, panel, panel.queries[0]))
        assert result == [pytest.approx(expected, rel=0.3)]


@pytest.mark.slow
def test_restarts_of_a_replaced_pod_still_count(service):
    tenant, cluster = fresh_tenant(), Cluster(NOW - 4 * MINUTE, **{"k8s.cluster.name": "east"})
    replaced = pod("db-0", "statefulset")
    cluster.run(replaced, [0])
    cluster.run(replaced, [1], restarts=5, last="Error")
    cluster.run({**replaced, "k8s.pod.uid": "new"}, [2, 3])
    service.store.insert_metrics(tenant, cluster.request().SerializeToString())

    panels = {panel.title: panel for panel in shipped_dashboards()["kubernetes"].panels}
    for title in ("Restarts", "Restarts in 20 minutes"):
        parameters = {"query": expand(panels[title].queries[0].expr), "time": NOW // SECOND}
        series = service.get("/prometheus/api/v1/query", parameters, tenant=tenant)["data"]["result"]
        assert [each["value"][1] for each in series] == ["5"]


def host_report(host, at, cpu=0.0, memory=0.0, received=0, sent=0):
    traffic = {"receive": received, "transmit": sent}
    points = [number(size, {"direction": name}, at=at, started=at - 30 * SECOND) for name, size in traffic.items()]
    metrics = [
        gauge("spanhouse.agent.uptime", number(1, at=at), unit="s"),
        gauge("system.cpu.utilization", number(cpu, at=at)),
        gauge("system.memory.utilization", number(memory, at=at)),
        counter("system.network.io", *points, unit="By", temporality=DELTA),
    ]
    return metrics_request({"spanhouse-agent": metrics}, resource={"host.name": host, "service.instance.id": host})


def requests_at(start, milliseconds, errors):
    """Return ten requests."""
    options = {"kind": Span.SPAN_KIND_SERVER, "start": start, "duration": milliseconds * 10**6}
    return request({"shop": [span("GET /", error=index < errors, **options) for index in range(10)]})


@pytest.mark.slow
def test_whole_network_has_five_minutes_and_compares_the_last_hour_with_the_day_before(service):
    tenant = fresh_tenant()
    reports = [
        host_report("a", NOW - 2 * MINUTE, cpu=0.2, memory=0.1, received=100, sent=1),
        host_report("a", NOW - MINUTE, cpu=0.8, memory=0.3, received=200, sent=2),
        host_report("b", NOW - MINUTE, cpu=0.1, memory=0.6, received=400, sent=4),
        host_report("a", NOW - 10 * MINUTE, cpu=1.0, memory=1.0, received=800, sent=8),
        *(host_report(host, NOW - 3 * HOUR) for host in "abc"),
        *(host_report(host, NOW - 20 * HOUR) for host in "abcde"),
        host_report("a", NOW - 30 * HOUR),
    ]
    for report in reports:
        service.store.insert_metrics(tenant, report.SerializeToString())
    periods = [(NOW - 30 * MINUTE, 400, 5), (NOW - 20 * HOUR, 100, 0), (NOW - 30 * HOUR, 900, 10)]
    service.feed([requests_at(*period) for period in periods], tenant=tenant)

    def read(title):
        (panel,) = (panel for panel in shipped_dashboards()["hosts"].panels if panel.title == title)
        results = {}
        for query in panel.queries:
            parameters = {"query": query.expr.replace("$host", "a"), "time": NOW // SECOND}  # whichever is selected
            (series,) = service.get("/prometheus/api/v1/query", parameters, tenant=tenant)["data"]["result"]
            results[query.legend] = pytest.approx(float(series["value"][1]), rel=0.02)
        return results

    assert read("CPU usage in five minutes") == {"Mean": 0.3, "Peak": 0.8}
    assert read("Memory usage in five minutes") == {"Mean": 0.4, "Peak": 0.6}
    assert read("Traffic in five minutes") == {"Received": 700, "Sent": 7}
    assert read("Number of hosts") == {"Last hour": 2, "Day before": 4}
    assert read("Mean latency") == {"Last hour": 0.4, "Day before": 0.1}
    assert read("Error rate") == {"Last hour": 0.5, "Day before": 0}


def test_shipped_dashboards_are_listed(service):
    entries = service.get("/api/v1/dashboards")["dashboards"]
    ids = [entry["id"] for entry in entries]
    assert ids == ["services", "hosts", "kubernetes", "checks", "queues", "databases", "language-models", "spanhouse"]
    assert service.get("/api/v1/dashboards/hosts")["shipped"]
