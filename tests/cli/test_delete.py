import json
import signal
from contextlib import closing

import pytest
from click.testing import CliRunner, _NamedTextIOWrapper
from spanhouse_cli.main import main
from spanhouse_storage import EmbeddedConfig, StoreConfig, open_store

from tests.server.deletion.personal_data import MARKER, Traffic, files_with, read_rows, rows_with
from tests.support.command import http_request, invoke_command, run_command, running_command, running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

LATE = ("--segment-age=60s", "--metrics-segment-age=60s")


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running_server("up", tmp_path_factory.mktemp("delete") / "data", *LATE, "--log-level=debug") as server:
        yield server


def send(server, tenant):
    traffic = Traffic()
    for request in (traffic.spans, traffic.logs, traffic.metrics):
        server.export(request, tenant)
    return traffic


def delete(server, *arguments, **environment):
    return invoke_command("delete", f"--data-dir={server.data_dir}", *arguments, **environment)


def test_command_asks_and_then_deletes_data_of_the_wal(server, monkeypatch):
    trace = f"/api/v1/traces/{send(server, 'shop').mixed.trace_id.hex()}"
    arguments = ("delete", f"--data-dir={server.data_dir}", "--tenant=shop", f"--where={MARKER}")

    without_terminal = invoke_command(*arguments)
    assert (without_terminal.returncode, "add --yes" in without_terminal.stderr) == (1, True)
    assert "spans 8 log records 4" in " ".join(without_terminal.stdout.split())
    monkeypatch.setattr(_NamedTextIOWrapper, "isatty", lambda _: True, raising=False)
    assert CliRunner().invoke(main, arguments, input="\n").exit_code == 1
    assert json.loads(invoke_command(*arguments, "--dry-run", "--yes", "--json").stdout)["spans"] == 8
    headers = {"X-Scope-OrgID": "shop", "Content-Type": "application/json"}
    assert http_request(server.addresses["http"], "PUT", f"{trace}/pin", headers=headers)[0] == 200
    paths = ("/api/v1/traces", "/api/v1/important-traces", f"{trace}/analysis", f"{trace}/logs")
    assert all(MARKER in str(server.get_json(path, "shop")) for path in paths)

    result = CliRunner().invoke(main, arguments, input="y\n")

    assert (result.exit_code, "Rewriting files" in result.stderr) == (0, True), result.output
    assert MARKER not in str([server.get_json(path, "shop") for path in paths]) + server.log
    assert [kept["spans"] for kept in server.get_json(paths[1], "shop", reason="pinned")["traces"]] == [2]
    audit = invoke_command("audit", "list", f"--data-dir={server.data_dir}").stdout
    assert ("spans: 8, log records: 4, series: 0, by filter" in audit, MARKER in audit) == (True, False)


@pytest.mark.parametrize(
    "flags", [("--trace", ""), ("--where", " "), ("--service",), ("--service=a", "--where=b"), ("--tenant=other",)]
)
def test_empty_or_second_selector_does_not_delete_the_tenant(server, flags):
    assert delete(server, "--tenant=shop", *flags, "--yes").returncode == 2


def test_only_admins_of_the_tenant_may_delete(server):
    roles = "--role=admin@own,editor@foreign"
    token = invoke_command("tokens", "add", "own", roles, f"--data-dir={server.data_dir}").stdout.strip()

    def post(tenant, named, **headers):
        headers |= {"Content-Type": "application/json", "X-Scope-OrgID": tenant}
        return server.post("/api/v1/deletions", json.dumps({"tenant": named}).encode(), headers, "http")[0]

    assert post("own", "own") == 401
    pairs = (("own", "own"), ("own", "foreign"), ("foreign", "foreign"))
    assert [post(*pair, Authorization=f"Bearer {token}") for pair in pairs] == [200, 400, 403]
    headers = {"Content-Type": "application/json", "X-Scope-OrgID": "own", "Authorization": f"Bearer {token}"}
    body = json.dumps({"tenant": "own", "lost_collectors": ["first"]}).encode()
    assert server.post("/api/v1/deletions", body, headers, "http")[0] == 403  # other tenants may have data there


def test_same_command_succeeds_after_kills_on_a_stopped_server(tmp_path):
    data, log = tmp_path / "data", tmp_path / "delete.log"
    with running_server("up", data, *LATE) as server:
        send(server, "default")
        server.stop(signal.SIGKILL)
    arguments = ("delete", f"--data-dir={data}", f"--where={MARKER}", "--yes")
    for progress in ("Rows deleted", "Rewriting files"):
        with running_command(log, *arguments) as process:
            eventually(lambda: progress in log.read_text() or process.poll() is not None)  # noqa: B023

    result = run_command(*arguments)

    assert result.returncode == 0, result.stderr
    assert files_with(tmp_path, MARKER) == []
    parts = {path.parent.resolve() for path in data.glob("engine/store/**/checksums.txt")}
    assert [part for part in parts if "_row_exists" in (part / "columns.txt").read_text()] == []
    with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=data / "engine")))) as store:
        assert rows_with(read_rows(store), MARKER) == {}
        for table, measure in (("all_spans", "count()"), ("trace_index", "sum(spans)")):
            assert store.rows(f"SELECT {measure} AS n FROM {table} WHERE tenant = 'default'") == [{"n": 3}]
