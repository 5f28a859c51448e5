"""The temporality and the aggregation of histograms that OpenTelemetry's variables select for OTLP."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from opentelemetry.sdk.metrics import Counter, Histogram, ObservableCounter
from opentelemetry.sdk.metrics.export import AggregationTemporality
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation

from spanhouse_instrumentation.errors import warn_once

TEMPORALITY = "OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"
# The first choice is the default. Instruments that a choice does not name keep the SDK's defaults.
_TEMPORALITIES: dict[str, Any] = {
    "cumulative": {},
    "delta": dict.fromkeys((Counter, Histogram, ObservableCounter), AggregationTemporality.DELTA),
    "lowmemory": dict.fromkeys((Counter, Histogram), AggregationTemporality.DELTA),
}
_AGGREGATIONS: dict[str, Any] = {
    "explicit_bucket_histogram": {},
    "base2_exponential_bucket_histogram": {Histogram: ExponentialBucketHistogramAggregation()},
}


def read_preferences(environment: Mapping[str, str]) -> tuple[Any, Any]:
    """Return the preferred temporality and aggregation, as the SDK's exporters and readers take them."""
    return (
        _choose(_TEMPORALITIES, TEMPORALITY, environment),
        _choose(_AGGREGATIONS, "OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION", environment),
    )


def _choose(choices: Mapping[str, Any], variable: str, environment: Mapping[str, str]) -> Any:
    name = environment.get(variable, "").strip().lower()
    if name and name not in choices:
        warn_once(f"{variable}={name} is ignored: it has to be {' or '.join(choices)}")
    return choices.get(name, {})
