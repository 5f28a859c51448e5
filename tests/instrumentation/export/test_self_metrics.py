from pathlib import Path

import pytest
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader, NumberDataPoint
from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.export.self_metrics import register_self_metrics
from spanhouse_instrumentation.export.span_processor import ProcessorCounts
from spanhouse_instrumentation.settings import Settings

from tests.instrumentation.export.otlp import create_batch
from tests.support.ports import free_port

DROPPED = "spanhouse.instrumentation.spans.dropped"
DOCUMENT = Path(__file__).parents[3] / "docs/reference/instrumentation.md"


@pytest.fixture
def metrics(tmp_path):
    """Metrics of a process that has spooled two spans and dropped four."""
    reader = InMemoryMetricReader()
    provider = MeterProvider([reader])
    url = f"http://user:secret@127.0.0.1:{free_port()}"
    exporter = SpanhouseExporter(Settings(spool_dir=str(tmp_path)), {"OTEL_EXPORTER_OTLP_ENDPOINT": url})
    register_self_metrics(exporter, ProcessorCounts(dropped=3, failed=1), provider.get_meter("test"))
    exporter.export(create_batch(1, 2))
    data = reader.get_metrics_data()
    assert data is not None
    yield {
        metric.name: metric
        for resource in data.resource_metrics
        for scope in resource.scope_metrics
        for metric in scope.metrics
    }
    exporter.close(1)
    provider.shutdown()


def points(metric):
    return [point for point in metric.data.data_points if isinstance(point, NumberDataPoint)]


def test_spans_are_counted_by_outcome(metrics):
    assert [point.value for point in points(metrics["spanhouse.instrumentation.spans.spooled"])] == [2]
    drops = {(point.attributes or {})["reason"]: point.value for point in points(metrics[DROPPED])}
    assert {reason: spans for reason, spans in drops.items() if spans} == {"queue_full": 3, "not_encoded": 1}


def test_endpoint_names_contain_no_passwords(metrics):
    [point] = points(metrics["spanhouse.instrumentation.breaker.state"])

    assert str((point.attributes or {})["endpoint"]).startswith("http://127.0.0.1:")


def test_documentation_lists_all_metrics(metrics):
    document = DOCUMENT.read_text("utf-8")

    assert len(metrics) == document.count("| `spanhouse.instrumentation.") == 6
    for name, metric in metrics.items():
        assert f"| `{name}` | {metric.description} |" in document
    for point in points(metrics[DROPPED]):
        assert f"`{(point.attributes or {})['reason']!s}`" in document
