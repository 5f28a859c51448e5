"""The SDKs of Python, Node.js and Java send the same two log records, each over another protocol."""

import pytest
from opentelemetry._logs import SeverityNumber
from opentelemetry.exporter.otlp.proto.http._log_exporter import OTLPLogExporter
from opentelemetry.sdk._logs import LoggerProvider
from opentelemetry.sdk._logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider

from tests.demo.node_service import installed_services
from tests.engines.answers import request_as_owner
from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.system.senders.java import run_java

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("senders") / "data") as server:
        yield server


def assert_stored(server, service, trace_id, span_id):
    late, declined = eventually(lambda: server.get_json(f"/api/v1/traces/{trace_id}/logs")["logs"])
    assert {(record["service"], record["span_id"]) for record in (late, declined)} == {(service, span_id)}
    assert (late["body"], late["severity"], late["attributes"]) == ("Zahlung verspätet", "warn", {"order.id": 4711})
    assert (declined["body"], declined["severity"]) == ("declined", "error")
    assert declined["attributes"] == {"card.type": "visa"}


def test_tenant_that_sends_only_logs_is_listed(server):
    server.export(logs_request({"cron": [record()]}), "only-logs")
    eventually(lambda: "only-logs" in request_as_owner(server, "GET", "/api/v1/me"))
    assert server.get_json("/api/v1/status")["ingest"]["records"]["accepted"]["only-logs"] == 1


def test_python_sends_protobuf_over_http(server):
    provider = LoggerProvider(Resource({"service.name": "python"}), shutdown_on_exit=False)
    provider.add_log_record_processor(BatchLogRecordProcessor(OTLPLogExporter(f"{server.http_url}/v1/logs")))
    logger = provider.get_logger("orders")
    with TracerProvider(shutdown_on_exit=False).get_tracer("orders").start_as_current_span("pay") as span:
        logger.emit(body="Zahlung verspätet", severity_number=SeverityNumber.WARN, attributes={"order.id": 4711})
        logger.emit(body={"event": "declined", "level": "error", "card": {"type": "visa"}})
    provider.shutdown()
    assert_stored(server, "python", f"{span.context.trace_id:032x}", f"{span.context.span_id:016x}")


def test_node_sends_json_over_http(server, pytestconfig):
    assert_stored(server, "node", *installed_services(pytestconfig).send_logs(server.http_url))


def test_java_sends_over_grpc(server, tmp_path):
    assert_stored(server, "java", *run_java(tmp_path, "SendLogs.java", server.grpc_url).split())
