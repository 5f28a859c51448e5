"""Definitions of the metrics that are computed from spans and log records.

Those that begin with `traces_` have the names and labels of Tempo's metrics generator (processors service-graphs and
span-metrics), which Grafana's service graph expects, or those of the Collector's span metrics connector. The reserved
ones follow the definitions of the pages, have the label `environment`, and cannot be hidden by a received metric. Rules
and SLOs read these.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Literal, get_args

from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS

from spanhouse_query.metrics.series.metric import Metric
from spanhouse_query.metrics.series.source import PointPart

type CallMeasure = Literal["calls", "errors", "client_ns", "server_ns", "gap_ns"]
type Measure = CallMeasure | Literal["spans", "client_errors", "duration_ns", "failed_ns", "records", "bytes"]
type Signal = Literal["traces", "logs"]
RESERVED_PREFIX = "spanhouse_service_"
_CONNECTOR = "traces_span_metrics"


@dataclass(frozen=True, slots=True)
class SpanMetric:
    """A metric that is computed from spans, with its name in PromQL.

    family: the name without a suffix such as `_bucket`. measure: what the metric counts, such as calls or errors.
    les: the finite bounds of a classic histogram, if they are not its default ones.
    """

    name: str
    family: str
    metric: Metric
    part: PointPart
    measure: Measure
    help: str
    les: tuple[str, ...] = ()

    @property
    def is_of_calls(self) -> bool:
        """Whether the metric counts calls between services instead of spans or log records."""
        return self.measure in get_args(CallMeasure.__value__)

    @property
    def is_reserved(self) -> bool:
        return self.name.startswith(RESERVED_PREFIX)

    @property
    def is_of_requests(self) -> bool:
        """Whether the metric counts only those spans that are requests."""
        return self.name.startswith(f"{RESERVED_PREFIX}request")

    @property
    def is_of_connector(self) -> bool:
        """Whether the metric stands in for one of the Collector's span metrics connector."""
        return self.name.startswith(_CONNECTOR)

    @property
    def unit_ns(self) -> int:
        """The unit of the metric's durations, in nanoseconds."""
        return MILLISECOND_NS if self.metric.unit == "ms" else SECOND_NS

    @property
    def signal(self) -> Signal:
        return "logs" if self.measure in ("records", "bytes") else "traces"


def _counter(family: str, measure: Measure, text: str) -> Iterator[SpanMetric]:
    name = f"{family}_total"
    yield SpanMetric(name, name, Metric(family, "sum", "", "cumulative", True), "value", measure, text)


def _classic_histogram(family: str, measure: Measure, text: str, unit: str = "s") -> Iterator[SpanMetric]:
    classic = Metric(family, "histogram", unit, "cumulative")
    yield SpanMetric(f"{family}_sum", family, classic, "sum", measure, text)
    yield SpanMetric(f"{family}_count", family, classic, "count", measure, text)
    yield SpanMetric(f"{family}_bucket", family, classic, "bucket", measure, text)


def _native_histogram(family: str, measure: Measure, text: str) -> SpanMetric:
    native = Metric(family, "exponential_histogram", "s", "cumulative")
    return SpanMetric(family, family, native, "histogram", measure, text)


def _histogram(family: str, measure: Measure, text: str) -> Iterator[SpanMetric]:
    """Yield the PromQL metrics for a classic histogram of durations, and a native one, whose name has no suffix."""
    yield from _classic_histogram(family, measure, text)
    yield _native_histogram(family, measure, text)


_REQUEST = "traces_service_graph_request"
SPAN_METRICS: Mapping[str, SpanMetric] = {
    metric.name: metric
    for metric in (
        *_counter(_REQUEST, "calls", "Calls from a client to a server."),
        *_counter(f"{_REQUEST}_failed", "errors", "Calls of which either side has status error."),
        *_histogram(
            f"{_REQUEST}_server_seconds",
            "server_ns",
            "How long calls took the server; where it sends no spans, as the client saw it.",
        ),
        *_histogram(f"{_REQUEST}_client_seconds", "client_ns", "How long calls took as the client saw it."),
        *_histogram(f"{_REQUEST}_messaging_system_seconds", "gap_ns", "How long messages waited for their consumer."),
        *_counter("traces_spanmetrics_calls", "spans", "Spans."),
        *_counter("traces_spanmetrics_client_errors", "client_errors", "Requests that got a status from 400 to 499."),
        *_histogram("traces_spanmetrics_latency", "duration_ns", "How long spans took, of whatever status."),
        *_counter(f"{_CONNECTOR}_calls", "spans", "Spans."),
        *_classic_histogram(f"{_CONNECTOR}_duration_milliseconds", "duration_ns", "How long spans took.", "ms"),
        *_classic_histogram(f"{_CONNECTOR}_duration_seconds", "duration_ns", "How long spans took."),
        *_counter("spanhouse_service_requests", "spans", "Requests."),
        *_counter("spanhouse_service_request_client_errors", "client_errors", "Requests with a status of 400 to 499."),
        *_histogram("spanhouse_service_request_seconds", "duration_ns", "How long requests took, apart from streams."),
        _native_histogram("spanhouse_service_request_failed_seconds", "failed_ns", "How long failed requests took."),
        *_counter("spanhouse_service_spans", "spans", "Spans, whether they are requests or not."),
        *_histogram("spanhouse_service_span_seconds", "duration_ns", "How long spans took."),
        *_counter("spanhouse_service_calls", "calls", "Calls from a client to a server."),
        *_counter("spanhouse_service_calls_failed", "errors", "Calls of which either side has status error."),
        *_histogram("spanhouse_service_message_wait_seconds", "gap_ns", "How long messages waited for their consumer."),
        *_counter("logs_records", "records", "Log records."),
        *_counter("logs_bytes", "bytes", "Bytes in the bodies and attributes of log records."),
    )
}
RESERVED_NAMES = frozenset(name for name, metric in SPAN_METRICS.items() if metric.is_reserved)
