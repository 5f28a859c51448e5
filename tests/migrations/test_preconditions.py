"""A migration that cannot finish changes nothing, and names the remedy."""

import os
import shutil
import time
from contextlib import contextmanager

import pytest
from spanhouse_storage import StoreError, check_schema, migrate

from tests.migrations.earlier_stores import insert_spans, use_former_key, write_earlier_store
from tests.migrations.schemas import describe_schema
from tests.support.profile_server import ProfileServer, elements
from tests.support.spans import request, span

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

MIB = 1 << 20
ONLY_PUBLIC = elements(filter="name = 'public'")


def grants(*statements):
    return elements(grants="".join(elements(query=statement) for statement in statements))


def policies(*tables):
    return elements(databases=elements(default=elements(**dict.fromkeys(tables, ONLY_PUBLIC))))


@contextmanager
def earlier_server(directory, source, **users):
    """Run a server on which the views have stored a public and a private span. users: their further XML elements."""
    spans = [span(name, start=time.time_ns()) for name in ("public", "private")]
    with ProfileServer(directory, has_schema=False, users=users) as server:
        write_earlier_store(source, server.url, request({"cart": spans}))
        yield server


def assert_refusal(server, user, message):
    with server.open() as admin, server.open(user) as store:
        before = describe_schema(admin), admin.rows("SELECT * FROM schema_migrations ORDER BY ALL")
        with pytest.raises(StoreError, match=message):
            migrate(store)
        assert (describe_schema(admin), admin.rows("SELECT * FROM schema_migrations ORDER BY ALL")) == before


def test_missing_privileges_are_named(tmp_path, last_release):
    users = {
        "limited": grants("GRANT ALL ON *.*", "REVOKE DROP TABLE, INSERT ON *.*"),
        "blind": grants("GRANT ALL ON default.*", "GRANT TABLE ENGINE ON *"),
    }
    with earlier_server(tmp_path, last_release, **users) as server:
        assert_refusal(server, "limited", "GRANT INSERT, DROP TABLE ON `default`")
        assert_refusal(server, "blind", "GRANT SELECT ON system.parts")


def test_rows_that_the_migration_cannot_see_are_not_left_behind(tmp_path, last_release):
    with earlier_server(tmp_path, last_release, guest=policies("spans", "spans_v2")) as server:
        assert_refusal(server, "guest", "a row policy hides rows of spans from the migration")

        with server.open() as store, server.open("guest") as guest:
            use_former_key(store)
            insert_spans(store, 2)
            migrate(store)

            assert len(store.rows("SELECT name FROM spans_v2")) == 4
            for table, column in (("spans_v2", "name"), ("all_spans", "name"), ("otel_traces", "SpanName")):
                assert guest.rows(f"SELECT {column} AS name FROM {table}") == [{"name": "public"}] * 2


def test_hidden_spans_do_not_move_to_a_table_without_their_row_policy(tmp_path, last_release):
    with earlier_server(tmp_path, last_release, guest=policies("spans"), ordinary="") as server:
        assert_refusal(server, "ordinary", "GRANT SHOW ROW POLICIES ON `default`")
        assert_refusal(server, "default", "first create these row policies on spans_v2 too, with the same names: guest")


def test_migration_needs_room_for_two_days(tmp_path, last_release, mount):
    disk = tmp_path / "disk"
    mount(disk, "size=300m")
    with earlier_server(disk, last_release) as server, server.open() as store:
        use_former_key(store)
        # Otherwise the migration would wait eight minutes until the server removes the parts that it has replaced.
        store.command(
            "ALTER TABLE spans_v2 MODIFY SETTING old_parts_lifetime = 0, cleanup_delay_period = 1, "
            "max_cleanup_delay_period = 1, cleanup_delay_period_random_add = 0"
        )
        insert_spans(store, 12_000, days=6, size=8000)
        with (disk / "other").open("wb") as other:
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(disk).free - 15 * MIB)
        assert_refusal(server, "default", r"needs \d\d MiB of free space on the disk default")

        os.truncate(disk / "other", (disk / "other").stat().st_size - 25 * MIB)  # half of what the spans take
        migrate(store)

        check_schema(store)
        assert store.rows("SELECT count() AS spans FROM spans_v2") == [{"spans": 12_002}]
