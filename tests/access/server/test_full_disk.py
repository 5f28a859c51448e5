"""Another program fills the disk of a running server."""

import shutil
from contextlib import suppress

import pytest
from spanhouse_storage.engine.spare_space import SPARE_BYTES

from tests.access.installation import PASSWORD
from tests.access.server.installation import Installation, running_installation
from tests.support.command import invoke_command, running_server
from tests.support.polling import eventually
from tests.support.spans import request, span

pytestmark = pytest.mark.slow

FLAGS = ("--access=required", "--disk-reserve=0")
SIGN_IN = {"name": "erin", "password": PASSWORD}
SILENCE = {
    "matchers": [{"name": "job", "value": "shop", "isRegex": False}],
    **{"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2100-01-01T00:00:00Z", "createdBy": "erin", "comment": "disk"},
}


@pytest.fixture
def disk(tmp_path, mount):
    """Return a small disk. The log of the server is beside its data directory, and stays outside."""
    mount(tmp_path / "data", "size=96m")
    return tmp_path / "data"


def fill(disk):
    with suppress(OSError), (disk / "backup").open("ab", buffering=0) as file:
        while True:
            file.write(bytes(1 << 16))
    assert shutil.disk_usage(disk).free < 1 << 20


def spare_bytes(disk):
    return (disk / "engine/spare").stat().st_blocks * 512 if (disk / "engine/spare").exists() else 0


def test_admin_signs_in_revokes_a_token_and_sees_the_cause(disk):
    with running_installation(disk, *FLAGS) as installation, installation.client("admin") as admin:
        eventually(lambda: spare_bytes(disk) >= SPARE_BYTES)
        for _ in range(8):  # enough inserts for a merge
            fill(disk)
            with installation.client() as client:
                assert client.post("/api/v1/sign-in", json=SIGN_IN).status_code == 204
                assert client.get("/api/v1/me").json()["name"] == "erin"
        fill(disk)
        assert admin.delete("/api/v1/tokens/viewer").status_code == 204
        with installation.client("viewer") as revoked:
            assert revoked.get("/api/v1/services").status_code == 401
        assert "revoke_token" in admin.get("/api/v1/audit").text
        assert "the disk is full" in admin.get("/api/v1/status").json()["ingest"]["log"]["trouble"]

        # Nothing else gets the spare space.
        remaining_bytes = spare_bytes(disk)
        for method, path, body in (
            ("PUT", "/api/v1/dashboards/orders", {"name": "Orders"}),
            ("PUT", "/api/v1/checks/shop", {"http": "http://127.0.0.1:9", "paused": True}),
            ("POST", "/alertmanager/api/v2/silences", SILENCE),
        ):
            response = admin.request(method, path, json=body)
            assert response.status_code == 503, path
            assert "is full" in response.text
            assert "DB::Exception" not in response.text
        body = request({"shop": [span(attributes={"text": "x" * 500_000})]}).SerializeToString()
        assert installation.server.post("/v1/traces", body, {"content-type": "application/x-protobuf"})[0] == 503
        assert SPARE_BYTES * 0.8 < remaining_bytes <= spare_bytes(disk) < SPARE_BYTES

        (disk / "backup").unlink()
        eventually(lambda: spare_bytes(disk) >= SPARE_BYTES)
        assert admin.put("/api/v1/dashboards/orders", json={"name": "Orders"}).is_success


def test_server_starts_on_a_full_disk_and_names_the_cause_once_the_spare_space_is_gone(disk):
    with running_installation(disk, *FLAGS) as first:
        eventually(lambda: spare_bytes(disk) >= SPARE_BYTES)
        assert first.server.stop() == 0
        fill(disk)
        with running_server("up", disk, *FLAGS) as server, Installation(server, {}, "").client() as client:
            fill(disk)
            assert client.post("/api/v1/sign-in", json=SIGN_IN).status_code == 204
            result = invoke_command("tokens", "revoke", "viewer", f"--data-dir={disk}")
            assert result.returncode == 0, result.stderr

            (disk / "engine/spare").unlink()
            fill(disk)
            response = client.post("/api/v1/sign-in", json=SIGN_IN)
            assert response.status_code == 503
            assert "the disk of the store is full" in response.json()["detail"]
