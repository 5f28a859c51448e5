import grpc
import pytest
from spanhouse_query.compat.jaeger.messages import SERVICE, message_type

from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

PROTOBUF = {"Content-Type": "application/x-protobuf"}


def test_jaeger_api_is_served_on_its_grpc_address(tmp_path):
    with running_server("up", tmp_path / "data", "--jaeger-grpc=127.0.0.1:0", "--no-self-tracing") as server:
        assert server.post("/v1/traces", request({"web": [span()]}).SerializeToString(), PROTOBUF)[0] == 200
        with grpc.insecure_channel(server.addresses["jaeger_grpc"]) as channel:
            deserializer = message_type("GetServicesResponse").FromString
            get_services = channel.unary_unary(f"/{SERVICE}/GetServices", response_deserializer=deserializer)
            assert eventually(lambda: list(get_services(b"").services) or None) == ["web"]
        assert server.stop() == 0
