"""`spanhouse backup` and `spanhouse restore` with real servers."""

import json
import secrets
import shutil
import signal
import time
from dataclasses import dataclass
from pathlib import Path
from zipfile import ZipFile

import pytest

from tests.access.installation import PASSWORD
from tests.support.command import RunningServer, invoke_command, run_command, running_command, running_server
from tests.support.polling import eventually
from tests.support.spans import SECOND, request, span
from tests.system.api import get_spans, query_promql, wait_for_spans
from tests.system.test_upgrade_with_state import READS, Upgrade, client_of, owner_of, read, store_state
from tests.system.upgrade_data import CALLS, calls_on_map, create_calls

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

QUIET = ("--no-local-agent", "--no-self-metrics", "--no-self-tracing")
MANIFEST = "spanhouse-manifest.json"
MORE_SETTINGS = {
    "/api/v1/receivers/own-pager": {"type": "webhook", "settings": {"url": "http://127.0.0.1:9/hook"}},
    "/api/v1/weekly-report/schedule": {"receiver": None, "time_zone": "Asia/Tokyo"},
    "/api/v1/slos/own-goal": {"service": "stock", "objective": 99},
}


@dataclass
class Source:
    server: RunningServer
    state: Upgrade
    backup: Path


def succeed(*arguments):
    result = run_command(*map(str, arguments))
    assert result.returncode == 0, result.stderr
    return result


def refusal(*arguments):
    result = invoke_command(*map(str, arguments))
    assert result.returncode == 1
    return result.stderr


def kill_when(process, path):
    while not path.exists() and process.poll() is None:
        time.sleep(0.002)
    process.kill()
    process.wait()


def assert_has_settings(server, state):
    assert {path: read(server, path) for path in READS} == state.responses
    texts = {
        "receivers": b"own-pager",
        "slos": b"own-goal",
        "alerts/rules": b"queue[1h]",
        "weekly-report/schedule": b"Tokyo",
    }
    for path, text in texts.items():
        assert text in server.get(f"/api/v1/{path}")[1]
    with client_of(server) as client:
        assert client.post("/api/v1/sign-in", json={"name": "ada", "password": PASSWORD}).status_code == 204
        for name, status in {"grafana": 204, "leaked": 401}.items():
            assert client.post("/api/v1/sign-in", json={"token": state.tokens[name]}).status_code == status


def audited_actions(server):
    with owner_of(server) as owner:
        assert owner.get("/api/v1/audit/verify").json()["faults"] == []
        return {record["action"] for record in owner.get("/api/v1/audit").json()["records"]}


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    directory, state = tmp_path_factory.mktemp("backup"), Upgrade()
    with running_server("up", directory / "data", *QUIET) as server, owner_of(server) as owner:
        server.export(request({"old": [span(start=time.time_ns() - 3 * 86_400 * SECOND)]}), "past")
        state.store(server, 1)
        store_state(server, state)
        for path, body in MORE_SETTINGS.items():
            assert (response := owner.put(path, json=body)).is_success, response.text
        state.send(server, 2)
        succeed("backup", directory, "--data-dir", server.data_dir)
        server.export(request(create_calls()))
        yield Source(server, state, directory / "spanhouse-backup.zip")


def test_killed_restore_is_repeated_and_has_all_acknowledged_data(source, tmp_path):
    data = tmp_path / "data"
    command = ("restore", str(source.backup), f"--data-dir={data}", "--retention-spans=2d")
    with running_command(tmp_path / "log", *command) as process:
        kill_when(process, data / "engine/store")
    assert "repeat `spanhouse restore`" in refusal("users", "list", "--data-dir", data)
    assert "retention_spans is 2d, but this data is up to 4d old" in succeed(*command).stderr
    assert "already" in succeed(*command).stderr
    with running_server("up", data, *QUIET) as server:
        wait_for_spans(server, 4 * CALLS)
        for calls in source.state.calls:
            trace_id = calls["shop"][0].trace_id.hex()
            assert dict(get_spans(server, trace_id)) == {service: spans[0] for service, spans in calls.items()}
        assert calls_on_map(server) == [("shop", "stock", 2 * CALLS)]
        assert [value for _, value in query_promql(server, "sum_over_time(queue[1h])")] == [3]
        assert len(server.get_json("/api/v1/traces", "past", from_="now-4d")["traces"]) == 1
        assert_has_settings(server, source.state)
        assert {"backup", "restore"} <= audited_actions(server)
        assert "the retention options now apply to the restored data" in server.log
        assert "changed the retention" not in server.log
        assert "has data already" in refusal(*command)

        command = ("backup", str(tmp_path / "next.zip"), f"--data-dir={data}")
        with running_command(tmp_path / "log", *command) as process:
            kill_when(server.process, data / "engine/shadow/backup")
    succeed(*command)
    assert not (data / "engine/shadow/backup").exists()


def test_killed_command_is_repeated_and_only_the_owner_reads_the_backup(source, tmp_path):
    command = ("backup", f"{tmp_path}/new/", f"--data-dir={source.server.data_dir}")
    with running_command(tmp_path / "log", *command) as process:
        kill_when(process, tmp_path / "new")
    assert "Writing" in succeed(*command).stderr
    assert [(path.name, path.stat().st_mode & 0o777) for path in (tmp_path / "new").iterdir()] == [
        (source.backup.name, 0o600)
    ]


def test_settings_pass_through_a_clickhouse_server_into_a_running_spanhouse(source, clickhouse, tmp_path):
    flags, settings = clickhouse.flags(f"test_{secrets.token_hex(6)}", tmp_path), tmp_path / "settings.zip"
    succeed("migrate", *flags)
    succeed("restore", source.backup, "--only=settings", *flags)
    assert "BACKUP statement" in refusal("backup", settings, *flags)
    succeed("backup", settings, "--only=settings", *flags)
    assert "--only settings" in refusal("restore", settings, "--data-dir", tmp_path / "data")
    with running_server("up", tmp_path / "data", *QUIET) as server:
        command = ("restore", settings, "--only=settings", "--data-dir", server.data_dir)
        succeed(*command)
        succeed(*command)
        assert_has_settings(server, source.state)
        assert "restore" in audited_actions(server)
        with client_of(server) as client:
            client.put("/api/v1/dashboards/new", json={"name": "New"}).raise_for_status()
        assert "settings of its own, in its table documents" in refusal(*command)


@pytest.mark.parametrize("damage", ["cut", "bit", "missing file", "outside", "newer schema", "newer format"])
def test_unusable_backup_changes_nothing(source, tmp_path, damage):
    path = tmp_path / "backup.zip"
    with ZipFile(source.backup) as original, ZipFile(path, "w") as copy:
        manifest = json.loads(original.read(MANIFEST))
        for name in list(manifest["files"])[: -1 if damage == "missing file" else None]:
            copy.writestr(name, original.read(name))
        if damage == "outside":
            copy.writestr("log/../../outside", b"")
            manifest["files"]["log/../../outside"] = 0
        manifest["migrations"] |= {"9999": ""} if damage == "newer schema" else {}
        manifest["format"] += damage == "newer format"
        copy.writestr(MANIFEST, json.dumps(manifest))
    content = path.read_bytes()
    path.write_bytes({"cut": content[:-100], "bit": content.replace(b"ATTACH", b"ATTACI", 1)}.get(damage, content))
    for scope in ((), ("--only=settings",)):
        message = refusal("restore", path, "--data-dir", tmp_path / "data", *scope)
        assert ("a newer" if "newer" in damage else "is damaged") in message
    assert list(tmp_path.iterdir()) == [path]


def test_backup_overwrites_no_other_data(source, tmp_path):
    flag, notes = f"--data-dir={source.server.data_dir}", tmp_path / "notes"
    notes.write_text("notes")
    assert "exists" in refusal("backup", notes, flag)
    assert "exists" in refusal("backup", shutil.copy(source.backup, tmp_path), flag, "--only=settings")
    assert "among the files" in refusal("backup", source.server.data_dir / "log", flag)
    assert "cannot use a pipe" in invoke_command("backup", "-", flag).stderr
    assert notes.read_text() == "notes"


def test_admin_token_cannot_use_files_of_the_server(source, tmp_path):
    with owner_of(source.server) as owner:
        token = owner.post("/api/v1/tokens", json={"name": "admin", "roles": ["admin"]}).json()["token"]
    with client_of(source.server, token) as admin:
        for route in ("backup", "restore-settings"):
            assert admin.post(f"/api/v1/{route}", json={"path": str(tmp_path)}).status_code == 403
        assert admin.post("/api/v1/verification", json={"action": "discard"}).status_code == 403
    assert not list(tmp_path.iterdir())


def test_earlier_version_is_saved_and_restored_without_migration(tmp_path, earlier_source):
    state = Upgrade()
    with running_server("up", tmp_path / "old", cold=True, PYTHONPATH=earlier_source) as server:
        state.store(server, 1)
        state.send(server, 2)
        server.stop(signal.SIGKILL)
    succeed("backup", tmp_path, "--data-dir", tmp_path / "old")
    succeed("restore", tmp_path, "--data-dir", tmp_path / "new")
    with running_server("up", tmp_path / "new", cold=True, PYTHONPATH=earlier_source) as server:
        wait_for_spans(server, 4 * CALLS)
    with running_server("up", tmp_path / "new", *QUIET) as server:
        assert "migrating the database schema from version 5" in server.log
        wait_for_spans(server, 4 * CALLS)
        eventually(lambda: calls_on_map(server) == [("shop", "stock", 2 * CALLS)])
