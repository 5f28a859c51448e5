import logging

import pytest
from spanhouse_collector.quarantine.entries import QuarantineDirectory
from spanhouse_storage import StoreUnavailable

from tests.collector.fault_injection import fail_calls
from tests.collector.own_metrics import GaugeReader
from tests.support.spans import request, span

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


@pytest.fixture
async def reader(store, tmp_path):
    return GaugeReader(store, tmp_path / "quarantine")


def fail_queries_with(patch, store, word):
    original_rows = store.queries.rows

    async def rows(sql, *args, **kwargs):
        if word in sql:
            raise StoreUnavailable("down")
        return await original_rows(sql, *args, **kwargs)

    patch.setattr(store.queries, "rows", rows)


async def test_all_groups_are_updated(reader, tmp_path):
    directory = tmp_path / "quarantine" / "traces"
    (directory / "retry").mkdir(parents=True)
    for path in (directory / "one.frame", directory / "retry" / "two.frame"):
        path.write_bytes(bytes(10))
    (directory / "one.json").write_text("{}")

    await reader.update()

    assert (reader.value("quarantine_items"), reader.value("quarantine_bytes")) == (2, 20)
    assert reader.value("engine_memory_bytes") > 0
    for name in ("parts", "rows", "size_bytes"):
        assert reader.value(f"table_{name}", table="schema_migrations") >= 1, name
    for group in ("quarantine", "engine_memory", "tables", "series", "truncated_spans"):
        assert reader.failures(group) == 0, group


async def test_negative_memory_is_read_again(reader, store, monkeypatch):
    original_rows, sizes = store.queries.rows, [-2467769, 9000000]

    async def rows(sql, *args, **kwargs):
        return await original_rows(
            f"SELECT {sizes.pop(0)} AS bytes" if "MemoryTracking" in sql else sql, *args, **kwargs
        )

    monkeypatch.setattr(store.queries, "rows", rows)
    await reader.update()

    assert reader.value("engine_memory_bytes") == 9000000


async def test_parts_are_counted_for_the_largest_partition(reader, store):
    store.command("CREATE TABLE parted (n UInt8) ENGINE = MergeTree PARTITION BY n ORDER BY n")
    store.command("SYSTEM STOP MERGES parted")
    for number in (1, 1, 1, 2, 2):
        store.command(f"INSERT INTO parted SELECT {number} FROM numbers(10)")

    await reader.update()

    assert reader.value("table_parts", table="parted") == 5
    assert reader.value("table_max_parts_per_partition", table="parted") == 3
    assert reader.value("table_rows", table="parted") == 50


async def test_failed_group_keeps_its_values_and_others_are_updated(reader, store, monkeypatch):
    await reader.update()
    memory = reader.value("engine_memory_bytes")
    with monkeypatch.context() as patch:
        fail_calls(patch, QuarantineDirectory, "measure")
        fail_queries_with(patch, store, "MemoryTracking")
        reader.metrics.table_rows.clear()
        await reader.update()

    assert reader.value("engine_memory_bytes") == memory
    assert reader.value("table_rows", table="schema_migrations") >= 1
    assert (reader.failures("quarantine"), reader.failures("engine_memory"), reader.failures("tables")) == (1, 1, 0)


async def test_repeated_failure_is_logged_once(reader, store, monkeypatch, caplog):
    caplog.set_level(logging.INFO, "spanhouse_collector.internal_telemetry.polled_gauges")
    with monkeypatch.context() as patch:
        fail_queries_with(patch, store, "MemoryTracking")
        await reader.update()
        await reader.update()
    await reader.update()

    assert [(record.levelname, record.getMessage().partition(",")[0]) for record in caplog.records] == [
        ("WARNING", "cannot update the metrics of engine_memory"),
        ("INFO", "updating the metrics of engine_memory works again"),
    ]


async def test_truncated_spans_are_counted_for_tenants_that_send_and_as_other(start, reader):
    large_span = span(attributes={"text": "x" * (3 << 20)})
    async with start(segment_age=0.05) as running:
        await running.post(request({"web": [large_span, span()]}).SerializeToString(), x_scope_orgid="wordy")
        await running.wait_for_empty_log()
        await reader.update()
        other_value = reader.value("stored_truncated_spans", tenant="other")
        reader.metrics.tenants.label("wordy")
        await reader.update(after=60)
        value_before_interval = reader.value("stored_truncated_spans", tenant="wordy")
        await reader.update(after=300)

    assert (other_value, value_before_interval) == (1, None)
    assert reader.value("stored_truncated_spans", tenant="wordy") == 1
    assert reader.value("stored_truncated_spans", tenant="other") is None
