"""A small data directory with all kinds of data, for tests that damage it."""

import json
import secrets
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.spans import CLIENT, SECOND, SERVER, request, span
from tests.system.api import is_log_empty, wait_for_rollup
from tests.system.test_upgrade_with_state import Upgrade, store_state

QUIET = ("--no-local-agent", "--no-self-metrics", "--no-self-tracing")
DAY = 86_400 * SECOND
CALLS = 200
PERSON = "grace@example.com"


@dataclass
class Directory:
    """days: noon of the two days that have CALLS traces and log records each. trace_id: of the first day."""

    path: Path
    days: tuple[int, int]
    trace_id: str
    state: Upgrade

    def copy(self, target):
        return shutil.copytree(self.path, target, symlinks=True, ignore=shutil.ignore_patterns("spare"))

    def range(self, *days):
        noons = [self.days[day] for day in days or (0, 1)]
        return {"from": noons[0] - DAY // 8, "to": noons[-1] + DAY // 8}


def send_calls(server, start):
    """Send calls from shop to stock with their log records and a gauge, and return the id of the first trace."""
    times = [start + index * SECOND // 10 for index in range(CALLS)]
    attributes = [{"order": secrets.token_hex(16), "user": PERSON if at == start else "other"} for at in times]
    clients = [span("GET", kind=CLIENT, start=at, attributes=each) for at, each in zip(times, attributes, strict=True)]
    servers = [span("GET /stock", kind=SERVER, parent=client, start=client.start_time_unix_nano) for client in clients]
    server.export(request({"shop": clients, "stock": servers}))
    server.export(
        logs_request({"stock": [record("sold", at=each.start_time_unix_nano, span=each) for each in servers]})
    )
    server.export(metrics_request({"stock": [gauge("shelves", *(number(3, at=at) for at in times[::20]), unit="")]}))
    return clients[0].trace_id.hex()


def create_directory(path):
    noon = time.time_ns() // DAY * DAY - DAY // 2
    days, state = (noon - 2 * DAY, noon - DAY), Upgrade()
    with running_server("up", path, *QUIET) as server:
        trace_id, _ = (send_calls(server, start) for start in days)
        store_state(server, state)
        eventually(lambda: is_log_empty(server))
        wait_for_rollup(server)
        assert server.stop() == 0
    return Directory(path, days, trace_id, state)


def damaged_parts(server):
    token = (server.data_dir / "owner.token").read_text().strip()
    status, body = server.get("/api/v1/status", headers={"Authorization": f"Bearer {token}"})
    assert status == 200, body
    return json.loads(body)["store"]["damaged_parts"] or []
