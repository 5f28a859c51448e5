"""Checks of a real gRPC server, from the checks file to the result of an agent."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import grpc
import pytest
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

from tests.agent.checks.servers import cause, replying, serving
from tests.monitors.checks.definitions import error_type, run
from tests.monitors.checks.sites import client_keys, proxy

TRACEPARENT = f"00-{'1' * 32}-{'2' * 16}-01"


class Health(health.HealthServicer):
    def Check(self, request, context):
        self.metadata = dict(context.invocation_metadata())
        return super().Check(request, context)


@contextmanager
def grpc_server(service, credentials=None):
    with ThreadPoolExecutor(1) as pool:
        server = grpc.server(pool)
        if service:
            service.server = server
            health_pb2_grpc.add_HealthServicer_to_server(service, server)
        address = "127.0.0.1:0"
        port = server.add_secure_port(address, credentials) if credentials else server.add_insecure_port(address)
        server.start()
        try:
            yield port
        finally:
            server.stop(None).wait()


def test_state_of_the_service_decides_the_result():
    service = Health()
    service.set("shop.Cart", health_pb2.HealthCheckResponse.NOT_SERVING)
    service.set("shop.New", health_pb2.HealthCheckResponse.UNKNOWN)
    with grpc_server(service) as port:
        paths = ["", "/shop.Cart", "/shop.New", "/shop.Gone"]
        assert [cause(run({"grpc": f"127.0.0.1:{port}{path}"})) for path in paths] == [
            None,
            ("status", "the service shop.Cart is NOT_SERVING"),
            ("status", "the service shop.New is UNKNOWN"),
            ("status", f"127.0.0.1:{port} answers NOT_FOUND: it does not know the service"),
        ]
        assert error_type({"grpc": f"127.0.0.1:{port}"}, targets=["10.0.0.0/8"]) == "not_allowed"


def test_call_is_completed_while_the_server_drains_its_connections():
    class Draining(health.HealthServicer):
        def Check(self, request, context):
            self.server.stop(grace=600)
            time.sleep(0.2)  # so that its GOAWAY comes first
            return super().Check(request, context)

    with grpc_server(Draining()) as port:
        assert cause(run({"grpc": f"127.0.0.1:{port}"})) is None


def test_call_that_the_server_refuses_is_down():
    settings, go_away = b"\0\0\0\4" + bytes(5), b"\0\0\x08\7" + bytes(13)
    with serving(replying(settings + go_away, stays=True)) as port:
        assert error_type({"grpc": f"127.0.0.1:{port}"}) == "closed"


def test_server_without_health_service_is_down():
    with grpc_server(None) as port:
        assert "UNIMPLEMENTED" in run({"grpc": f"127.0.0.1:{port}"}).failure.message


def test_call_with_tls_client_certificate_metadata_and_proxy(authority, ca_file):
    leaf, service = authority.issue_cert("cart.example"), Health()
    pair = leaf.private_key_pem.bytes(), leaf.cert_chain_pems[0].bytes()
    credentials = grpc.ssl_server_credentials([pair], authority.cert_pem.bytes(), require_client_auth=True)
    with grpc_server(service, credentials) as port, proxy(port) as (address, _):
        keys = {"grpc": "cart.example:443", "tls": True, "ca_file": ca_file, "proxy": f"http://{address}"}
        result = run(keys | client_keys(authority) | {"headers": {"X-Key": "a"}}, traceparent=TRACEPARENT)
        assert run(keys).is_down
        assert run({"grpc": f"127.0.0.1:{port}"}).is_down
    assert (cause(result), list(result.phases)) == (None, ["resolve", "connect", "tls", "processing"])
    assert (service.metadata["x-key"], service.metadata["traceparent"]) == ("a", TRACEPARENT)


@pytest.mark.parametrize("response", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"\0\0\1\4\0\0\0\0\0\0"])
def test_other_protocol_is_down(response):
    with serving(replying(response, stays=True)) as port:
        assert error_type({"grpc": f"127.0.0.1:{port}"}) == "protocol"
