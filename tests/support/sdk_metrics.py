"""Metrics of the real SDK, stored at simulated times."""

from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.resources import Resource


class SdkMetrics:
    """The meter provider of one process. Times are unix nanoseconds."""

    def __init__(self, attributes, started_at):
        self._reader = InMemoryMetricReader()
        self._started_at = started_at
        self.provider = MeterProvider([self._reader], Resource(attributes), shutdown_on_exit=False)

    def export(self, at):
        """Return an OTLP request with the current values. Several requests can be concatenated."""
        if not (data := self._reader.get_metrics_data()):
            return b""
        request = encode_metrics(data)
        for scope in request.resource_metrics[0].scope_metrics:
            for metric in scope.metrics:
                for point in getattr(metric, metric.WhichOneof("data")).data_points:
                    point.start_time_unix_nano, point.time_unix_nano = self._started_at, at
        return request.SerializeToString()
