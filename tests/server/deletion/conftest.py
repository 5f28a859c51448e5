import json
import uuid

import pytest
from spanhouse_cli.in_process import InProcess
from spanhouse_server.configuration.settings import Settings
from spanhouse_storage import LOGS, METRICS, TRACES
from spanhouse_storage.deletion import coordination, steps

from tests.server.deletion.personal_data import Traffic
from tests.support.logs import logs_segment
from tests.support.metrics import metrics_segment
from tests.support.spans import frame


class Tenant:
    """The API and the data of a new tenant."""

    def __init__(self, store, directory):
        self.store, self.directory, self.name = store, directory, uuid.uuid4().hex
        self._api = InProcess(store, Settings(data_dir=directory, segment_age=0.01, metrics_segment_age=0.01), None)

    def fill(self):
        traffic = Traffic()
        spans = frame(traffic.spans.SerializeToString(), tenant=self.name)
        segments = {
            TRACES: spans + frame(traffic.rejected.SerializeToString(), tenant=self.name, rejected=1),
            LOGS: logs_segment([traffic.logs], tenant=self.name),
            METRICS: metrics_segment([traffic.metrics], tenant=self.name),
        }
        for signal, data in segments.items():
            (path := self.directory / uuid.uuid4().hex).write_bytes(data)
            self.store.insert_segment(path, path.name, signal)
        for copy, table in (("important_spans", "spans_v2"), ("important_logs", "logs")):
            self.store.command(f"INSERT INTO {copy} SELECT *, 0 FROM {table} WHERE tenant = '{self.name}'")
        return traffic

    def send(self, path, body=None, status=200):
        headers = {"X-Scope-OrgID": self.name, "Content-Type": "application/json", "Accept": "application/json"}
        method, content = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
        code, answer = self._api.request(method, f"/api/v1{path}", content, headers, 0)
        assert code == status, answer
        return json.loads(answer)


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture(scope="module")
def other(shared_store, tmp_path_factory):
    """Return a tenant with data that no test may change."""
    other = Tenant(shared_store, tmp_path_factory.mktemp("other"))
    other.fill()
    return other


@pytest.fixture
def tenant(shared_store, tmp_path):
    return Tenant(shared_store, tmp_path)


@pytest.fixture(autouse=True)
def _do_not_wait_for_other_processes(monkeypatch):
    monkeypatch.setattr(coordination, "FOLLOW_SECONDS", 0.02)
    monkeypatch.setattr(steps, "RELOAD_SECONDS", 0)
