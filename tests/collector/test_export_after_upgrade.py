"""A segment whose insert was interrupted before an upgrade is stored once, although ClickHouse forgets its token."""

import json
import secrets
import time

import pytest
from spanhouse_storage import LOGS, TRACES, migrate
from spanhouse_storage.migrations.history import record_version
from spanhouse_storage.versions import SCHEMA_VERSION

from tests.collector.test_deduplication_window import write_events
from tests.collector.test_native_export import SPAN_COUNTS, count, create_call, export, insert_until
from tests.collector.traces import write_segment
from tests.support.logs import logs_request, logs_segment, record
from tests.support.spans import SECOND

pytestmark = [pytest.mark.anyio, pytest.mark.slow, pytest.mark.not_on_cluster("it exchanges tables of one server")]

LOG_COUNTS = {"logs": "count()", **dict.fromkeys(("log_arrivals", "log_counts_1m"), "sum(records)")}


@pytest.fixture
def store(embedded_stores, tmp_path):
    with embedded_stores.open(tmp_path / "engine") as store:
        yield store


@pytest.fixture
def interrupt(store, data, monkeypatch):
    """Return a function that leaves a segment as if its insert was killed a minute ago, after some block."""

    def leave_segment(content, last_table, signal=TRACES):
        token = f"{time.time_ns() - 60 * SECOND:020d}-{secrets.token_hex(4)}"
        segment = write_segment(data, content, token, signal.name)
        write_events(data, 0, attempted_token=token, signal=signal.name)
        if last_table:
            insert_until(store, monkeypatch, segment, last_table, signal)

    return leave_segment


def upgrade(store, *tables, rows="*"):
    """Replace tables by copies, as a migration does. These have the rows, but know no tokens."""
    for table in tables:
        store.command(f"CREATE TABLE copy AS {table}")
        store.command(f"INSERT INTO copy SELECT {rows} FROM {table}")
        store.command(f"EXCHANGE TABLES copy AND {table}")
        store.command("DROP TABLE copy SYNC")
    record_version(store, SCHEMA_VERSION, "one_layout")


@pytest.mark.parametrize("last_table", [None, "spans_v2", "trace_index", "red_1m", "arrivals"])
async def test_spans_are_completed_once(start, store, tmp_path, interrupt, last_table):
    (tmp_path / "other").write_bytes(create_call("other"))  # the rollup of this minute has more spans than the segment
    store.insert_segment(tmp_path / "other", "other")
    interrupt(create_call("shop"), last_table)
    upgrade(store, "spans_v2", "arrivals", "red_1m")
    migrate(store)

    assert (await export(start))["quarantined"] == 0

    assert count(store, "shop", SPAN_COUNTS) == count(store, "other", SPAN_COUNTS) == dict.fromkeys(SPAN_COUNTS, 2)


@pytest.mark.parametrize("last_table", [None, *LOG_COUNTS])
async def test_log_records_are_completed_once(start, store, interrupt, last_table):
    interrupt(logs_segment([logs_request({"web": [record("a"), record("b")]})], tenant="shop"), last_table, LOGS)
    upgrade(store, *LOG_COUNTS)

    assert (await export(start))["quarantined"] == 0

    assert count(store, "shop", LOG_COUNTS) == dict.fromkeys(LOG_COUNTS, 2)


async def test_segment_whose_spans_have_moved_is_quarantined(start, store, data, interrupt):
    interrupt(create_call("shop"), "spans_v2")
    upgrade(store, "spans_v2", rows="* REPLACE (ts + toIntervalNanosecond(1) AS arrived)")

    assert (await export(start))["quarantined"] == 1

    (path,) = (data.quarantine / "traces").glob("*.json")
    assert json.loads(path.read_text())["kind"] == "partial"
    assert count(store, "shop", {"spans_v2": "count()"}) == {"spans_v2": 2}
