"""Data that the default retention must not delete by surprise: pinned traces, and what a restore has brought back."""

import json
import time

import pytest

from tests.support.command import http_request, run_command, running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import SECOND, request, span
from tests.system.api import is_log_empty

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

QUIET = ("--no-self-metrics", "--no-self-tracing", "--no-alerting", "--no-local-agent")
DAY = 86_400 * SECOND


def set_pin(server, root, method):
    path, headers = f"/api/v1/traces/{root.trace_id.hex()}/pin", {"Content-Type": "application/json"}
    status, body = http_request(server.addresses["http"], method, path, b"{}", headers)
    assert status == 200, body
    return json.loads(body)


def is_stored(server, root):
    return server.get(f"/api/v1/traces/{root.trace_id.hex()}")[0] == 200


def test_pinned_trace_outlives_the_default_period_but_not_a_chosen_one(tmp_path):
    data, start = tmp_path / "data", time.time_ns() - 29 * DAY
    pinned, unpinned = span(start=start), span(start=start)
    with running_server("up", data, *QUIET, "--retention-spans=30d", "--retention-logs=30d") as server:
        server.export(request({"shop": [pinned, unpinned]}))
        server.export(logs_request({"shop": [record("paid", at=start, span=pinned)]}))
        eventually(lambda: is_log_empty(server))
        for root in (pinned, unpinned):
            assert set_pin(server, root, "PUT")["kept_until"] is None
        assert int(set_pin(server, unpinned, "DELETE")["kept_until"]) == start + 30 * DAY
        assert server.stop() == 0

    # No option shortens the default period without also applying to pins.
    short_periods = ("--retention-spans=1d", "--retention-logs=1d")
    with running_server("up", data, *QUIET, *short_periods, module="tests.system.short_default") as server:
        eventually(lambda: not is_stored(server, unpinned))
        (log,) = server.get_json(f"/api/v1/traces/{pinned.trace_id.hex()}/logs")["logs"]
        assert (is_stored(server, pinned), log["body"], log["service"]) == (True, "paid", "shop")
        listing = server.get_json("/api/v1/important-traces", reason="pinned", **{"from": "2000-01-01T00:00:00Z"})
        assert ([trace["kept_until"] for trace in listing["traces"]], listing["meta"]["warnings"]) == ([None], None)
        assert server.stop() == 0

    with running_server("up", data, *QUIET, *short_periods, "--retention-important=2d") as server:
        eventually(lambda: not is_stored(server, pinned))


def test_restored_data_stays_until_its_expiry_is_confirmed(tmp_path):
    backup, data, root = str(tmp_path / "backup.zip"), tmp_path / "data", span(start=time.time_ns() - 5 * DAY)
    with running_server("up", tmp_path / "source", *QUIET) as server:
        server.export(request({"shop": [root]}))
        eventually(lambda: is_log_empty(server))
        assert run_command("backup", backup, f"--data-dir={server.data_dir}").returncode == 0
    assert "--expire-restored" in run_command("restore", backup, f"--data-dir={data}", "--retention-spans=2d").stderr

    for _ in range(2):
        with running_server("up", data, *QUIET, "--retention-spans=2d") as server:
            answer = server.get_json("/api/v1/traces", **{"from": root.start_time_unix_nano})
            assert (len(answer["traces"]), answer["meta"]["warnings"]) == (1, None)
            (warning,) = server.get_json("/api/v1/status")["store"]["warnings"]
            assert "--expire-restored" in warning
            assert "retention_spans is 2d, but this data is up to 6d old" in server.log
            assert server.stop() == 0

    with running_server("up", data, *QUIET, "--retention-spans=2d", "--expire-restored") as server:
        eventually(lambda: server.get_json("/api/v1/status")["store"]["spans"] == 0)
        assert server.get_json("/api/v1/status")["store"]["warnings"] is None
