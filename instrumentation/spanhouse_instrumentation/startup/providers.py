"""Installation of OpenTelemetry's global providers for traces, metrics and logs."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from functools import partial
from importlib import import_module

from opentelemetry.metrics import NoOpMeterProvider
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.sdk.trace.sampling import ALWAYS_ON

from spanhouse_instrumentation.clients.baggage import baggage_policy
from spanhouse_instrumentation.coexistence.added_processor import censor_span
from spanhouse_instrumentation.coexistence.censoring_exporter import CensoringSpanExporter
from spanhouse_instrumentation.coexistence.exporters import watch_exporters
from spanhouse_instrumentation.coexistence.traces import use_tracer_provider
from spanhouse_instrumentation.concurrency.inherited_trace import is_inherited
from spanhouse_instrumentation.conformance import UndecidedParentSampler
from spanhouse_instrumentation.errors import suppress_errors, warn_once
from spanhouse_instrumentation.export.destination import Destination, read_destinations
from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.export.self_metrics import register_self_metrics
from spanhouse_instrumentation.export.span_processor import SpanhouseSpanProcessor
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.lifecycle.bodies import finishers
from spanhouse_instrumentation.lifecycle.exit_flush import Flush
from spanhouse_instrumentation.lifecycle.open_spans import OpenSpanProcessor
from spanhouse_instrumentation.lifecycle.shutdown import flush_on_exit
from spanhouse_instrumentation.otel_variables import SIGNALS, Signal
from spanhouse_instrumentation.own_providers import get_meter, providers
from spanhouse_instrumentation.privacy.censor import Censor
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.real_time import patch_freezegun, watch_time_machine
from spanhouse_instrumentation.sampling.internal_calls import InternalCallSampler
from spanhouse_instrumentation.sampling.lone_calls import LoneCallSampler
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.components import (
    create_default_sampler,
    create_sampler,
    load_component,
    load_configurator,
    tracer_provider_factory,
)
from spanhouse_instrumentation.startup.exporters import (
    OTLP,
    exporter_class,
    exporter_names,
    log_export_errors_once,
    otlp_protocol,
)
from spanhouse_instrumentation.threads import run_in_background

_NO_FLUSHES: Sequence[Flush] = ()


def install_providers(settings: Settings, environment: Mapping[str, str], resource: Resource) -> None:
    """Install OpenTelemetry's global providers for traces, metrics and logs, and leave out those that fail.

    Metrics and logs need an exporter. Traces do not, because requests and log records use their ids.
    """
    if environment.get("OTEL_SDK_DISABLED", "").strip().lower() == "true":
        return
    log_export_errors_once()
    if any(otlp_protocol(signal, environment) == "grpc" for signal in SIGNALS):
        # The gRPC exporters import the SDK for logs, which starts threads. Python forbids that during the exit.
        import_module("spanhouse_instrumentation.otel_logs")
    censor = create_censor(settings)
    baggage_policy.censor, baggage_policy.private_hosts = censor, settings.private_hosts
    providers.meter = NoOpMeterProvider()  # without one of ours, instrumentations would use the program's
    # Metrics come first, because the other exporters count what they send.
    metric_flushes = _install_meter_provider(settings, environment, resource, censor)
    span_flushes = _install_tracer_provider(settings, environment, resource, censor)
    log_flushes = _install_logger_provider(settings, environment, resource, censor)
    flush_all_on_exit([*span_flushes, *metric_flushes, *log_flushes], settings.exit_timeout)
    watch_exporters(_find_destinations(environment), settings, censor)


def _find_destinations(environment: Mapping[str, str]) -> dict[Signal, Destination]:
    """Return where each signal goes or would go. Without our own export of spans, the program's has to remain."""
    return {
        signal: read_destinations(environment, is_grpc=otlp_protocol(signal, environment) == "grpc", signal=signal)[0]
        for signal in SIGNALS
        if OTLP in exporter_names("traces", environment)
    }


@suppress_errors(default=_NO_FLUSHES)
def _install_tracer_provider(
    settings: Settings, environment: Mapping[str, str], resource: Resource, censor: Censor
) -> Sequence[Flush]:
    id_generator = load_component("opentelemetry_id_generator", "OTEL_PYTHON_ID_GENERATOR", environment)
    if settings.spans_file and (name := environment.get("OTEL_TRACES_SAMPLER")):
        warn_once(f"OTEL_TRACES_SAMPLER={name} is ignored, because {settings.spans_file} gets all spans")
    sampler = ALWAYS_ON if settings.spans_file else create_sampler(environment)
    provider = tracer_provider_factory(sampler, settings)(
        resource=resource,
        sampler=InternalCallSampler(UndecidedParentSampler(sampler or create_default_sampler())),
        shutdown_on_exit=False,  # `flush_all_on_exit` does that
        id_generator=id_generator and id_generator(),
        **load_configurator("tracer", TracerProvider, environment),
    )
    processors = [
        create_span_processor(settings, environment, censor)
        if name == OTLP
        else BatchSpanProcessor(CensoringSpanExporter(exporter_class("traces", name, environment)(), censor))
        for name in exporter_names("traces", environment)
    ]
    call_sampler = LoneCallSampler(processors, is_inherited)
    finishers.append(call_sampler.release)
    files = [_create_file_processor(settings.spans_file, censor)] if settings.spans_file else []
    for processor in (call_sampler, *files, OpenSpanProcessor()):
        provider.add_span_processor(processor)
    use_tracer_provider(provider, [call_sampler, *files], censor)
    when_imported("freezegun.api", patch_freezegun)
    when_imported("_time_machine", watch_time_machine)
    return [get_flush(processor) for processor in (*files, *processors)]


def _create_file_processor(path: str, censor: Censor) -> SpanProcessor:
    from spanhouse_instrumentation.export.span_file import SpanFileProcessor

    processor = SpanFileProcessor(path, lambda span: censor_span(censor.current(), span))
    finishers.append(processor.shutdown)  # these also run before `os._exit`
    return processor


def create_span_processor(settings: Settings, environment: Mapping[str, str], censor: Censor) -> SpanProcessor:
    """Create the span processor for OTLP, without importing `ssl`, which fails if gevent patches it afterwards."""
    exporter = SpanhouseExporter(settings, environment, is_grpc=otlp_protocol("traces", environment) == "grpc")
    processor = SpanhouseSpanProcessor(exporter, censor, exit_timeout=settings.exit_timeout)
    register_self_metrics(exporter, processor.counts, get_meter("spanhouse_instrumentation"))
    return processor


def get_flush(processor: SpanProcessor) -> Flush:
    """Return the function that exports the remaining spans of a span processor when the process ends."""
    if isinstance(processor, SpanhouseSpanProcessor):
        return processor.flush_at_exit
    return lambda timeout: processor.force_flush(int(timeout * 1000))


@suppress_errors(default=_NO_FLUSHES)
def _install_meter_provider(
    settings: Settings, environment: Mapping[str, str], resource: Resource, censor: Censor
) -> Sequence[Flush]:
    if not exporter_names("metrics", environment) and not settings.noise:
        return _NO_FLUSHES
    from spanhouse_instrumentation.startup.meter_provider import install_meter_provider

    return install_meter_provider(settings, environment, resource, censor)


@suppress_errors(default=_NO_FLUSHES)
def _install_logger_provider(
    settings: Settings, environment: Mapping[str, str], resource: Resource, censor: Censor
) -> Sequence[Flush]:
    if not exporter_names("logs", environment):
        return _NO_FLUSHES
    from spanhouse_instrumentation.startup.logger_provider import install_logger_provider

    return [install_logger_provider(settings, environment, resource, censor)]


def flush_all_on_exit(flushes: Sequence[Flush], timeout: float) -> None:
    """Call functions that export the last telemetry data in order when the process ends, with a common timeout."""

    def flush_all(timeout: float) -> None:
        deadline = time.monotonic() + timeout
        waits = []
        for flush in flushes:
            if (remaining := deadline - time.monotonic()) > 0:
                waits.append(run_in_background(partial(_call_flush, flush, remaining)))
                # An endpoint that does not respond must leave time to store the next signals.
                waits[-1](remaining / 2)
        for wait in waits:
            wait(deadline - time.monotonic())

    flush_on_exit(flush_all, timeout)


@suppress_errors(default=None)
def _call_flush(flush: Flush, timeout: float) -> None:
    flush(timeout)
