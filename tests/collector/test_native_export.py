"""Each row is stored once, wherever an export is interrupted."""

import secrets
import time

import pytest
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.traces import write_segment
from tests.support.spans import CLIENT, SECOND, SERVER, frame, request, span

pytestmark = pytest.mark.anyio

OTHER_TABLES = ("spans_v2", "red_1m", "attribute_keys", "arrivals", "resources")
TABLES = ("trace_index", *(pytest.param(table, marks=pytest.mark.slow) for table in OTHER_TABLES))
SPAN_COUNTS = {
    "spans_v2": "count()",
    **dict.fromkeys(("trace_index", "arrivals", "red_1m", "red_1h", "red_1d"), "sum(spans)"),
    "resources": "uniqExact(id)",
}


def create_call(tenant):
    """Return a frame with two spans of two services."""
    client = span(kind=CLIENT, start=time.time_ns() // (60 * SECOND) * 60 * SECOND)
    server = span(kind=SERVER, parent=client, start=client.start_time_unix_nano, error=True)
    server.events.add().attributes.add(key="exception.type")
    body = request({"web": [client], "stock": [server]}).SerializeToString()
    return frame(body, tenant=tenant, received_at=time.time_ns())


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


def count(store, tenant, measures):
    sql = "SELECT {} AS total FROM {} WHERE tenant = '{}'".format
    return {table: store.rows(sql(measure, table, tenant))[0]["total"] for table, measure in measures.items()}


@pytest.mark.parametrize("last_table", TABLES)
async def test_interrupted_insert_is_completed(start, store, data, monkeypatch, last_table):
    tenant = secrets.token_hex(8)
    insert_until(store, monkeypatch, write_segment(data, create_call(tenant)), last_table)

    assert (await export(start))["quarantined"] == 0

    assert count(store, tenant, SPAN_COUNTS) == dict.fromkeys(SPAN_COUNTS, 2)
    assert count(store, tenant, {"attribute_keys": "uniqExact(key)"}) == {"attribute_keys": 1}
