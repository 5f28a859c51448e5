"""What happens to the data that the program's exporters send to our own endpoint."""

from __future__ import annotations

import copy
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from opentelemetry.sdk.trace import ReadableSpan
from opentelemetry.sdk.trace.export import SpanExportResult

from spanhouse_instrumentation.coexistence.added_processor import IS_EXPORTED
from spanhouse_instrumentation.coexistence.span_copies import export_span
from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.otel_variables import Signal
from spanhouse_instrumentation.own_providers import program
from spanhouse_instrumentation.privacy.censor import Censor, CensoredResource
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.span_places import find_place

_NOISE_WARNING = (
    "with SPANHOUSE_OTEL_NOISE, the program's metric exporter for Spanhouse sends nothing; "
    "only the measurements of the global meter provider arrive"
)


def redirect(exporter: Any, signal: Signal, settings: Settings, censor: Censor) -> None:
    """Replace the method `export` of one exporter."""
    if signal == "metrics" and settings.noise:  # only our provider adds it
        warn_once(_NOISE_WARNING)
        exporter.export = _discard_metrics
    elif signal == "traces":
        program.exports_spans = True
        exporter.export = _export_spans
    elif signal == "metrics":
        program.exports_metrics = True
        censor_metric_exporter(exporter, censor)
    else:
        censor_log_exporter(exporter, settings, censor)


def censor_metric_exporter(exporter: Any, censor: Censor) -> Any:
    exporter.export = partial(_export_metrics, exporter.export, censor)
    return exporter


def censor_log_exporter(exporter: Any, settings: Settings, censor: Censor) -> Any:
    exporter.export = partial(_export_logs, exporter.export, settings, censor)
    return exporter


def _export_spans(spans: Sequence[ReadableSpan]) -> SpanExportResult:
    for span in spans:
        if find_place(span.context).copy_parent is None and not hasattr(span.context, IS_EXPORTED):
            export_span(span)  # from a provider that the program uses only for some spans
    return SpanExportResult.SUCCESS


def _discard_metrics(*_: Any, **__: Any) -> Any:
    from opentelemetry.sdk.metrics.export import MetricExportResult

    return MetricExportResult.SUCCESS


def _export_metrics(export: Callable[..., Any], censor: Censor, metrics_data: Any, *args: Any, **kwargs: Any) -> Any:
    from spanhouse_instrumentation.privacy.metrics import censor_metrics

    resources = _from_program(censor, metrics_data.resource_metrics)
    if not resources:
        return _discard_metrics()
    return export(censor_metrics(censor, replace(metrics_data, resource_metrics=resources)), *args, **kwargs)


def _export_logs(export: Callable[..., Any], settings: Settings, censor: Censor, batch: Sequence[Any]) -> Any:
    from spanhouse_instrumentation.privacy.logs import CensoringLogProcessor

    # The program's other exporters have the same records.
    records = [replace(item, log_record=copy.copy(item.log_record)) for item in _from_program(censor, batch)]
    processor = CensoringLogProcessor(censor, scrub_messages=settings.privacy_defaults)
    for record in records:
        processor.on_emit(record)
    return export(records)


def _from_program(censor: Censor, items: Sequence[Any]) -> list[Any]:
    """Leave out the data of our providers, to which a program can add exporters, and censor the other resources."""
    resources = {id(item.resource): item.resource for item in items}
    censored = {key: CensoredResource(resource, censor) for key, resource in resources.items()}
    return [
        replace(item, resource=censored[id(item.resource)])
        for item in items
        if not isinstance(item.resource, CensoredResource)
    ]
