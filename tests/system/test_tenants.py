"""A flood of one tenant, beside the requests of another."""

import signal

import pytest

from tests.support.command import running_server
from tests.support.spans import SERVER, request, span

pytestmark = pytest.mark.slow

FLAGS = ("--segment-bytes=64KiB", "--no-alerting", "--no-self-tracing", "--no-self-metrics", "--no-local-agent")
ROUNDS, SPANS = 10, 20


def count_traces(server, tenant):
    while not (answer := server.get_json("/api/v1/traces", tenant, sort="duration"))["total_exact"]:
        assert "incomplete" in answer["meta"]["warnings"][0]
    return answer["total"]


def test_counts_of_all_tenants_are_exact_after_a_kill_with_a_backlog(tmp_path):
    with running_server("up", tmp_path / "data", *FLAGS) as server:
        for _ in range(ROUNDS):
            for tenant in ("first", "second"):
                spans = [span(kind=SERVER, attributes={"text": "x" * 8000}) for _ in range(SPANS)]
                server.export(request({"web": spans}), tenant)
            server.export(request({"web": [span(kind=SERVER)]}), "quiet")
        server.stop(signal.SIGKILL)

    with running_server("up", tmp_path / "data", *FLAGS) as server:
        for tenant, count in {"quiet": ROUNDS, "first": ROUNDS * SPANS, "second": ROUNDS * SPANS}.items():
            assert count_traces(server, tenant) == count
            assert [service["requests"] for service in server.get_json("/api/v1/services", tenant)["services"]] == [
                count
            ]
