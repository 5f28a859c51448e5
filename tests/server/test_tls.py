import http.client
import re
import socket
import ssl
from contextlib import ExitStack
from pathlib import Path

import grpc
import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc
from opentelemetry.exporter.otlp.proto.grpc.trace_exporter import OTLPSpanExporter as GrpcExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter as HttpExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SpanExportResult

from tests.server.tls_files import CA, OTHER_CA, TlsFiles
from tests.support.command import FREE_PORTS, invoke_command, run_command, running_server
from tests.support.polling import MAX_SECONDS, eventually

NO_CERTIFICATE = {}


@pytest.fixture
def files(tmp_path, monkeypatch):
    for variable in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):  # they override the arguments of the exporter
        monkeypatch.delenv(variable, raising=False)
    return TlsFiles(tmp_path / "tls")


def export_span(exporter):
    provider = TracerProvider(resource=Resource({"service.name": "shop"}), shutdown_on_exit=False)
    with provider.get_tracer("test").start_as_current_span("operation") as span:
        pass
    provider.shutdown()
    try:
        return exporter.export([span]) is SpanExportResult.SUCCESS
    finally:
        exporter.shutdown()


def export(server, files, ca="ca", client=NO_CERTIFICATE, *, timeout=MAX_SECONDS):
    """Return whether the server accepted a span over HTTP and over gRPC."""
    url = f"https://{server.addresses['otlp_http']}/v1/traces"
    certificate, key = client.get("client_certificate_file"), client.get("client_key_file")
    http_exporter = HttpExporter(url, f"{files.path}/{ca}.pem", key, certificate, timeout=timeout)
    credentials = grpc.ssl_channel_credentials(
        (files.path / f"{ca}.pem").read_bytes(),
        *(Path(path).read_bytes() if path else None for path in (key, certificate)),
    )
    address = f"https://{server.addresses['otlp_grpc']}"
    grpc_exporter = GrpcExporter(address, credentials=credentials, timeout=timeout)
    return export_span(http_exporter), export_span(grpc_exporter)


def get(server, files, path, **client):
    context = ssl.create_default_context(cafile=files.path / "ca.pem")
    if client:
        context.load_cert_chain(client["client_certificate_file"], client["client_key_file"])
    connection = http.client.HTTPSConnection(server.addresses["http"], context=context)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    finally:
        connection.close()


def has_certificate_from(ca, address, files, client):
    """Return whether the certificate of a gRPC server was issued by `ca`."""
    context = ssl.create_default_context(cafile=files.path / f"{ca}.pem")
    context.load_cert_chain(client["client_certificate_file"], client["client_key_file"])
    context.set_alpn_protocols(["h2"])
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port))) as connection:
        try:
            context.wrap_socket(connection, server_hostname=host).close()
        except ssl.SSLCertVerificationError:
            return False
    return True


@pytest.mark.slow
def test_all_addresses_use_tls_with_a_certificate(tmp_path, files):
    with running_server("up", tmp_path / "data", *files.flags) as server:
        assert export(server, files) == (True, True)
        assert get(server, files, "/api/v1/services") == 200
        with pytest.raises((ConnectionError, http.client.HTTPException)):
            server.get("/readyz")
        status = invoke_command("status", f"--data-dir={server.data_dir}")
        assert (status.returncode, f"https://{server.addresses['http']}" in status.stdout) == (0, True)
        assert server.stop() == 0


@pytest.mark.slow
def test_client_ca_requires_client_certificates(tmp_path, files):
    with running_server("up", tmp_path / "data", *files.mutual_flags) as server:
        client = files.write_client_certificate(CA)
        assert export(server, files, client=client) == (True, True)
        assert [get(server, files, path, **client) for path in ("/readyz", "/api/v1/services")] == [200, 200]
        assert export(server, files, timeout=1) == (False, False)
        assert [get(server, files, path) for path in ("/healthz", "/readyz", "/api/v1/services")] == [200, 200, 403]
        stranger = files.write_client_certificate(OTHER_CA)
        assert export(server, files, client=stranger, timeout=1) == (False, False)
        status = invoke_command("status", f"--data-dir={server.data_dir}")
        assert (status.returncode, "only for clients with a certificate" in status.stdout) == (0, True)


@pytest.mark.slow
def test_changed_files_are_reloaded_if_they_are_valid(tmp_path, files):
    with running_server("up", tmp_path / "data", "--jaeger-grpc=127.0.0.1:0", *files.mutual_flags) as server:
        client = files.write_client_certificate(CA)
        assert export(server, files, client=client) == (True, True)
        files.replace("key.pem", OTHER_CA.issue_cert("127.0.0.1").private_key_pem.bytes())
        eventually(lambda: "cannot reload tls_cert" in server.log)
        assert export(server, files, client=client) == (True, True)
        files.write_server_certificate(OTHER_CA, client_ca=OTHER_CA)
        eventually(lambda: re.search(r"reloaded tls_cert +tls_cert=\S+\.pem", server.log))
        assert export(server, files, "other-ca", client=client, timeout=1) == (False, False)
        new_client = files.write_client_certificate(OTHER_CA)
        assert export(server, files, "other-ca", client=new_client) == (True, True)
        for address in (server.addresses["otlp_grpc"], server.addresses["jaeger_grpc"]):
            assert has_certificate_from("other-ca", address, files, new_client)
        assert server.log.count("cannot reload tls_cert") == 1


@pytest.mark.slow
def test_idle_tls_connections_do_not_delay_the_shutdown(tmp_path, files):
    with running_server("up", tmp_path / "data", *files.flags) as server, ExitStack() as stack:
        context = ssl.create_default_context(cafile=files.path / "ca.pem")
        for option in ("otlp_http", "http"):
            host, _, port = server.addresses[option].partition(":")
            connection = stack.enter_context(socket.create_connection((host, int(port))))
            tls_connection = stack.enter_context(context.wrap_socket(connection, server_hostname=host))
            tls_connection.sendall(b"GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n")
            assert tls_connection.recv(1000).startswith(b"HTTP/1.1 ")
        assert server.stop() == 0
        assert " ERROR " not in server.log


@pytest.mark.slow
def test_grpc_health_check_works_over_tls(tmp_path, files):
    with running_server("up", tmp_path / "data", *files.flags) as server:
        credentials = grpc.ssl_channel_credentials((files.path / "ca.pem").read_bytes())
        with grpc.secure_channel(server.addresses["otlp_grpc"], credentials) as channel:
            response = health_pb2_grpc.HealthStub(channel).Check(health_pb2.HealthCheckRequest())
        assert response.status == health_pb2.HealthCheckResponse.SERVING


@pytest.mark.slow
def test_invalid_files_prevent_the_start(tmp_path, files):
    files.replace("key.pem", OTHER_CA.issue_cert("127.0.0.1").private_key_pem.bytes())
    result = run_command("up", f"--data-dir={tmp_path}/data", *FREE_PORTS, *files.flags)
    assert (result.returncode, "Traceback" in result.stderr) == (2, False)
    assert "cannot set up TLS" in result.stderr
    assert "KEY_VALUES_MISMATCH" in result.stderr
    files.write_server_certificate()
    files.replace("client-ca.pem", b"nothing")
    result = run_command("up", f"--data-dir={tmp_path}/data", *FREE_PORTS, *files.mutual_flags)
    assert (result.returncode, "client-ca.pem contains no certificate authorities" in result.stderr) == (2, True)


@pytest.mark.parametrize(("name", "required"), [("cert", "key"), ("key", "cert"), ("client-ca", "cert")])
def test_missing_file_is_reported(tmp_path, files, name, required):
    result = invoke_command("up", f"--data-dir={tmp_path}/data", f"--tls-{name}={files.path}/{name}.pem")
    assert result.returncode == 2
    assert f"tls_{name.replace('-', '_')} requires tls_{required}" in result.stderr
