import pytest

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

PORTS = ("http", "otlp_http", "zipkin")
PROTOBUF = {"Content-Type": "application/x-protobuf"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    data_dir = tmp_path_factory.mktemp("ports") / "data"
    with running_server("up", data_dir, "--zipkin=127.0.0.1:0", "--hosts=traces.shop.example") as server:
        yield server


@pytest.mark.parametrize("port", PORTS)
def test_unknown_public_names_are_rejected(server, port):
    number = server.addresses[port].rpartition(":")[2]
    status, body = server.get("/api/v1/services", port, {"Host": f"evil.com:{number}"})
    assert (status, b"`hosts`" in body) == (403, True)
    assert server.get("/api/v1/services", port, {"Host": f"traces.shop.example:{number}"})[0] != 403


@pytest.mark.parametrize("port", PORTS)
def test_large_headers_are_rejected(server, port):
    assert server.get("/", port, {"X-Large": "x" * 70_000})[0] == 431


def test_request_of_a_java_client_is_stored(server):
    upgrade = {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c", "HTTP2-Settings": "AAEAAEAAAAIAAAABAAMAAABk"}
    sent = span()
    body = request({"shop": [sent]}).SerializeToString()
    assert server.post("/v1/traces/", body, {**PROTOBUF, **upgrade})[0] == 200
    eventually(lambda: server.get(f"/api/v1/traces/{sent.trace_id.hex()}/")[0] == 200)
