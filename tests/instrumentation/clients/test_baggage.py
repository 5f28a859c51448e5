import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from opentelemetry import baggage, context
from spanhouse_instrumentation.clients.baggage import BaggagePolicy
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings

from tests.instrumentation.clients.comparison import compare

ALL_MEMBERS = {"user.email=al%40shop.example", "plan=gold", "region=north"}


class Echo(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(302 if self.path == "/away" else 200)
        self.send_header("Location", f"http://pay.example:{self.server.server_port}/")
        self.end_headers()
        self.wfile.write(json.dumps({name.lower(): value for name, value in self.headers.items()}).encode())


@pytest.fixture(scope="module", params=["always_on", "always_off"])
def responses(request):
    with ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            return compare(
                ["baggage_requests.py", str(server.server_port)],
                OTEL_TRACES_SAMPLER=request.param,
                SPANHOUSE_OTEL_PRIVACY_RULES="- mask: plan",
                SPANHOUSE_OTEL_PRIVATE_HOSTS="shop.example",
            ).traced
        finally:
            server.shutdown()


def read_members(response):
    headers = json.loads(response)
    assert "traceparent" in headers
    return set(headers["baggage"].split(","))


@pytest.mark.slow
@pytest.mark.parametrize("client", ["http.client", "urllib", "urllib3", "requests", "httpx", "aiohttp"])
def test_only_private_hosts_get_the_baggage_that_rules_change(responses, client):
    members = {kind: read_members(response) for kind, response in responses[client].items()}
    assert members["private"] == members["listed"] == ALL_MEMBERS
    assert members["public"] == {"region=north"}
    assert members["redirected"] == (ALL_MEMBERS if client == "http.client" else {"region=north"})  # it follows none


@pytest.mark.slow
def test_private_grpc_server_gets_all_baggage(responses):
    assert list(map(read_members, responses["grpc"])) == [ALL_MEMBERS] * 2


@pytest.mark.parametrize(
    ("url", "is_private"),
    [
        ("http://10.1.2.3/", True),
        ("http://[fd00::1]:8080/", True),
        ("grpc://cart.shop.svc.cluster.local:50051", True),
        ("https://db.eu.internal./", True),
        ("https://8.8.8.8/", False),
        ("https://[2606:4700::1]/", False),
        ("https://internal.example/", False),
        ("https://cart@pay.example/", False),
        ("http://[", False),
        ("", False),
    ],
)
def test_address_or_name_decides_whether_a_host_is_private(url, is_private):
    token = context.attach(baggage.set_baggage("user.id", "7"))
    try:
        assert BaggagePolicy(create_censor(Settings())).find_withheld(url) == ([] if is_private else ["user.id"])
    finally:
        context.detach(token)
