"""The commands users, tokens and audit, in each way in which they reach the store."""

import json
import os
import re

import pytest

from tests.server.tls_files import TlsFiles
from tests.support.command import invoke_command, run_command, running_server
from tests.support.polling import eventually
from tests.support.schema import copy_schema

pytestmark = pytest.mark.slow

INVITATION = r"/sign-in#invitation=spanhouse_[\w-]{43}\n"


def succeed(*arguments, run=invoke_command, **environment):
    result = run(*arguments, **environment)
    assert result.returncode == 0, result.stderr
    return result.stdout


def fail(*arguments, run=invoke_command, **environment):
    result = run(*arguments, **environment)
    assert (result.returncode, "Traceback" in result.stderr) == (1, False), result.stderr
    return result.stderr


def post(server, path, **body):
    return server.post(f"/api/v1/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"}, "http")[0]


def manage_access(flags, url):
    def users():
        return {user["name"]: user for user in json.loads(succeed("users", "list", "--json", *flags))["users"]}

    name, first = "zoë o'neil+ops@example.org", ["--role=editor@shop, viewer@bank"]
    assert re.fullmatch(re.escape(url) + INVITATION, succeed("users", "add", name.upper(), *first, *flags))
    assert "exists already" in fail("users", "add", name, "--role=admin", *flags)
    assert "unknown role 'boss'" in fail("users", "roles", name, "--role=boss", *flags)
    assert users()[name]["roles"] == ["editor@shop", "viewer@bank"]
    succeed("users", "roles", name, "--role=admin", "--role=sender", *flags)
    succeed("users", "disable", name, *flags)
    assert re.search(rf"{re.escape(name)} +admin sender +disabled", succeed("users", "list", *flags))
    succeed("users", "enable", name, *flags)
    assert re.fullmatch(re.escape(url) + INVITATION, succeed("users", "invite", name, *flags))
    assert "sessions: 0" in succeed("users", "sign-out", name, *flags)
    succeed("users", "remove", name, *flags)
    assert users() == {}
    assert "there is no user" in fail("users", "invite", "a?b#c%", *flags)

    token = succeed("tokens", "add", "grafana", "--role=viewer@shop", "--expires=365d", *flags)
    assert re.fullmatch(r"spanhouse_[\w-]{43}\n", token)
    assert "such as 12h or 365d" in fail("tokens", "add", "other", "--role=viewer", "--expires=soon", *flags)
    assert re.search(r"grafana +viewer@shop .* by owner +in 364 d +never", succeed("tokens", "list", *flags))
    assert "pass its name" in fail("tokens", "revoke", token.strip(), *flags)
    succeed("tokens", "revoke", "grafana", *flags)
    assert succeed("tokens", "list", *flags) == "no tokens\n"

    latest = json.loads(succeed("audit", "list", "--actor=Owner", "--limit=2", "--json", *flags))
    assert [record["action"] for record in latest["records"]] == ["revoke_token", "add_token"]
    assert latest["truncated"]
    assert "disable_user" in succeed("audit", "list", *flags)
    assert "no faults" in succeed("audit", "verify", f"--head={latest['records'][0]['hash']}", *flags)
    assert "faults: 1" in fail("audit", "verify", f"--head={'0' * 64}", *flags)
    assert "64 hexadecimal digits" in fail("audit", "verify", "--head=abc", *flags)


@pytest.mark.parametrize("store_config", ["server"], indirect=True)
def test_commands_use_a_clickhouse_server(store, clickhouse, tmp_path):
    flags = clickhouse.flags(store.rows("SELECT currentDatabase() AS name")[0]["name"], tmp_path)

    manage_access(flags, "http://127.0.0.1:8080")

    store.command("ALTER TABLE audit_log UPDATE actor = 'bob' WHERE action = 'add_user' SETTINGS mutations_sync = 1")
    result = invoke_command("audit", "verify", *flags)
    assert (result.returncode, result.stdout.endswith("was edited\n")) == (1, True)


def test_commands_use_a_running_server_that_requires_certificates(tmp_path):
    url = "https://traces.example.org"
    flags = [*TlsFiles(tmp_path / "tls").mutual_flags, "--access=required", f"--public-url={url}"]
    with running_server("up", tmp_path / "data", *flags) as server:
        manage_access([f"--data-dir={server.data_dir}"], url)

        (server.data_dir / "owner.token").write_text(f"spanhouse_{'a' * 43}\n")
        assert "requires a certificate" in fail("users", "list", f"--data-dir={server.data_dir}")


def test_credentials_from_a_stopped_server_work_for_all_commands(tmp_path):
    data_dir = tmp_path / "data"
    local = f"--data-dir={data_dir}"
    copy_schema(data_dir / "engine", retention=True)
    token = succeed("tokens", "add", "shop", "--role=admin@shop", local, run=run_command)

    with running_server("up", data_dir, "--access=required") as server:
        remote = f"--http={server.addresses['http']}"
        for command in (("alerts", "list"), ("checks", "list"), ("nodes",)):
            succeed(*command, local)
            succeed(*command, remote, SPANHOUSE_TOKEN=token)
            assert "SPANHOUSE_TOKEN" in fail(*command, remote)
        succeed("primary", local)
        succeed("primary", remote, SPANHOUSE_TOKEN=token)
        assert "store.spans" in succeed("status", local)
        assert "store.engine" in succeed("status", remote, SPANHOUSE_TOKEN=token)
        assert "only with a valid API token" in succeed("status", remote)

        eventually(lambda: "there is no user yet" in server.log)
        succeed("users", "add", "root", "--role=admin", local)
        link = succeed("users", "add", "bob", "--role=viewer@shop", remote, SPANHOUSE_TOKEN=token)
        assert re.fullmatch(re.escape(server.url) + INVITATION, link)
        assert "not allowed" in fail("users", "invite", "root", remote, SPANHOUSE_TOKEN=token)
        assert "root" not in succeed("users", "list", remote, SPANHOUSE_TOKEN=token)
        assert "root" not in succeed("audit", "list", remote, SPANHOUSE_TOKEN=token)

        lost, new = "purple anchor window garlic", "seven quiet harbor lanterns"
        for password in (lost, new):
            invitation = succeed("users", "invite", "root", local).strip().partition("=")[2]
            assert post(server, "password", invitation=invitation, password=password) == 204
        assert [post(server, "sign-in", name="root", password=password) for password in (lost, new)] == [401, 204]


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_root_creates_no_files_in_the_data_directory_of_another_user(home):
    os.chown(home, 1000, 1000)

    assert "not as root" in fail("users", "add", "alice", "--role=admin", f"--data-dir={home}")
    assert list(home.iterdir()) == []


def test_only_adding_creates_a_database(tmp_path):
    data_dir = tmp_path / "data"
    flag = f"--data-dir={data_dir}"
    assert "has no embedded database" in fail("users", "list", flag)
    assert not data_dir.exists()
    (tmp_path / "collector" / "log").mkdir(parents=True)
    assert "--store" in fail("users", "add", "alice", "--role=admin", f"--data-dir={tmp_path / 'collector'}")

    result = run_command("users", "add", "alice", "--role=admin", flag, SPANHOUSE_HTTP="0.0.0.0:9090")

    assert re.fullmatch(r"http://127\.0\.0\.1:9090" + INVITATION, result.stdout), result.stderr
    assert f"Created a new database in {data_dir}" in result.stderr
