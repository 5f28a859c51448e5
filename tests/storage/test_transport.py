"""Which statements are sent again when a load balancer reports that their server has failed."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs

import pytest
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.cluster.watchdog import Watchdog
from spanhouse_storage.engine.transport import Transport
from spanhouse_storage.sql import settings_clause
from urllib3 import PoolManager


class Balancer(BaseHTTPRequestHandler):
    """Answers the first statement with 502, and records the URL parameters of all."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append(parse_qs(self.path.partition("?")[2]))
        self.send_response_only(502 if len(self.server.requests) == 1 else 200)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def balancer():
    with HTTPServer(("127.0.0.1", 0), Balancer) as server:
        server.requests = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def send(balancer, sql):
    with Transport() as transport:
        transport.watchdog = Watchdog(PoolManager(), "spanhouse")
        transport.watchdog.close()  # no lookups, however slow the test is
        url = f"http://127.0.0.1:{balancer.server_port}/?query_id=first&param_query_id=value"
        return transport.request("POST", url, body=sql.encode(), headers={})


@pytest.mark.parametrize(
    "sql",
    [
        "\n-- a comment\n(SELECT 1)",
        "INSERT INTO spans_v2 FORMAT Native\nrows",
        f"INSERT INTO leases\nSELECT 1\n{settings_clause({'insert_deduplication_token': 'rollup-1'})}",
    ],
)
def test_repeatable_statement_is_sent_again_with_another_id(balancer, sql):
    assert send(balancer, sql).status == 200
    first, second = balancer.requests
    assert first.pop("query_id") != second.pop("query_id")
    assert first == second


@pytest.mark.parametrize("sql", ["INSERT INTO edge_progress SELECT 1", "TRUNCATE TABLE leases"])
def test_other_statements_are_sent_once(balancer, sql):
    with pytest.raises(StoreUnavailable, match="does not respond"):
        send(balancer, sql)
    assert len(balancer.requests) == 1
