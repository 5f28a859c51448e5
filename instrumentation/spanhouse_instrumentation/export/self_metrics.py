"""Metrics of the instrumentation itself, such as the numbers of exported and dropped spans."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from opentelemetry.metrics import CallbackOptions, Meter, Observation

from spanhouse_instrumentation.export.counts import DROP_REASONS, ExportCounts, Outcome
from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.export.span_processor import ProcessorCounts

_PREFIX = "spanhouse.instrumentation."
_OUTCOMES: Mapping[Outcome, str] = {
    "exported": "Spans accepted by an endpoint, including those from disk.",
    "rejected": "Spans that an endpoint rejected in a partial success.",
    "spooled": "Spans stored on disk because no endpoint was available.",
    "replayed": "Spans from disk accepted by an endpoint, including those of other processes.",
}
_BREAKER_DESCRIPTION = "Circuit breaker of each endpoint: 0 closed, 1 half open, 2 open."


def register_self_metrics(exporter: SpanhouseExporter, processor_counts: ProcessorCounts, meter: Meter) -> None:
    """Register the metrics about exported and dropped spans with OpenTelemetry."""

    def observe_drops(_: CallbackOptions) -> Iterable[Observation]:
        drops = {"queue_full": processor_counts.dropped, "not_encoded": processor_counts.failed}
        drops |= {reason: exporter.counts.total(reason) for reason in DROP_REASONS}
        return [Observation(spans, {"reason": reason}) for reason, spans in drops.items()]

    def observe_breakers(_: CallbackOptions) -> Iterable[Observation]:
        return [Observation(int(state), {"endpoint": name}) for name, state in exporter.breaker_states().items()]

    for outcome, description in _OUTCOMES.items():

        def observe_outcome(_: CallbackOptions, outcome: Outcome = outcome) -> Iterable[Observation]:
            return [Observation(exporter.counts.total(outcome))]

        meter.create_observable_counter(f"{_PREFIX}spans.{outcome}", [observe_outcome], "{span}", description)
    meter.create_observable_counter(f"{_PREFIX}spans.dropped", [observe_drops], "{span}", "Lost spans by reason.")
    meter.create_observable_gauge(f"{_PREFIX}breaker.state", [observe_breakers], "1", _BREAKER_DESCRIPTION)


def register_drops(counts: ExportCounts, items: str, meter: Meter) -> None:
    """Register the counter of lost metric points or log records. It has no series until some are lost."""

    def observe_drops(_: CallbackOptions) -> Iterable[Observation]:
        drops = {reason: counts.total(reason) for reason in DROP_REASONS}
        return [Observation(number, {"reason": reason}) for reason, number in drops.items() if number]

    meter.create_observable_counter(f"{_PREFIX}{items}.dropped", [observe_drops], "1", f"Lost {items} by reason.")
