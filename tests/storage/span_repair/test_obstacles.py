"""A server on which the repair is impossible keeps working, and Spanhouse names the remedy."""

import json
import os
import shutil
import time

import anyio
import pytest
from spanhouse_storage.span_key import COPY, RepairBlocked, has_stable_key
from spanhouse_storage.span_repair.exchange import TableExchange

from tests.support.command import invoke_command, running_server
from tests.support.former_key import read_definition, use_former_key
from tests.support.native import require_native
from tests.support.polling import eventually
from tests.support.profile_server import ProfileServer, elements
from tests.support.spans import request, segment, span
from tests.system.api import is_log_empty

pytestmark = pytest.mark.slow

QUIET = ("--no-local-agent", "--no-self-tracing", "--no-self-metrics", "--no-alerting")
MIB = 1 << 20


def add_user(directory, name, xml):
    """Give a user of a server that has not started more elements."""
    path = directory / "users.xml"
    path.write_text(path.read_text().replace(f"<profile>{name}</profile>", f"<profile>{name}</profile>{xml}"))


def store_spans(store, directory, spans):
    require_native()
    (directory / "segment").write_bytes(segment([request({"cart": spans}).SerializeToString()]))
    store.insert_segment(directory / "segment", "first")


def test_missing_privilege_is_named_in_the_status_the_metric_and_by_verify(tmp_path):
    require_native()
    database = ProfileServer(tmp_path / "server", limited="")
    grants = ("GRANT ALL ON *.*", "REVOKE DROP TABLE ON *.*")
    add_user(tmp_path / "server", "limited", elements(grants="".join(elements(query=grant) for grant in grants)))
    root = span(start=time.time_ns())
    with database, database.open() as store:
        use_former_key(store)
        with running_server("up", tmp_path / "data", *database.flags("limited"), *QUIET) as server:
            server.export(request({"cart": [root]}))
            eventually(lambda: is_log_empty(server) and b"spanhouse_span_repair_blocked{" in server.get("/metrics")[1])

            assert server.get(f"/api/v1/traces/{root.trace_id.hex()}")[0] == 200
            (warning,) = server.get_json("/api/v1/status")["store"]["warnings"]
            assert warning in invoke_command("status", f"--data-dir={server.data_dir}").stdout
        verification = invoke_command(
            "verify", "--json", f"--data-dir={tmp_path / 'other'}", *database.flags("limited")
        )

        assert "lacks DROP TABLE on" in warning
        assert "give the collectors' `store_user` all privileges on the database default" in warning
        assert (verification.returncode, json.loads(verification.stdout)["format_problems"]) == (1, [warning])
        assert read_definition(store, COPY) is None


def test_row_policies_apply_to_the_new_table_and_never_shorten_the_copy(tmp_path):
    database = ProfileServer(tmp_path / "server", guest="")
    policy = elements(databases=elements(default=elements(spans_v2=elements(filter="name = 'public'"))))
    add_user(tmp_path / "server", "guest", policy)
    with database, database.open() as store, database.open("guest") as guest:
        use_former_key(store)
        store_spans(store, tmp_path, [span("public"), span("private")])

        with pytest.raises(RepairBlocked, match="a row policy hides rows"):
            anyio.run(TableExchange(guest).run)
        assert anyio.run(TableExchange(store).run)

        assert len(store.rows("SELECT name FROM spans_v2")) == 2
        assert guest.rows("SELECT name FROM spans_v2") == [{"name": "public"}]


def test_copy_waits_for_disk_space(tmp_path, mount):
    disk = tmp_path / "disk"
    disk.mkdir()
    mount(disk, "size=200m")
    with ProfileServer(disk) as database, database.open() as store:
        use_former_key(store)
        store_spans(store, tmp_path, [span(attributes={"body": os.urandom(4096).hex()}) for _ in range(1000)])
        with (disk / "other").open("wb") as other:
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(disk).free - 8 * MIB)

        with pytest.raises(RepairBlocked, match=r"needs \d+ MiB on the disk default .*; free that much"):
            anyio.run(TableExchange(store).run)
        assert read_definition(store, COPY) is None
        (disk / "other").unlink()

        assert anyio.run(TableExchange(store).run)
        assert has_stable_key(read_definition(store))
        assert store.rows("SELECT count() AS spans FROM spans_v2") == [{"spans": 1000}]
