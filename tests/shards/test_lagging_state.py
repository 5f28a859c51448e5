"""Documents and the audit log while replicas lack rows. The servers here do not replicate, so lag is simulated."""

from functools import partial

import pytest
from spanhouse_access.audit.records import Event
from spanhouse_query.documents import Documents
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import StoreUnavailable
from spanhouse_storage.cluster.current_reads import from_current_replica
from spanhouse_storage.cluster.layout import SINGLE_SERVER, Layout

from tests.access.installation import Process
from tests.support.clock import Clock
from tests.support.replicas import Replica

pytestmark = pytest.mark.anyio


def test_only_tables_with_state_are_read_from_a_current_replica():
    cluster, sql = Layout("db", is_cluster=True), "SELECT (SELECT 1 FROM leases) FROM documents FINAL"

    assert from_current_replica(sql, cluster) == (
        "SELECT (SELECT 1 FROM cluster('db', 'db', 'leases')) FROM cluster('db', 'db', 'documents') FINAL",
        {"max_replica_delay_for_distributed_queries": 1, "fallback_to_stale_replicas_for_distributed_queries": 1},
    )
    assert from_current_replica(sql, SINGLE_SERVER) == (sql, {})
    assert from_current_replica("SELECT 1 FROM spans_v2", cluster) == ("SELECT 1 FROM spans_v2", {})


@pytest.mark.slow
async def test_revision_that_is_not_visible_yet_is_neither_confirmed_nor_a_conflict(store):
    replica = Replica(store, store.queries)
    documents = Documents(replica, "dashboard")
    first = await documents.create("shop", "first")

    async def reach_another_replica(insert):
        pass

    replica.on_write["documents"] = reach_another_replica
    with pytest.raises(StoreUnavailable, match="revision 2 of the dashboard is not visible yet"):
        await documents.replace("shop", first.id, 1, "second")


@pytest.mark.slow
async def test_audit_records_that_a_replica_lacks_are_not_reported_as_deleted(shards, store, monkeypatch):
    process, query = Process(store, Clock(unix_milliseconds())), partial(shards.query, 0)
    for target in "abc":
        await process.audit.record(Event("ada", "password", "", "add_user", "", target, "allowed"))
    ((row_text,),) = query("SELECT hex(formatRow('RowBinary', *)) FROM spanhouse.audit_log WHERE number = 2")
    query("ALTER TABLE spanhouse.audit_log DELETE WHERE number = 2 SETTINGS mutations_sync = 1")

    async def keep_lagging(table, seconds):
        return False

    async def catch_up(table, seconds):
        store._backend.control.raw_insert(table, insert_block=bytes.fromhex(row_text), fmt="RowBinary")
        return True

    assert "1 records are missing" in (await process.owner.verify_audit_log()).faults[0]
    monkeypatch.setattr(process.directory.pool, "wait_for_replicas", keep_lagging)
    with pytest.raises(StoreUnavailable, match="a replica lacks"):
        await process.owner.verify_audit_log()
    monkeypatch.setattr(process.directory.pool, "wait_for_replicas", catch_up)
    assert (await process.owner.verify_audit_log()).faults == []
