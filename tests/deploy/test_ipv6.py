import re

import grpc
import pytest

from tests.agent.checks.servers import has_ipv6
from tests.deploy.conftest import DEPLOY
from tests.deploy.environments import image_environment
from tests.support.command import http_request, invoke_command, running_server
from tests.support.polling import MAX_SECONDS

VARIABLES = dict(re.findall(r"^    (SPANHOUSE_\w+)=(\[::\]:\d+)$", (DEPLOY / "README.md").read_text(), re.MULTILINE))


def test_documented_variables_replace_each_address_of_the_image():
    addresses = {name: value for name, value in image_environment().items() if value.startswith("0.0.0.0:")}
    assert {name: value.replace("0.0.0.0", "[::]") for name, value in addresses.items()} == VARIABLES


@pytest.mark.slow
@pytest.mark.skipif(not has_ipv6(), reason="this machine has no IPv6")
def test_all_ports_and_the_health_check_work_with_both_families(tmp_path):
    addresses = ("--http=[::]:0", "--otlp-http=[::]:0", "--otlp-grpc=[::]:0")
    with running_server("up", tmp_path / "data", *addresses, "--access=open") as server:
        ports = {name: server.addresses[name].rpartition(":")[2] for name in ("http", "otlp_http", "otlp_grpc")}
        for host in ("127.0.0.1", "[::1]"):
            assert http_request(f"{host}:{ports['http']}", "GET", "/readyz")[0] == 200
            headers = {"content-type": "application/json"}
            assert http_request(f"{host}:{ports['otlp_http']}", "POST", "/v1/traces", b"{}", headers)[0] == 200
            with grpc.insecure_channel(f"{host}:{ports['otlp_grpc']}", [("grpc.enable_http_proxy", 0)]) as channel:
                grpc.channel_ready_future(channel).result(MAX_SECONDS)
        assert invoke_command("status", SPANHOUSE_HTTP=f"[::]:{ports['http']}").returncode == 0
