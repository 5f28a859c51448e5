"""A server copies a failed trace by itself, and still shows it after ClickHouse has deleted the spans."""

import json
import time

import pytest

from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import SECOND, request, span


@pytest.mark.slow
def test_failed_trace_outlives_the_retention_of_spans_and_logs(tmp_path):
    start = time.time_ns() - 20 * 86_400 * SECOND
    failed, ordinary = span(start=start, duration=SECOND, error=True), span(start=start)
    path, data = f"/api/v1/traces/{failed.trace_id.hex()}", tmp_path / "data"
    long_retention = "--retention-spans=90d", "--retention-logs=90d"
    with running_server("up", data, *long_retention) as server:
        server.export(logs_request({"web": [record("declined", at=start, span=failed)]}))
        eventually(lambda: server.get_json(f"{path}/logs")["logs"])
        server.export(request({"web": [failed, ordinary]}))
        eventually(lambda: server.get(path)[0] == 200)
        assert server.stop() == 0
    with running_server("up", data, *long_retention) as server:  # the job runs at the start
        trace, logs = server.get_json(path), server.get_json(f"{path}/logs")["logs"]
        eventually(lambda: "failed" in server.get_json(f"{path}/retention")["reasons"])
        assert server.stop() == 0
    with running_server("up", data, "--retention-spans=7d", "--retention-logs=7d") as server:
        eventually(lambda: server.get(f"/api/v1/traces/{ordinary.trace_id.hex()}")[0] == 404)
        eventually(lambda: not server.get_json("/api/v1/logs", from_="now-30d")["logs"])
        assert (server.get_json(path), server.get_json(f"{path}/logs")["logs"]) == (trace, logs)
        call = {"name": "get_trace", "arguments": {"trace_id": failed.trace_id.hex()}}
        message = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call})
        _, result = server.post("/mcp", message.encode(), {"Content-Type": "application/json"}, "http")
        assert b"1 of its 1 spans failed. It has expired" in result
