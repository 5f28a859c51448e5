"""`spanhouse promote` with real processes: onto shards while Spanhouse runs and is killed, and without a server."""

import json
import secrets
import signal
import stat
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from http.client import HTTPException
from threading import Event

import pytest
from spanhouse_storage import DataDirectory
from spanhouse_storage.promotion import target
from spanhouse_storage.promotion.files import Progress, PromotionFiles

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import invoke_command, run_command, running_command, running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.schema import copy_schema
from tests.support.spans import CLIENT, SECOND, SERVER, request, span
from tests.system.api import get_spans, is_log_empty, wait_for_rollup

pytestmark = pytest.mark.slow

HOUR = 3600 * SECOND
CALLS = 8
QUIET = ("--no-self-tracing", "--no-self-metrics", "--metrics-segment-age=200ms")
JSON = {"content-type": "application/json"}


class History:
    """Calls and points of the past days, and what the API says about them."""

    def __init__(self):
        self.end = time.time_ns() // HOUR * HOUR
        self.times = [self.end - hours * HOUR - 600 * SECOND for hours in (0, 25, 50)]
        self.clients = [span("GET stock", kind=CLIENT, start=start) for start in self.times for _ in range(CALLS)]

    def send(self, server):
        server.export(request({"shop": self.clients, "stock": list(map(answer, self.clients))}))
        points = [number(index, {"shelf": shelf}, at=at) for index, at in enumerate(self.times) for shelf in "abcd"]
        server.export(metrics_request({"shop": [gauge("queue", *points, unit="{order}")]}))

    def read(self, server):
        period = {"from_": self.end - 72 * HOUR, "to": self.end}
        services = server.get_json("/api/v1/services", **period)["services"]
        query = {"query": "sum_over_time(queue[3d])", "time": self.end // SECOND}
        return {
            "services": [(service["service"], service["requests"]) for service in services],
            "calls": count_calls(server, **period),
            "traces": server.get_json("/api/v1/traces", limit=100, **period)["traces"],
            "spans": get_spans(server, self.clients[-1].trace_id.hex()),
            "points": server.get_json("/prometheus/api/v1/query", **query)["data"]["result"],
        }


def answer(client_span):
    return span("GET /stock", kind=SERVER, parent=client_span, start=client_span.start_time_unix_nano)


def count_calls(server, tenant="default", **period):
    edges = server.get_json("/api/v1/service-map", tenant, **period)["edges"]
    return [(edge["client"], edge["server"], edge["calls"]) for edge in edges]


def send_until(stopping, servers, start):
    """Send the server span of each call with the next call, so that one call is split by the switch."""
    calls, previous = 0, []
    while previous or not stopping.is_set():
        clients = [] if stopping.wait(0.3) else [span("GET stock", kind=CLIENT, start=start)]
        body = request({"shop": clients, "stock": list(map(answer, previous))}).SerializeToString()
        assert eventually(lambda body=body: post(servers[-1], "/v1/traces", body)) == 200
        body = logs_request({"shop": [record(span=client) for client in clients]}).SerializeToString()
        assert eventually(lambda body=body: post(servers[-1], "/v1/logs", body)) == 200
        calls, previous = calls + len(clients), clients
    return calls


def post(server, path, body):
    try:
        return server.post(path, body, {"content-type": "application/x-protobuf", "x-scope-orgid": "live"})[0]
    except (OSError, HTTPException):
        return None


def test_killed_server_moves_to_shards_and_loses_nothing(tmp_path, shards):
    data, history, stopping, servers = DataDirectory(tmp_path / "data"), History(), Event(), []
    files = PromotionFiles(data)

    def start():
        servers.append(stack.enter_context(running_server("up", data.path, *QUIET, f"--alerting-file={alerting}")))

    def kill_when(condition):
        eventually(lambda: condition(files.read_progress() or Progress()))
        servers[-1].stop(signal.SIGKILL)

    with ExitStack() as stack, ThreadPoolExecutor(1) as threads:
        webhook = stack.enter_context(http_recipient())
        alerting = write_files(tmp_path, webhook.url, rules=[{"alert": "Always", "expr": "vector(1)"}])
        start()
        history.send(servers[-1])
        servers[-1].export(logs_request({"shop": [record(at=at) for at in history.times for _ in range(CALLS)]}))
        view = json.dumps({"name": "slow", "url": "/traces"}).encode()
        assert servers[-1].post("/api/v1/views", view, JSON, "http")[0] == 200
        eventually(lambda: webhook.requests and is_log_empty(servers[-1]))
        wait_for_rollup(servers[-1])
        answers, views = history.read(servers[-1]), servers[-1].get_json("/api/v1/views")
        incidents = [incident["id"] for incident in servers[-1].get_json("/api/v1/incidents")["incidents"]]
        assert answers["calls"] == [("shop", "stock", 3 * CALLS)]

        sender = threads.submit(send_until, stopping, servers, history.times[0])
        try:
            arguments = ("promote", f"--data-dir={data.path}")
            with running_command(tmp_path / "promote.log", *arguments, *shards.flags) as command:
                kill_when(lambda progress: progress.phase != "requested")
                command.send_signal(signal.SIGINT)
                assert command.wait() in (0, 130)
            start()
            kill_when(lambda progress: progress.blocks > 2)
            start()
            result = run_command(*arguments)
        finally:
            stopping.set()
        calls, server = sender.result(), servers[-1]
        assert result.returncode == 0, result.stderr
        assert f"store: {shards.url}" in result.stdout
        listed = json.loads(run_command("shards", f"--data-dir={data.path}", "--json").stdout)
        assert [shard["name"] for shard in listed] == ["01", "02"]

        eventually(lambda: is_log_empty(server))
        wait_for_rollup(server)
        assert history.read(server) == answers
        assert count_calls(server, "live", from_="now-3h") == [("shop", "stock", calls)]
        assert server.get_json("/api/v1/views") == views
        assert [incident["id"] for incident in server.get_json("/api/v1/incidents")["incidents"]] == incidents
        assert len(webhook.requests) == 1
        store = server.get_json("/api/v1/status")["store"]
        assert (store["spans"], store["history_since"]) == (2 * (3 * CALLS + calls), None)
        assert store["logs"] == 3 * CALLS + calls
        assert (
            len(server.get_json("/api/v1/logs", q="message", from_=min(history.times), limit=1000)["logs"]) == 3 * CALLS
        )
        assert " ERROR " not in "".join(each.log for each in servers)

    assert stat.S_IMODE((data.promotion / "target.json").stat().st_mode) == 0o600
    assert (data.engine.exists(), data.promoted_engine.exists()) == (False, True)
    assert invoke_command(*arguments, "--finish").returncode == 0
    assert not data.promoted_engine.exists()


def test_command_moves_schema_5_and_its_log_to_a_server(tmp_path, earlier_source, clickhouse):
    data, history = DataDirectory(tmp_path / "data"), History()
    flags = clickhouse.flags(f"test_{secrets.token_hex(6)}", tmp_path)
    earlier = {"cold": True, "PYTHONPATH": earlier_source}
    with running_server("up", data.path, "--retention-spans=10d", "--metrics-segment-age=200ms", **earlier) as server:
        history.send(server)
        eventually(lambda: is_log_empty(server))
        wait_for_rollup(server)
        answers = history.read(server)
        server.export(request({"web": [last_span := span(kind=SERVER)]}))
        server.stop(signal.SIGKILL)

    result = run_command("promote", f"--data-dir={data.path}", *flags)

    assert result.returncode == 0, result.stderr
    assert run_command("users", "list", f"--data-dir={data.path}").returncode == 0
    with running_server("up", data.path, "--retention-spans=10d", *QUIET, *flags) as server:
        moved = history.read(server)
        traces = zip(answers.pop("traces"), moved.pop("traces"), strict=True)
        assert all(before.items() <= after.items() for before, after in traces)  # the API has more fields now
        assert moved == answers
        assert get_spans(server, last_span.trace_id.hex()) == [("web", last_span)]
        assert not any(" spans," in line for line in server.log.splitlines() if "changed the retention" in line)
    assert not data.engine.exists()


def test_target_with_data_and_wrong_arguments_change_nothing(tmp_path, shards):
    directory = f"--data-dir={tmp_path}"
    assert "has no embedded database" in invoke_command("promote", directory, *shards.flags).stderr
    copy_schema(tmp_path / "engine")
    shards.query(0, "INSERT INTO spanhouse.access_users (name) VALUES ('ann')")
    assert "has data of another Spanhouse" in invoke_command("promote", directory, *shards.flags).stderr
    assert "name the ClickHouse server" in invoke_command("promote", directory).stderr
    assert "need --store-replicated" in invoke_command("promote", directory, *shards.flags, *shards.flags).stderr
    assert "no move of" in invoke_command("promote", directory, "--finish").stderr
    assert [path.name for path in tmp_path.iterdir()] == ["engine"]


def test_target_whose_views_would_count_copied_rows_is_refused(tmp_path, shards, monkeypatch):
    (tmp_path / "engine").mkdir()
    monkeypatch.setattr(target, "without_views", lambda *_: {"additional_result_filter": "0"})  # only on one shard
    assert "counted twice" in invoke_command("promote", f"--data-dir={tmp_path}", *shards.flags).stderr
