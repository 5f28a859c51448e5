"""A single server that remembers the token of an insert, but lacks one of its parts."""

import shutil
import time
from contextlib import ExitStack
from itertools import takewhile

import anyio
import pytest
from spanhouse_query.documents import Documents
from spanhouse_storage import LOGS, METRICS, TRACES, StoreUnavailable, lost_parts
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.leases import lease as leases
from spanhouse_storage.leases.lease import Lease
from spanhouse_storage.lost_parts import COMPARISONS, IDEMPOTENT_TABLES, insert_and_compare, may_have_lost_parts

from tests.engines.traffic import HOUR, MINUTE, order_logs, orders, shop_metrics
from tests.support.profile_server import ProfileServer

pytestmark = pytest.mark.slow

MEASURES = {
    TRACES: {
        **dict.fromkeys(("spans_v2", "rejects"), "count()"),
        **dict.fromkeys(("arrivals", "trace_index", "red_1m", "red_1h", "red_1d"), "sum(spans)"),
        "resources": "uniqExact(id)",
    },
    LOGS: {"logs": "count()", "log_arrivals": "sum(records)", "log_counts_1m": "sum(records)"},
    METRICS: {"metric_numbers": "count()", "metric_histograms": "count()", "metric_series": "uniqExact(series)"},
}
LOSSES = [(signal, table) for signal, measures in MEASURES.items() for table in (None, *measures)]


def create_request(signal, now):
    """Return a request with items of two days."""
    spans = orders(now - MINUTE, now - 25 * HOUR)
    if signal is METRICS:
        return shop_metrics(now - 25 * HOUR, now, now - 26 * HOUR)
    if signal is LOGS:
        return order_logs(spans)
    spans.resource_spans[0].scope_spans[0].spans.add(name="without ids")
    return spans


def list_parts(store, table):
    return {row["path"] for row in store.rows("SELECT path FROM system.parts WHERE table = {t:String}", {"t": table})}


def measure(store, signal, tenant):
    return {
        table: store.rows(f"SELECT {total} AS total FROM {table} WHERE tenant = '{tenant}'")[0]["total"]
        for table, total in MEASURES[signal].items()
    }


class Case:
    """A tenant with a stored segment, and a second one of which a table loses a part.

    Spans and log records are equal in both, so that the sums of the first cannot be taken for those of the second.
    """

    def __init__(self, store, directory, signal, table):
        self.signal, self.tenant, self.arrived = signal, f"{signal.name}-{table}", time.time_ns()
        self.path = directory / self.tenant
        request = create_request(signal, self.arrived).SerializeToString()
        if signal is not METRICS and table != "resources":
            self.path.write_bytes(encode_frame(self.tenant, self.arrived - 1, request))
            store.insert_segment(self.path, f"earlier-{self.tenant}", signal)
        earlier_parts = list_parts(store, table or "")
        self.path.write_bytes(encode_frame(self.tenant, self.arrived, request))
        store.insert_segment(self.path, self.tenant, signal)
        self.lost_parts = sorted(list_parts(store, table or "") - earlier_parts)[:1]
        self.expected = measure(store, signal, self.tenant)


@pytest.fixture(scope="module")
def restarted(tmp_path_factory):
    """Return a store whose server has lost parts, and the cases by signal and table."""
    directory = tmp_path_factory.mktemp("lost")
    server = ProfileServer(directory / "server")
    with ExitStack() as stack:
        with server:
            store = stack.enter_context(server.open())
            store.command("SYSTEM STOP MERGES")
            cases = {loss: Case(store, directory, *loss) for loss in LOSSES}
            anyio.run(Lease(store.queries, "task").renew)
            anyio.run(Documents(store.queries, "view").replace, "shop", "orders", 0, "lost")
            state_parts = [*list_parts(store, "leases"), *list_parts(store, "documents")]
        for part in state_parts + [part for case in cases.values() for part in case.lost_parts]:
            shutil.rmtree(part)
        with server:
            yield store, cases


@pytest.mark.parametrize("loss", LOSSES, ids=lambda loss: f"{loss[0].name}-{loss[1]}")
def test_segment_is_stored_once(restarted, loss):
    store, cases = restarted
    case = cases[loss]
    store.insert_segment(case.path, case.tenant, case.signal)
    assert (measure(store, case.signal, case.tenant) == case.expected) == (loss[1] is None)

    for _ in range(2):
        insert_and_compare(store, case.path, case.tenant, case.signal, case.arrived)
        assert measure(store, case.signal, case.tenant) == case.expected
    assert store.rows("SHOW TABLES LIKE 'repeated%'") == []


def test_unfinished_insert_of_another_collector_causes_no_duplicate(restarted, tmp_path):
    store, _ = restarted
    now = time.time_ns()
    request = create_request(TRACES, now).SerializeToString()
    for name, arrived in (("other", now - 1), ("own", now)):
        (tmp_path / name).write_bytes(encode_frame("shared", arrived, request))
    ((first_block, *_),) = store.convert(tmp_path / "other", TRACES, 1)
    store.insert_block(*first_block, "other")

    insert_and_compare(store, tmp_path / "own", "own", TRACES, now)
    store.insert_segment(tmp_path / "other", "other")

    totals = measure(store, TRACES, "shared")
    assert {totals[table] for table in ("trace_index", "red_1m", "red_1h", "red_1d")} == {totals["spans_v2"]}


@pytest.mark.parametrize("is_lost", [True, False])
def test_sums_are_compared_again_when_another_collector_has_finished(restarted, tmp_path, monkeypatch, is_lost):
    store, _ = restarted
    monkeypatch.setattr(lost_parts, "_SETTLE_SECONDS", 3600)
    now, tenant = time.time_ns(), f"interrupted-{is_lost}"
    frame = encode_frame(tenant, now - 1, orders(now - MINUTE, now - MINUTE).SerializeToString())
    (tmp_path / "other").write_bytes(frame)
    (tmp_path / "own").write_bytes(encode_frame(tenant, now, orders(now - MINUTE).SerializeToString()))
    store.insert_segment(tmp_path / "own", f"own-{tenant}")
    if is_lost:
        store.command(f"ALTER TABLE red_1m DELETE WHERE tenant = '{tenant}' SETTINGS mutations_sync = 1")
    (blocks,) = store.convert(tmp_path / "other", TRACES, 1)
    for table, block in takewhile(lambda entry: entry[0] != "arrivals", blocks):
        store.insert_block(table, block, f"other-{tenant}")

    with pytest.raises(StoreUnavailable, match="waiting for other collectors"):
        insert_and_compare(store, tmp_path / "own", f"own-{tenant}", TRACES, now)
    store.insert_segment(tmp_path / "other", f"other-{tenant}")
    insert_and_compare(store, tmp_path / "own", f"own-{tenant}", TRACES, now)

    totals = measure(store, TRACES, tenant)
    assert {totals[table] for table in ("trace_index", "red_1m", "red_1h", "red_1d")} == {totals["spans_v2"]}


@pytest.mark.enumerates
def test_each_block_has_one_rule(restarted):
    store, cases = restarted
    segments = [cases[signal, None] for signal in MEASURES]
    tables = {table for case in segments for table, _ in store.convert(case.path, case.signal, 1)[0]}

    assert [table for table in tables if (table in COMPARISONS) == (table in IDEMPOTENT_TABLES)] == []


def test_only_an_insert_from_before_the_start_of_the_server_is_compared(restarted):
    store, _ = restarted

    assert may_have_lost_parts(store, 3600)
    assert not may_have_lost_parts(store, -3)


def test_lease_is_acquired_although_its_epoch_was_lost(restarted, monkeypatch):
    store, _ = restarted
    monkeypatch.setattr(leases, "_READ_DELAYS", (0.0,))

    assert [anyio.run(Lease(store.queries, "task").renew) for _ in range(2)] == [True, False]


def test_document_is_saved_although_its_revision_was_lost(restarted):
    store, _ = restarted

    assert anyio.run(Documents(store.queries, "view").replace, "shop", "orders", 0, "saved").content == "saved"
