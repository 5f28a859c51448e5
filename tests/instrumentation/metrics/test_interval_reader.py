import subprocess

import pytest
from opentelemetry.sdk.metrics import Counter, MeterProvider
from opentelemetry.sdk.metrics.export import (
    AggregationTemporality,
    MetricExporter,
    MetricExportResult,
)
from spanhouse_instrumentation.metrics.interval_reader import IntervalReader
from spanhouse_instrumentation.privacy.censor import OpenCensor

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment
from tests.support.children import Child
from tests.support.polling import eventually

PROGRAM = "import os, sys; os.fork(); sys.stdin.read()"


class RecordingExporter(MetricExporter):
    """Stores the values of the counter `sales` for each export."""

    def __init__(self):
        super().__init__(preferred_temporality={Counter: AggregationTemporality.DELTA})
        self.exports = []

    def export(self, metrics_data, timeout_millis=10000, **kwargs):
        scopes = [scope for resource in metrics_data.resource_metrics for scope in resource.scope_metrics]
        metrics = [metric for scope in scopes for metric in scope.metrics if metric.name == "sales"]
        self.exports.append([point.value for metric in metrics for point in metric.data.data_points])
        return MetricExportResult.SUCCESS

    def force_flush(self, timeout_millis=10000):
        return True

    def shutdown(self, timeout_millis=30000, **kwargs):
        pass


def find_process_ids(sink):
    return {
        attribute.value.int_value
        for request in sink.metrics
        for resource in request.resource_metrics
        for attribute in resource.resource.attributes
        if attribute.key == "process.pid"
    }


@pytest.mark.slow
def test_forked_process_exports_own_metrics(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_METRIC_EXPORT_INTERVAL="200")
        command = [SPANHOUSE_RUN, "python", "-c", PROGRAM]
        with Child(command, cwd=tmp_path, env=variables, stdin=subprocess.PIPE) as process:
            # Once it is closed, both processes end.
            eventually(lambda: len(find_process_ids(sink)) == 2)

    assert process.pid in find_process_ids(sink)


def test_measurements_are_exported_once():
    exporter = RecordingExporter()
    reader = IntervalReader(exporter, 3600, OpenCensor())
    provider = MeterProvider([reader], shutdown_on_exit=False)
    provider.get_meter("shop").create_counter("sales").add(5)

    for _ in range(3):
        assert reader.force_flush()
    provider.shutdown()

    assert exporter.exports == [[5]]
