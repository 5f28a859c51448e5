"""Each row is stored once, wherever an export is interrupted, and whether or not the next process has the module."""

import json
import secrets
import time

import pytest
from spanhouse_collector.write_ahead_log.segment import create_token
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.conftest import wait_until
from tests.collector.fault_injection import fail_calls
from tests.collector.traces import write_segment
from tests.native.trace_tables import assert_same_rows
from tests.support.native import remove_native, require_native
from tests.support.spans import CLIENT, SECOND, SERVER, frame, request, span

pytestmark = pytest.mark.anyio

OTHER_TABLES = ("spans_v2", "red_1m", "attribute_keys", "arrivals", "resources")
TABLES = ("trace_index", *(pytest.param(table, marks=pytest.mark.slow) for table in OTHER_TABLES))
DAY = 86_400 * SECOND


@pytest.fixture(autouse=True)
def native_module():
    require_native()


def create_frames(store, directory, *starts):
    """Return a frame with a call for each start, its tenant, and another tenant for which the views have stored it."""
    clients = [span(kind=CLIENT, start=start) for start in starts or [None]]
    servers = [span(kind=SERVER, parent=client, start=client.start_time_unix_nano, error=True) for client in clients]
    servers[0].events.add().attributes.add(key="exception.type")
    body, now = request({"web": clients, "stock": servers}).SerializeToString(), time.time_ns()
    tenant, reference = secrets.token_hex(8), secrets.token_hex(8)
    (directory / reference).write_bytes(frame(body, tenant=reference, received_at=now))
    store.insert_segment(directory / reference, reference, use_views=True)
    return frame(body, tenant=tenant, received_at=now), tenant, reference


def insert_until(store, monkeypatch, segment, last_table, *signal):
    """Insert the blocks of a segment, as a process does that is killed after one of them."""
    insert_block = Store.insert_block

    def insert_and_fail(store, table, *arguments):
        insert_block(store, table, *arguments)
        if table == last_table:
            raise StoreUnavailable("killed")

    with monkeypatch.context() as patch:
        patch.setattr(Store, "insert_block", insert_and_fail)
        with pytest.raises(StoreUnavailable, match="killed"):
            store.insert_segment(segment.path, segment.token, *signal)


async def export(start):
    async with start() as running:
        await running.wait_for_empty_log()
        return running.status


@pytest.mark.slow
@pytest.mark.parametrize("has_module", [True, False], ids=["with the module", "without the module"])
@pytest.mark.parametrize("last_table", TABLES)
async def test_interrupted_insert_of_blocks_is_completed(
    start, store, data, tmp_path, monkeypatch, last_table, has_module
):
    content, tenant, reference = create_frames(store, tmp_path)
    insert_until(store, monkeypatch, write_segment(data, content), last_table)
    if not has_module:
        remove_native(monkeypatch)
    assert (await export(start))["quarantined"] == 0
    assert assert_same_rows(store, tenant, reference)["all_spans"] == 2
    arrivals = store.rows("SELECT spans, call_spans FROM arrivals WHERE tenant = {tenant:String}", {"tenant": tenant})
    assert arrivals == [{"spans": 2, "call_spans": 2}]


@pytest.mark.slow
async def test_segment_for_the_module_is_stored_without_it(start, store, data, tmp_path, monkeypatch):
    content, tenant, reference = create_frames(store, tmp_path)
    write_segment(data, content)
    remove_native(monkeypatch)
    await export(start)
    assert assert_same_rows(store, tenant, reference)["all_spans"] == 2


@pytest.mark.slow
@pytest.mark.parametrize("is_renamed", [False, True], ids=["logged without the module", "renamed without the module"])
async def test_segment_that_views_stored_is_recognized_with_the_module(
    start, store, data, tmp_path, monkeypatch, is_renamed
):
    content, tenant, reference = create_frames(store, tmp_path)
    native_token = create_token()
    with monkeypatch.context() as patch:
        remove_native(patch)
        segment = write_segment(data, content, f"{native_token}-v" if is_renamed else None)
        store.insert_segment(segment.path, segment.token)
    await export(start)
    assert assert_same_rows(store, tenant, reference)["all_spans"] == 2


@pytest.mark.slow
async def test_partly_stored_block_is_quarantined_without_the_module(start, store, data, tmp_path, monkeypatch):
    content, tenant, _ = create_frames(store, tmp_path, time.time_ns(), time.time_ns() - 3 * DAY)
    insert_until(store, monkeypatch, write_segment(data, content), "spans_v2")
    store.command(
        "DELETE FROM spans_v2 WHERE tenant = {tenant:String} AND ts < now() - INTERVAL 1 DAY", {"tenant": tenant}
    )
    remove_native(monkeypatch)
    assert (await export(start))["quarantined"] == 1
    (path,) = (data.quarantine / "traces").glob("*.json")
    assert json.loads(path.read_text())["kind"] == "partial"
    assert store.rows("SELECT count() AS n FROM all_spans WHERE tenant = {tenant:String}", {"tenant": tenant}) == [
        {"n": 2}
    ]


@pytest.mark.slow
async def test_parts_of_a_large_request_are_told_apart_without_the_module(start, store, monkeypatch):
    spans = [span(attributes={"text": "x" * 60_000}) for _ in range(200)]
    tenant, insert_segment = secrets.token_hex(8), Store.insert_segment

    def insert_only_one(*arguments, **options):
        insert_segment(*arguments, **options)
        fail_calls(patch, Store, "insert_segment", error=StoreUnavailable("down"))

    with monkeypatch.context() as patch:
        patch.setattr(Store, "insert_segment", insert_only_one)
        async with start(segment_bytes=1, segment_age=60) as running:
            await running.post(request({"web": spans}).SerializeToString(), x_scope_orgid=tenant)
            await wait_until(lambda: running.status["log"]["trouble"])
            assert 0 < running.count_new_spans() < len(spans)
    remove_native(monkeypatch)
    assert (await export(start))["quarantined"] == 0
    for sql in ("SELECT count() AS n FROM all_spans", "SELECT sum(spans) AS n FROM trace_index"):
        assert store.rows(f"{sql} WHERE tenant = '{tenant}'") == [{"n": len(spans)}]
