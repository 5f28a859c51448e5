import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from spanhouse_collector.config import RollupConfig
from spanhouse_collector.edges.rollup import EdgeRollup
from spanhouse_collector.internal_telemetry import slow_spans
from spanhouse_storage import Store, StoreUnavailable

from tests.collector.fault_injection import fail_calls
from tests.collector.own_metrics import scrape_until
from tests.collector.traces import request_body

pytestmark = pytest.mark.anyio


@pytest.fixture
def exporter(monkeypatch):
    """Return an exporter that gets the collector's own spans."""
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(slow_spans, "tracer", provider.get_tracer("spanhouse_collector"))
    yield exporter
    provider.shutdown()


@pytest.mark.slow
async def test_only_slow_inserts_make_a_span(start, exporter, monkeypatch):
    monkeypatch.setattr(slow_spans, "SLOW_SECONDS", 3600)
    async with start(segment_age=0.05) as running:
        await running.export(request_body())
        await running.wait_for_empty_log()
        assert exporter.get_finished_spans() == ()

        monkeypatch.setattr(slow_spans, "SLOW_SECONDS", 0)
        await running.export(request_body())
        await running.wait_for_empty_log()
        spans = {span.name: span for span in exporter.get_finished_spans()}

    insert = spans["load segment"]
    assert insert.attributes["spanhouse.bytes"] > len(request_body())
    assert insert.start_time < insert.end_time


async def test_exception_makes_a_span_with_the_error(exporter):
    with pytest.raises(StoreUnavailable), slow_spans.trace_if_slow("load segment", {"spanhouse.segment": "7"}):
        raise StoreUnavailable("down")

    (span,) = exporter.get_finished_spans()
    assert (span.status.is_ok, span.status.description) == (False, "down")
    assert [event.name for event in span.events] == ["exception"]


@pytest.mark.slow
async def test_repeated_failures_make_one_span(start, exporter, monkeypatch):
    async def fail(_):
        raise StoreUnavailable("down")

    monkeypatch.setattr(EdgeRollup, "step", fail)
    fail_calls(monkeypatch, Store, "insert_segment", error=StoreUnavailable("down"))
    async with start(segment_age=0.05, rollup=RollupConfig(every=0.01)) as running:
        await running.export(request_body())
        await scrape_until(
            running,
            lambda samples: (
                samples["spanhouse_edge_rollup_failures_total"] >= 3
                and samples['spanhouse_segment_load_failures_total{signal="traces"}'] >= 2
            ),
        )

    assert sorted(span.name for span in exporter.get_finished_spans()) == ["load segment", "roll up edges"]
