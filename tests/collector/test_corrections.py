"""After the corrections, the tables are those of one segment with the same spans."""

import random
import secrets
import time
from collections import Counter
from contextlib import suppress
from itertools import count
from types import SimpleNamespace

import anyio
import pytest
from anyio import CapacityLimiter
from prometheus_client import CollectorRegistry
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.corrections import reading
from spanhouse_collector.corrections.job import Corrections
from spanhouse_collector.corrections.reading import Judge
from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_storage.config import SpanOverrides

from tests.support import field_traces
from tests.support import related_spans as shapes
from tests.support.cluster_stores import truncate_cluster_tables
from tests.support.effort import IS_RELEASE
from tests.support.field_traces import Trace
from tests.support.spans import CLIENT, SECOND, SERVER, frame, group_by_service, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

MINUTE = 60 * SECOND
OF_TENANT = "WHERE tenant = {tenant:String}"
RED_KEY = "service, operation, kind, entry, environment, class, request, workload, entry_type"
RED_SUMS = """toInt64(sum(spans)) AS total, round(sum(requests), 6), round(sum(duration_sum), -3),
    round(sum(errors), 6), round(sum(implied_errors), 6), round(sum(graphql_errors), 6),
    mapFilter((k, v) -> abs(v) > 1e-6, sumMap(buckets))::String,
    mapFilter((k, v) -> abs(v) > 1e-6, sumMap(failed_buckets))::String"""
NOT_EMPTY = "GROUP BY ALL HAVING total != 0 ORDER BY ALL"
CONTENTS = {
    "spans": f"""SELECT service, name, hex(trace_id), hex(span_id), class, entry_type, request, marks,
        bitTest(sides, 0), bitTest(sides, 4) FROM spans_v2 {OF_TENANT} ORDER BY ALL""",
    **{
        table: f"SELECT {time}, {RED_KEY}, {RED_SUMS} FROM {table} {OF_TENANT} {NOT_EMPTY}"
        for table, time in (("red_1m", "minute"), ("red_1d", "day"))
    },
    "index": f"SELECT hex(trace_id), sum(spans), sum(errors) FROM trace_index {OF_TENANT} GROUP BY ALL ORDER BY ALL",
    "arrivals": f"SELECT minute, sum(spans) FROM arrivals {OF_TENANT} GROUP BY ALL ORDER BY ALL",
}


def create_job(store, settle=0):
    return Corrections(store, RollupConfig(settle=settle), CapacityLimiter(1), CollectorMetrics(CollectorRegistry()))


class Tenants:
    """The tenant `whole` gets some spans in one segment, and `parts` in several."""

    def __init__(self, store, directory):
        self._store, self._directory, self._prefix = store, directory, secrets.token_hex(4)

    def name(self, tenant):
        return self._prefix + tenant

    def send(self, tenant, *batches, received_at=None):
        for spans in batches:
            body, path = request(group_by_service(spans)).SerializeToString(), self._directory / secrets.token_hex(8)
            path.write_bytes(frame(body, tenant=self._prefix + tenant, received_at=received_at))
            self._store.insert_segment(path, path.name)

    def rows(self, sql, tenant="parts"):
        return [tuple(row.values()) for row in self._store.rows(sql, {"tenant": self._prefix + tenant})]

    def set_back_storage(self, tenant, minutes):
        update = f"ALTER TABLE {self._store.layout.local_table('arrivals')} UPDATE stored = stored - {60 * minutes}"
        self._store.command(f"{update} WHERE tenant = '{self._prefix}{tenant}' SETTINGS mutations_sync = 1")

    def forget_segments(self):
        """Otherwise the job of each later test would examine them again."""
        self._store.command(f"DELETE FROM arrivals WHERE startsWith(tenant, '{self._prefix}')")

    def assert_equal(self):
        for name, sql in CONTENTS.items():
            whole, parts = self.rows(sql, "whole"), self.rows(sql)
            assert whole
            assert [row for row in parts if row not in whole] == [row for row in whole if row not in parts], name
            assert len(parts) == len(whole), name


@pytest.fixture
def tenants(store, tmp_path):
    if store.layout.is_cluster:
        truncate_cluster_tables(store)
    tenants = Tenants(store, tmp_path)
    yield tenants
    if not store.layout.is_cluster:
        tenants.forget_segments()


@pytest.mark.parametrize("seed", range(5 if IS_RELEASE else 1))
@pytest.mark.parametrize("has_flags", [True, False], ids=["flags", "no flags"])
@pytest.mark.parametrize("age", [20 * SECOND, 30 * MINUTE], ids=["timely", "late"])
async def test_shuffled_and_repeated_spans_give_the_rows_of_one_segment(store, tenants, age, has_flags, seed):
    generator, job = random.Random(seed), create_job(store)
    spans = shapes.all_shapes(generator, time.time_ns() - age, has_flags=has_flags)
    tenants.send("whole", spans)

    for batch in shapes.shuffled_batches(generator, spans, 6):
        tenants.send("parts", batch)
        if generator.random() < 0.6:
            await job.step()
    await job.step()

    tenants.assert_equal()


@pytest.mark.parametrize("order", [1, -1], ids=["by their ends", "reversed"])
@pytest.mark.parametrize(
    "shape", [shapes.long_request, shapes.late_step, shapes.graphql, shapes.batch, shapes.mcp, shapes.orm]
)
async def test_spans_that_arrive_one_by_one_when_they_end(store, tenants, shape, order):
    job, trace = create_job(store), Trace(time.time_ns() - SECOND)
    shape(trace, fails=True)
    tenants.send("whole", trace)

    for pair in sorted(trace, key=lambda pair: order * pair[1].end_time_unix_nano):
        tenants.send("parts", [pair])
        await job.step()

    tenants.assert_equal()


class Killed(BaseException):
    pass


@pytest.mark.parametrize("writes", range(8))
async def test_correction_is_applied_once_after_a_kill(store, tenants, monkeypatch, writes):
    """Its writes are the journal, two mutations, three blocks and the journal again."""
    shapes.graphql(trace := Trace(time.time_ns()), fails=True)
    tenants.send("whole", trace)
    job = create_job(store)
    await job.step()
    tenants.send("parts", trace[:3], trace[3:], trace[2:3])
    remaining = count(writes, -1)

    def kill_before(write):
        def counted(*arguments, **options):
            if next(remaining) == 0:
                raise Killed
            return write(*arguments, **options)

        return counted

    with monkeypatch.context() as patch, suppress(Killed):
        for owner, name in ((store, "insert_block"), (store.queries, "insert"), (store.queries, "execute")):
            patch.setattr(owner, name, kill_before(getattr(owner, name)))
        await job.step()
    shapes.graphql(later := Trace(time.time_ns()))
    tenants.send("whole", later)
    tenants.send("parts", later[3:], later[:3])
    await create_job(store).step()

    tenants.assert_equal()


async def test_two_leaders_correct_once(store, tenants):
    shapes.graphql(trace := Trace(time.time_ns()), fails=True)
    jobs = create_job(store), create_job(store)
    for job in jobs:
        await job.step()
    tenants.send("whole", trace)
    tenants.send("parts", trace[:3], trace[3:], trace)

    async with anyio.create_task_group() as group:
        for job in jobs:
            group.start_soon(job.attempt)
    for job in jobs:
        assert await job.run_now()

    tenants.assert_equal()


@pytest.mark.parametrize("order", [1, -1])
async def test_copy_that_has_failed_stays(store, tenants, order):
    passed = span("GET /", kind=SERVER)
    failed = span("GET /", trace_id=passed.trace_id, span_id=passed.span_id, kind=SERVER, error=True)
    failed.start_time_unix_nano, failed.end_time_unix_nano = passed.start_time_unix_nano, passed.end_time_unix_nano
    tenants.send("whole", [("web", passed), ("web", failed)][::order])
    tenants.send("parts", *[[("web", passed)], [("web", failed)]][::order])
    await create_job(store).step()

    tenants.assert_equal()
    assert tenants.rows(f"SELECT status FROM spans_v2 {OF_TENANT}") == [("error",)]


async def test_other_spans_with_the_id_of_a_span_stay(store, tenants):
    client = span("get", kind=CLIENT)
    ids = {"trace_id": client.trace_id, "span_id": client.span_id, "start": client.start_time_unix_nano}
    server, longer = span("get", kind=SERVER, **ids), span("get", kind=CLIENT, duration=SECOND, **ids)
    parts = [span("", parent=client.span_id, duration=0, attributes={"tag": value}, **ids) for value in "ab"]
    spans = [("web", client), ("cart", client), ("cart", server), ("web", longer), *(("web", part) for part in parts)]
    tenants.send("whole", spans)
    tenants.send("parts", spans[:-1], spans[::-1])
    await create_job(store).step()

    tenants.assert_equal()
    assert tenants.rows(f"SELECT count() FROM spans_v2 {OF_TENANT}") == [(6,)]


async def test_span_seeks_what_its_deleted_copy_did(store, tenants):
    shapes.graphql(trace := Trace(time.time_ns()), fails=True)
    job, (*rest, handler, operation, resolver) = create_job(store), trace
    tenants.send("whole", trace)
    for batch in ([handler], [handler, operation, resolver], rest):
        tenants.send("parts", batch)
        await job.step()

    tenants.assert_equal()


async def test_segment_that_is_stored_twice_keeps_its_spans(store, tenants):
    spans, now = [("web", span(kind=SERVER))], time.time_ns()
    tenants.send("parts", spans, spans, received_at=now)
    tenants.send("parts", spans)
    await create_job(store).step()

    assert tenants.rows(f"SELECT count() > 0, uniqExact(arrived) FROM spans_v2 {OF_TENANT}") == [(1, 1)]


async def test_thousands_of_requests_get_names_of_their_own(store, tenants):
    roots = [span("POST /graphql", kind=SERVER) for _ in range(17_500)]
    operations = [
        span(
            "execute", parent=root, attributes={"graphql.operation.type": "query", "graphql.operation.name": f"Q{rank}"}
        )
        for rank, root in enumerate(roots)
    ]
    service = secrets.token_hex(4)
    tenants.send("parts", *([(service, item) for item in spans] for spans in (operations, roots)))
    await create_job(store).step()

    assert tenants.rows(f"SELECT uniqExact(request) FROM spans_v2 {OF_TENANT} AND kind = 'server'") == [(17_500,)]


async def test_traces_that_do_not_fit_into_memory_together_are_corrected_in_parts(store, tenants, monkeypatch):
    monkeypatch.setattr(reading, "_MAX_BYTES", 100_000)
    prompts = {f"prompt.{number}": "x" * 1000 for number in range(30)}
    spans = [("web", span(attributes=prompts)) for _ in range(2)]
    too_large = [("web", span("large", trace_id=b"1" * 16, attributes=prompts)) for _ in range(2)]
    tenants.send("parts", spans + too_large, spans + too_large)
    await create_job(store).step()

    counts = tenants.rows(f"SELECT name = 'large' AS large, count() FROM spans_v2 {OF_TENANT} GROUP BY large")
    assert dict(counts) == {0: 2, 1: 4}


async def test_request_of_several_days_finds_its_first_step(store, tenants):
    trace, days = Trace(time.time_ns()), 4 * 24 * 3_600_000
    request = trace.add("export", "POST /export", SERVER, at=-days, ms=days, attributes=shapes.POST)
    trace.add("export", "write", SERVER, request, at=5 - days, ms=7)
    tenants.send("whole", trace)
    job = create_job(store)
    for pair in reversed(trace):
        tenants.send("parts", [pair])
        await job.step()

    tenants.assert_equal()


async def test_copy_with_a_wrong_clock_is_found_in_another_minute(store, tenants):
    spans, job = [("web", span(kind=SERVER, start=SECOND))], create_job(store)
    for age in (10 * MINUTE, 0):
        tenants.send("parts", spans, received_at=time.time_ns() - age)
        await job.step()

    assert tenants.rows(f"SELECT count() FROM spans_v2 {OF_TENANT}") == [(1,)]
    assert tenants.rows(f"SELECT sum(requests) FROM red_1d {OF_TENANT}") == [(1,)]


async def test_count_is_taken_back_under_the_name_of_its_budget(store, tenants):
    service = secrets.token_hex(4)
    spans = [(service, span(f"GET /orders/{number:04}", kind=SERVER)) for number in range(2100)]
    tenants.send("parts", spans, spans[::2])
    await create_job(store).step()

    totals = dict(tenants.rows(f"SELECT operation, sum(requests) FROM red_1m {OF_TENANT} GROUP BY operation"))
    assert totals.pop("GET /orders/(id)") == 100
    assert Counter(totals.values()) == {1: 2000}


async def test_role_of_a_rule_stays_after_the_rule_has_gone(store, tenants):
    field_traces.two_instrumentations(trace := Trace(time.time_ns()))
    overrides, store.span_overrides = store.span_overrides, SpanOverrides([("shop:GET /cart", "request")])
    tenants.send("whole", trace)
    tenants.send("parts", trace[-1:], trace[:-1], trace)
    store.span_overrides = overrides
    await create_job(store).step()

    tenants.assert_equal()


async def test_split_traces_that_need_no_correction_are_not_read(store, tenants, monkeypatch):
    judged, plan = set(), Judge.plan

    def record(judge, tenant, extents, context):
        judged.update(trace.id for trace in extents)
        return plan(judge, tenant, extents, context)

    monkeypatch.setattr(Judge, "plan", record)
    trace = Trace(time.time_ns(), has_flags=False)
    for shape in (field_traces.model, field_traces.message, field_traces.proxy):
        shape(trace)
    tenants.send("parts", *([pair] for pair in trace))

    await create_job(store).step()

    assert judged.isdisjoint(item.trace_id for _, item in trace)
    assert tenants.rows(f"SELECT max(corrections) FROM red_1m {OF_TENANT}") == [(0,)]


async def test_step_is_due_after_a_pause_until_the_segments_have_settled(store, tenants, monkeypatch):
    tenants.send("parts", [("web", span())])
    patient, hasty = create_job(store, settle=3600), create_job(store)
    for job in (patient, hasty):
        await job.step()

    assert not patient.is_due()
    later = SimpleNamespace(monotonic=lambda: time.monotonic() + 7200)
    monkeypatch.setattr("spanhouse_collector.corrections.job.time", later)
    assert patient.is_due()
    assert hasty.is_due() != store.is_embedded


async def test_backlog_is_examined_in_several_steps(store, tenants):
    if store.layout.is_cluster:
        pytest.skip("a mutation reaches only the first of the test shards")
    job, count_spans = create_job(store), f"SELECT count() FROM spans_v2 {OF_TENANT}"
    await job.step()
    for tenant, age in (("earlier", 30 * MINUTE), ("later", 0)):
        spans = [("web", span(kind=SERVER, start=time.time_ns() - 5 * MINUTE - age))]
        tenants.send(tenant, spans, spans)
    tenants.set_back_storage("earlier", minutes=30)

    await job.step()
    assert [tenants.rows(count_spans, tenant) for tenant in ("earlier", "later")] == [[(1,)], [(2,)]]
    await job.step()
    assert tenants.rows(count_spans, "later") == [(1,)]


async def test_counts_stay_until_the_spans_have_changed(store, tenants, monkeypatch):
    async def reach_no_shard(*_, **__):
        pass

    shapes.graphql(trace := Trace(time.time_ns()), fails=True)
    job = create_job(store)
    tenants.send("whole", trace)
    tenants.send("parts", trace[:3], trace[3:], trace)
    with monkeypatch.context() as patch:
        patch.setattr(store.queries, "execute", reach_no_shard)
        assert not await job.run_now()
        assert not await job.run_now()
    assert tenants.rows(f"SELECT max(corrections) FROM red_1m {OF_TENANT}") == [(0,)]

    assert await job.run_now()
    tenants.assert_equal()
