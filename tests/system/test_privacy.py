"""What privacy rules remove from the data of real SDKs is in no file, backup or log."""

import json
import signal
import time
from base64 import b64encode
from zipfile import ZipFile

import grpc
import httpx
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2_grpc import TraceServiceStub

from tests.collector.privacy.otlp_values import decode_attributes
from tests.demo.node_service import installed_services
from tests.support.command import FREE_PORTS, run_command, running_server
from tests.support.geo import ADDRESSES, UNKNOWN_ADDRESS, running_geo_server, write_mmdb
from tests.support.logs import logs_request, record, wait_for_records
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import request, span
from tests.support.stores import EmbeddedStores
from tests.system.api import get_spans, is_log_empty, query_promql
from tests.system.senders.java import run_java
from tests.system.senders.send_markers import send_markers

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

MARKER = "zq7personal7marker"
# Lists, maps and bytes are stored in base64, in which a text has three forms.
FORMS = [MARKER.encode(), *(b64encode(MARKER[start : start + 15].encode()) for start in range(3))]
PLACES = ["resource", "scope", "version", "name", "span", "state", "status", "event-name", "event", "link", "key"]
PLACES += ["description", "point", "body", "severity", "log-event", "record"]
MORE_PLACES = ["node-link-state", "java-link-state", "java-exemplar", "python-exemplar", "python-scope-attribute"]
COUNTRY = "geo.country.iso_code"
JSON = {"content-type": "application/json"}


def read_files(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file() and path.name != "spare"}


def read_tables(data_dir):
    with EmbeddedStores().reopen(data_dir / "engine") as store:
        tables = "SELECT name FROM system.tables WHERE database = currentDatabase() AND engine LIKE '%MergeTree'"
        rows = "SELECT hex(formatRow('RowBinary', *)) AS row FROM `{}`"
        names = [table["name"] for table in store.rows(tables)]
        return {name: bytes.fromhex("".join(row["row"] for row in store.rows(rows.format(name)))) for name in names}


def find_markers(contents):
    return [name for name, content in contents.items() if any(form in content for form in FORMS)]


def find_missing_places(contents, languages):
    """Return the places whose text has not arrived, so that a test without markers would prove nothing about them."""
    places = [f"{language}-{place}" for language in languages for place in PLACES]
    places += [place for place in MORE_PLACES if place.startswith(tuple(languages))]
    content = b"".join(contents.values())
    return [place for place in places if f"{place}:[mail]".encode() not in content]


def send_invalid_requests(server):
    """Return the responses to requests that are rejected, wholly or in part, and the status after each."""
    attributes = [{"key": "secret", "value": {"intValue": MARKER}}, {"key": "secret", "value": {"stringValue": MARKER}}]
    without_ids = {"resourceSpans": [{"scopeSpans": [{"spans": [{"attributes": attributes}]}]}]}
    without_time = {"name": f"{MARKER}@shop.example", "gauge": {"dataPoints": [{"attributes": attributes[1:]}]}}
    requests = [
        ("/v1/traces", json.dumps(without_ids)),
        ("/v1/traces", json.dumps(without_ids)[:-3]),
        ("/v1/traces", json.dumps({"resourceSpans": MARKER})),
        ("/v1/metrics", json.dumps({"resourceMetrics": [{"scopeMetrics": [{"metrics": [without_time]}]}]})),
        ("/api/v2/spans", json.dumps([{"traceId": MARKER, "id": MARKER, "tags": {"secret": MARKER}}])),
        ("/loki/api/v1/push", json.dumps({"streams": [{"stream": {"secret": MARKER}, "values": [[MARKER, "a"]]}]})),
    ]
    return {
        f"{path} {index}": server.post(path, body.encode(), JSON)[1] + server.get("/api/v1/status")[1]
        for index, (path, body) in enumerate(requests)
    }


def test_markers_are_in_no_file_backup_or_log(tmp_path, pytestconfig):
    languages = ["python", "node", "java"]
    data_dir, backups, rules = tmp_path / "data", tmp_path / "backups", tmp_path / "privacy.yaml"
    rules.write_text("- drop: '*secret'\n")
    options = ["--privacy=strict", f"--privacy-file={rules}", "--no-local-agent", "--log-level=debug"]
    long_segments = ["--segment-age=60s", "--metrics-segment-age=60s"]
    with running_server("up", data_dir, *options, *long_segments) as server:
        if "java" in languages:
            installed_services(pytestconfig).send_markers(server.http_url, MARKER)
            run_java(tmp_path, "SendMarkers.java", server.grpc_url, MARKER)
        send_markers(server.http_url, MARKER)
        responses = send_invalid_requests(server)
        assert b'spanhouse_privacy_rule_hits_total{action="drop",rule="privacy_file:1"' in server.get("/metrics")[1]
        server.stop(signal.SIGKILL)
    assert find_markers(responses | read_files(tmp_path)) == []

    with running_server("up", data_dir, *options) as server:
        eventually(lambda: is_log_empty(server))
        backups.mkdir()
        assert run_command("backup", str(backups), "--data-dir", str(data_dir)).returncode == 0
        assert server.stop() == 0
    with ZipFile(next(backups.glob("*.zip"))) as backup:
        assert find_markers({name: backup.read(name) for name in backup.namelist()}) == []
    tables = read_tables(data_dir)
    assert find_markers(tables | read_files(tmp_path)) == []
    assert find_missing_places(tables, languages) == []


def test_searches_alerts_and_the_log_follow_the_rules(tmp_path):
    mail = f"{MARKER}@shop.example"
    alerts = [
        {
            "labels": {"alertname": "Locked", "user_id": user},
            "annotations": {"summary": f"{user} has the address {mail}"},
        }
        for user in (f"{MARKER}1", f"{MARKER}2")
    ]
    with running_server("up", tmp_path / "data", "--privacy=strict", "--no-local-agent") as server:
        with httpx.Client(base_url=server.url, trust_env=False, timeout=60) as client:
            assert client.post("/alertmanager/api/v2/alerts", json=alerts).is_success
            assert len(client.get("/alertmanager/api/v2/alerts?filter=alertname=Locked").json()) == 2
            assert client.put("/api/v1/privacy/rules", json={"text": f"- drop: to {mail}"}).json()["warnings"]
        server.get_json(f"/api/v1/logs?q={MARKER}")
        # Each attempt adds a trace, so without a filter the search could be displaced from the first page.
        eventually(lambda: server.get_json("/api/v1/traces", "_spanhouse", operation="GET /api/v1/logs")["traces"])
        assert server.stop() == 0
    assert find_markers(read_tables(tmp_path / "data")) == ["documents"]  # the rule itself
    log = b"".join(path.read_bytes() for path in tmp_path.glob("*.log"))
    assert (b"'to [mail]' probably matches nothing" in log, MARKER.encode() in log) == (True, False)


def send_addresses(server, trace_id):
    """Send spans over gRPC, HTTP and Zipkin's protocol, a line over Loki's, and a point."""
    now = time.time_ns()
    spans = [
        span(name, trace_id=trace_id, start=now, attributes={"client.address": address})
        for name, address in (ADDRESSES | {"unknown": UNKNOWN_ADDRESS}).items()
    ]
    server.export(request({"web": spans[:2]}))
    with grpc.insecure_channel(server.addresses["otlp_grpc"], [("grpc.enable_http_proxy", 0)]) as channel:
        TraceServiceStub(channel).Export(request({"web": spans[2:]}))
    labels = {"client_address": ADDRESSES["DE"]}
    zipkin = {"traceId": trace_id.hex(), "id": "a" * 16, "name": "zipkin", "timestamp": now // 1000, "tags": labels}
    zipkin["localEndpoint"] = {"serviceName": "web"}
    assert server.post("/api/v2/spans", json.dumps([zipkin]).encode(), JSON)[0] == 202
    loki = {"streams": [{"stream": {"service_name": "web"}, "values": [[str(now), json.dumps(labels | {"a": 1})]]}]}
    assert server.post("/loki/api/v1/push", json.dumps(loki).encode(), JSON)[0] == 204
    server.export(metrics_request({"web": [gauge("visits", number(1, labels, at=now))]}))


def find_addresses(contents):
    addresses = [address.encode() for address in (*ADDRESSES.values(), UNKNOWN_ADDRESS)]
    return [name for name, content in contents.items() if any(address in content for address in addresses)]


def test_countries_reach_the_disk_instead_of_addresses(tmp_path):
    trace_id = bytes(range(16))
    options = ["--no-local-agent", "--log-level=debug"]
    long_segments = ["--segment-age=60s", "--metrics-segment-age=60s"]
    with running_geo_server(tmp_path, *options, *long_segments) as server:
        send_addresses(server, trace_id)
        server.stop(signal.SIGKILL)
    files = read_files(tmp_path)
    assert any(b"JP-13" in content for content in files.values()), "the search cannot read the WAL"
    assert find_addresses(files) == []

    with running_geo_server(tmp_path, *options) as server:
        eventually(lambda: is_log_empty(server))
        spans = [stored for _, stored in get_spans(server, trace_id.hex())]
        countries = {stored.name: decode_attributes(stored.attributes).get(COUNTRY) for stored in spans}
        assert countries == {"DE": "DE", "BR": "BR", "US": "US", "JP": "JP", "unknown": None, "zipkin": "DE"}
        assert wait_for_records(server, "web", 1)[0]["attributes"][COUNTRY] == "DE"
        assert query_promql(server, 'sum(last_over_time(visits{geo_country_iso_code="DE"}[1h]))') == [({}, 1)]
        assert server.stop() == 0
    assert find_addresses(read_tables(tmp_path / "data") | read_files(tmp_path)) == []


def test_saved_geo_rule_has_a_preview_and_follows_the_file(tmp_path):
    def store_address(service):
        server.export(logs_request({service: [record(at=time.time_ns(), attributes={"visitor": ADDRESSES["BR"]})]}))
        return wait_for_records(server, service, 1)[0]["attributes"]

    rules = {"text": "- geo: visitor"}
    with running_geo_server(tmp_path, "--no-local-agent") as server:
        store_address("before")
        with httpx.Client(base_url=server.url, trust_env=False, timeout=60) as client:
            changes = eventually(lambda: client.post("/api/v1/privacy/preview", json=rules).json()["changes"])
            assert {change["name"]: change["after"] for change in changes} == {"visitor": None, COUNTRY: "BR"}
            assert client.put("/api/v1/privacy/rules", json=rules).json()["warnings"] == []
        (tmp_path / "geo.mmdb").write_text("truncated")
        eventually(lambda: "cannot reload privacy_geo_file" in server.log)
        assert store_address("truncated") == {COUNTRY: "BR"}
        write_mmdb(tmp_path / "geo.mmdb", {ADDRESSES["BR"]: {"country": "PT"}})
        eventually(lambda: "reloaded privacy_geo_file" in server.log)
        assert store_address("replaced") == {COUNTRY: "PT"}


def test_damaged_geo_file_stops_the_start(tmp_path):
    path = tmp_path / "geo.mmdb"
    path.write_text("truncated")
    result = run_command("up", f"--data-dir={tmp_path / 'data'}", f"--privacy-geo-file={path}", *FREE_PORTS)
    assert result.returncode != 0
    assert f"privacy_geo_file: {path} is damaged" in result.stderr


def test_invalid_rules_stop_the_start(tmp_path):
    (tmp_path / "privacy.yaml").write_text("- drop: user.id\n- hash: session.id\n")
    result = run_command(
        "up", f"--data-dir={tmp_path / 'data'}", f"--privacy-file={tmp_path / 'privacy.yaml'}", *FREE_PORTS
    )
    assert result.returncode != 0
    assert f"privacy_file: {tmp_path}/privacy.yaml:2: hash needs a secret key" in result.stderr
