"""`secrets_key_file` with real servers, from plain text through a change of the key to its loss."""

import re
import secrets
import shutil
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from zipfile import ZipFile

import cramjam
import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.support.command import FREE_PORTS, run_command, running_server
from tests.support.polling import eventually
from tests.system.test_backup import succeed
from tests.system.test_upgrade_with_state import owner_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

QUIET = ("--no-self-metrics", "--no-self-tracing")
NO_AGENT = (*QUIET, "--no-local-agent")
MARKER = "s3cret-marker"
ZSTD_BLOCK = re.compile(rb"\x90(.{4}).{4}(?=\x28\xb5\x2f\xfd)", re.DOTALL)  # method, size with this header, raw size


@dataclass
class Installation:
    """Stopped, with secrets that were stored as plain text and then encrypted with the key `first`."""

    directory: Path
    recipient: object
    plain_places: list[str]

    def key(self, name, option="--secrets-key-file"):
        return f"{option}={self.directory / name}"

    def copy(self, tmp_path):
        return shutil.copytree(self.directory / "data", tmp_path / "data", symlinks=True)

    def assert_notifies(self, server):
        self.recipient.requests.clear()
        with owner_of(server) as owner:
            assert owner.post("/api/v1/notifications/test", json={"receiver": "pager"}).is_success
            assert owner.get("/api/v1/checks/shop/definition").json()["definition"]["headers"] == {"x-key": "***"}
        assert f"/{MARKER}-current" in [request.path for request in self.recipient.requests]


def contains(content, text):
    """Search a file, also in ClickHouse's compressed blocks."""
    blocks = [
        content[match.end() : match.start() + int.from_bytes(match[1], "little")]
        for match in ZSTD_BLOCK.finditer(content)
    ]
    return any(text.encode() in part for part in (content, *(bytes(cramjam.zstd.decompress(b)) for b in blocks)))


def places_of(text, data_dir, *backups):
    files = {str(path): path.read_bytes() for path in data_dir.rglob("*") if path.is_file() and path.name != "spare"}
    for backup in backups:
        with ZipFile(backup) as archive:
            files |= {f"{backup}:{name}": archive.read(name) for name in archive.namelist()}
    return [name for name, content in files.items() if contains(content, text)]


def refused_start(data_dir, *flags):
    result = run_command("up", f"--data-dir={data_dir}", *FREE_PORTS, *flags)
    assert result.returncode == 2, result.stderr
    return result.stderr


@pytest.fixture(scope="module")
def installation(tmp_path_factory):
    directory = tmp_path_factory.mktemp("secrets")
    data = directory / "data"
    for name in ("first", "second"):
        (directory / name).write_text(f"{secrets.token_hex(32)}\n")
    with http_recipient() as recipient:

        def store(owner, name, check, secret):
            url = f"{recipient.url}/{MARKER}-{secret}"
            receiver = {"type": "webhook", "settings": {"url": url}}
            assert owner.put(f"/api/v1/receivers/{name}", json=receiver).is_success
            definition = {"http": f"{recipient.url}/?token={MARKER}", "headers": {"x-key": f"{MARKER}-{secret}"}}
            assert owner.put(f"/api/v1/checks/{check}", json=definition | {"interval": "5s"}).is_success

        def is_checked():
            return any(request.path == f"/?token={MARKER}" for request in recipient.requests)

        with running_server("up", data, *QUIET) as server, owner_of(server) as owner:
            assert owner.get("/api/v1/me").json()["should_encrypt_secrets"]
            store(owner, "gone", "gone", "deleted")
            assert owner.delete("/api/v1/receivers/gone").is_success
            assert owner.delete("/api/v1/checks/gone").is_success
            store(owner, "pager", "shop", "replaced")
            store(owner, "pager", "shop", "current")
            assert owner.post("/api/v1/notifications/test", json={"receiver": "pager"}).is_success
            saved_checks = data / "agent/checks.json"  # has no checks between the deletion and the next one
            eventually(lambda: saved_checks.exists() and f"{MARKER}-current" in saved_checks.read_text())
            succeed("backup", directory / "plain.zip", "--data-dir", data)
        result = Installation(directory, recipient, places_of(MARKER, data, directory / "plain.zip"))
        recipient.requests.clear()
        with running_server("up", data, *QUIET, result.key("first")) as server, owner_of(server) as owner:
            assert not owner.get("/api/v1/me").json()["should_encrypt_secrets"]
            store(owner, "new", "new", "new")
            result.assert_notifies(server)
            eventually(is_checked)
            succeed("backup", directory / "encrypted.zip", "--data-dir", data)
        assert MARKER not in server.log
        yield result


def test_no_file_and_no_new_backup_has_a_secret(installation):
    directory, before = installation.directory, " ".join(installation.plain_places)
    for place in ("data/engine/store/", "data/agent/checks.json", "plain.zip:engine/store/"):
        assert place in before
    assert places_of(MARKER, directory / "data", directory / "encrypted.zip") == []


def test_restored_backup_needs_its_key_and_gets_a_new_one(installation, tmp_path):
    data, directory = tmp_path / "data", installation.directory
    succeed("restore", directory / "encrypted.zip", "--data-dir", data)
    error = refused_start(data)
    (first_id,) = re.findall(r"the receiver '\w+' of the tenant default is encrypted with the key (\w+), but", error)
    assert "secrets_key_file is not set" in error
    assert "secrets_key_file has the key" in refused_start(data, installation.key("second"))
    assert places_of(first_id, data)

    previous = installation.key("first", "--secrets-previous-key-file")
    with running_server("up", data, *NO_AGENT, installation.key("second"), previous) as server:
        installation.assert_notifies(server)
    assert places_of(first_id, data) == places_of(MARKER, data) == []


def test_restored_settings_are_encrypted_and_a_wrong_key_restores_nothing(installation, tmp_path):
    data, directory = tmp_path / "data", installation.directory
    with running_server("up", data, *NO_AGENT, installation.key("second")) as server:
        result = run_command("restore", str(directory / "encrypted.zip"), "--only=settings", f"--data-dir={data}")
        assert result.returncode == 1
        assert "but secrets_key_file has the key" in result.stderr
        for _ in range(2):  # a repetition recognizes its own rows
            succeed("restore", directory / "plain.zip", "--only=settings", "--data-dir", data)
        installation.assert_notifies(server)
    assert places_of(MARKER, data) == []


def test_lost_key_costs_only_its_receivers_and_checks(installation, tmp_path):
    data = installation.copy(tmp_path)
    (key_id,) = re.findall(r"with the key (\w+), but", refused_start(data, "--secrets-lost-key=0123456789ab"))
    with running_server("up", data, *NO_AGENT, f"--secrets-lost-key={key_id}") as server, owner_of(server) as owner:
        assert [each["source"] for each in owner.get("/api/v1/receivers").json()["receivers"]] == ["builtin"]
        assert owner.get("/api/v1/checks/shop/definition").status_code == 404
        history = owner.get("/api/v1/notifications").json()["notifications"]
        assert [each["receiver"] for each in history] == ["pager", "pager"]
    assert "deleted the receiver 'pager' of the tenant default" in server.log
    assert "deleted the check 'shop' of the tenant default" in server.log


def test_short_key_is_refused(tmp_path):
    (tmp_path / "key").write_text("k" * 31 + "\n")
    assert "at least 32 random bytes" in refused_start(tmp_path / "data", f"--secrets-key-file={tmp_path / 'key'}")


def test_replaced_and_deleted_secrets_leave_the_files(tmp_path):
    with running_server("up", tmp_path / "data", *NO_AGENT) as server, owner_of(server) as owner:
        for name, secret in (("pager", "replaced"), ("pager", "current"), ("chat", "deleted")):
            receiver = {"type": "webhook", "settings": {"url": f"http://127.0.0.1:9/{MARKER}-{secret}"}}
            assert owner.put(f"/api/v1/receivers/{name}", json=receiver).is_success
        assert owner.delete("/api/v1/receivers/chat").is_success

        def has_only_the_current_secret():
            with suppress(FileNotFoundError):  # the engine is removing files
                kinds = ("replaced", "current", "deleted")
                return [kind for kind in kinds if places_of(f"{MARKER}-{kind}", server.data_dir)] == ["current"]

        eventually(has_only_the_current_secret)
        assert {receiver["name"] for receiver in owner.get("/api/v1/receivers").json()["receivers"]} == {"pager", "log"}
