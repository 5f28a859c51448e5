import re

import grpc
import pytest
from opentelemetry.exporter.otlp.proto.grpc.trace_exporter import OTLPSpanExporter as GrpcExporter
from opentelemetry.exporter.otlp.proto.http import Compression
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter as HttpExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor

from tests.support.command import FAST_SPAN_EXPORT, FREE_PORTS, invoke_command, run_command, running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"


def request_body():
    return request({"stranger": [span()]}).SerializeToString()


@pytest.fixture
def keys_file(tmp_path):
    return tmp_path / "keys"


def add_key(keys_file, name, *arguments):
    result = invoke_command("keys", "add", f"--keys-file={keys_file}", name, *arguments)
    assert result.returncode == 0, result.stderr
    return result.stdout.strip()


def send_span(service, exporter):
    provider = TracerProvider(resource=Resource({"service.name": service}), shutdown_on_exit=False)
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    provider.get_tracer("test").start_span("operation").end()
    provider.shutdown()


def post(server, **headers):
    headers = {name.replace("_", "-"): text for name, text in headers.items()}
    return server.post("/v1/traces", request_body(), {"Content-Type": "application/x-protobuf", **headers})[0]


def export(server, *metadata):
    with grpc.insecure_channel(server.addresses["otlp_grpc"]) as channel:
        return channel.unary_unary(EXPORT).future(request_body(), metadata=metadata).code()


def has_service(server, service, tenant):
    return f'"{service}"'.encode() in server.get("/api/v1/services", headers={"X-Scope-OrgID": tenant})[1]


@pytest.mark.slow
def test_only_senders_with_a_key_can_send_and_only_for_its_tenant(tmp_path, keys_file):
    bearer = {"authorization": f"Bearer {add_key(keys_file, 'shop-team', '--tenant=shop')}"}
    with running_server("up", tmp_path / "data", f"--keys-file={keys_file}", **FAST_SPAN_EXPORT) as server:
        url = f"http://{server.addresses['otlp_http']}/v1/traces"
        send_span("http-client", HttpExporter(url, headers=bearer, compression=Compression.Gzip))
        gzip = grpc.Compression.Gzip
        grpc_exporter = GrpcExporter(server.addresses["otlp_grpc"], insecure=True, headers=bearer, compression=gzip)
        send_span("grpc-client", grpc_exporter)
        for service, tenant in (("http-client", "shop"), ("grpc-client", "shop"), ("spanhouse", "_spanhouse")):
            eventually(lambda: has_service(server, service, tenant))  # noqa: B023 - called at once

        assert [post(server), post(server, Authorization="Bearer wrong")] == [401, 401]
        assert post(server, Authorization=bearer["authorization"], X_Scope_OrgID="default") == 403
        assert export(server) is grpc.StatusCode.UNAUTHENTICATED
        assert export(server, ("authorization", "Bearer wrong")) is grpc.StatusCode.UNAUTHENTICATED
        other_tenant = ("authorization", bearer["authorization"]), ("x-scope-orgid", "default")
        assert export(server, *other_tenant) is grpc.StatusCode.PERMISSION_DENIED
        assert not any(has_service(server, "stranger", tenant) for tenant in ("shop", "default"))


@pytest.mark.slow
def test_running_server_reloads_changed_keys(tmp_path, keys_file):
    add_key(keys_file, "first")
    with running_server("up", tmp_path / "data", f"--keys-file={keys_file}") as server:
        second = add_key(keys_file, "second")
        eventually(lambda: post(server, Authorization=f"Bearer {second}") == 200)
        assert invoke_command("keys", "revoke", f"--keys-file={keys_file}", "second").returncode == 0
        eventually(lambda: post(server, Authorization=f"Bearer {second}") == 401)
        assert re.findall(r"reloaded keys_file +keys=(\d+)", server.log) == ["2", "1"]


def test_keys_are_listed_by_name_and_stored_as_hashes(keys_file):
    key = add_key(keys_file, "a", "--tenant=shop")
    add_key(keys_file, "b")
    assert invoke_command("keys", "list", SPANHOUSE_KEYS_FILE=str(keys_file)).stdout == "a  shop\nb  default\n"
    assert key not in keys_file.read_text()
    result = invoke_command("keys", "add", f"--keys-file={keys_file}", "a")
    assert (result.returncode, "already has a key named 'a'" in result.stderr, result.stdout) == (1, True, "")


@pytest.mark.slow
def test_server_does_not_start_without_its_keys_file(tmp_path, keys_file):
    result = run_command("up", f"--data-dir={tmp_path}/data", *FREE_PORTS, f"--keys-file={keys_file}")
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)
    assert f"cannot read {keys_file}: No such file or directory" in result.stderr
    assert "`spanhouse keys add` creates the first key" in result.stderr


def test_missing_option_is_reported():
    result = invoke_command("keys", "list")
    assert (result.returncode, "--keys-file, SPANHOUSE_KEYS_FILE" in result.stderr) == (2, True)


@pytest.mark.slow
def test_public_addresses_without_keys_or_encryption_cause_warnings(tmp_path, keys_file):
    add_key(keys_file, "a")
    public = ("--otlp-grpc=0.0.0.0:0", "--otlp-http=0.0.0.0:0")
    for number, flags in enumerate([(), (f"--keys-file={keys_file}",)]):
        with running_server("up", tmp_path / f"data{number}", *public, *flags) as server:
            warnings = server.warnings
        assert [warning.split()[0] for warning in warnings] == ["otlp_http", "otlp_grpc"]
        assert all("not encrypted" in warning for warning in warnings)
        assert ["API keys" in warning for warning in warnings] == [not flags] * 2
