"""The meter provider, which exports metrics every minute and when the process ends."""

from __future__ import annotations

import atexit
import os
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from threading import Lock, RLock
from typing import Any
from uuid import uuid4

from opentelemetry.metrics import Asynchronous, ObservableGauge
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import MetricReader, MetricsData
from opentelemetry.sdk.resources import SERVICE_INSTANCE_ID, Resource

from spanhouse_instrumentation.coexistence.metrics import use_meter_provider
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.sdk_exporter import SdkExporter
from spanhouse_instrumentation.export.self_metrics import register_drops
from spanhouse_instrumentation.lifecycle.exit_flush import Flush
from spanhouse_instrumentation.lifecycle.immediate_exit import MetricExport, metric_exports
from spanhouse_instrumentation.metrics.child_series import share_series
from spanhouse_instrumentation.metrics.interval_reader import IntervalReader, OtlpMetricExporter
from spanhouse_instrumentation.metrics.preferences import TEMPORALITY, read_preferences
from spanhouse_instrumentation.otel_variables import read_seconds
from spanhouse_instrumentation.privacy.censor import Censor, CensoredResource
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.spans.metric_message import encode_metrics
from spanhouse_instrumentation.startup import lazy
from spanhouse_instrumentation.startup.components import load_configurator
from spanhouse_instrumentation.startup.exporters import exporter_class, exporter_names, otlp_protocol, uses_own_exporter

_MIN_INTERVAL = 0.1
# Share of the exit timeout for the last export. A request waits for half of it.
_EXPORT_SHARE = 0.5


def install_meter_provider(
    settings: Settings, environment: Mapping[str, str], resource: Resource, censor: Censor
) -> Sequence[Flush]:
    """Install OpenTelemetry's global meter provider; return the function that exports the last metrics in a list."""
    create_provider: Callable[..., MeterProvider] = MeterProvider
    if settings.noise:
        from spanhouse_instrumentation.noise.provider import NoisyMeterProvider, load_noise

        if (rules := load_noise(settings.noise)) is None:
            return []
        create_provider = partial(NoisyMeterProvider, rules)
    readers = [_create_reader(name, settings, environment, censor) for name in exporter_names("metrics", environment)]
    interval_readers = [reader for reader in readers if isinstance(reader, IntervalReader)]
    exporters = [reader.exporter for reader in interval_readers]
    deliveries = [exporter.delivery for exporter in exporters if isinstance(exporter, OtlpMetricExporter)]
    configurator = load_configurator("meter", MeterProvider, environment)
    provider = create_provider(readers, CensoredResource(resource, censor), shutdown_on_exit=False, **configurator)
    use_meter_provider(provider)
    for delivery in deliveries:
        register_drops(delivery.counts, "points", provider.get_meter("spanhouse_instrumentation"))
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=partial(_reset_measurements, provider))

    first_pid, children_id = os.getpid(), f"{resource.attributes.get(SERVICE_INSTANCE_ID) or uuid4()}:children"
    needs_own_series = bool(settings.noise) or environment.get(TEMPORALITY, "").strip().lower() == "cumulative"

    def has_news() -> bool:
        """Return whether a child has to export. It often lives shorter than an export takes."""
        return bool(settings.noise) or _has_measurements(provider)

    def share(data: MetricsData) -> MetricsData:
        return share_series(data, children_id, _list_observed_sums(provider))

    def flush(timeout: float) -> None:
        if not _is_multiprocessing_child():
            export(timeout)
        elif has_news():
            flush_child(timeout)

    def flush_child(timeout: float) -> None:
        if needs_own_series or os.getpid() == first_pid or any(reader.has_exported for reader in interval_readers):
            export(timeout)
            return
        for reader in interval_readers:
            reader.convert_first = share
        export(timeout)
        _reset_measurements(provider)  # an exit can flush several times
        for reader in interval_readers:
            reader.convert_first = None

    def export(timeout: float) -> None:
        deadline = time.monotonic() + timeout
        for delivery in deliveries:
            delivery.load()
        remaining = max(0.0, min(deadline - time.monotonic(), settings.exit_timeout * _EXPORT_SHARE))
        with ExitStack() as stack:
            for delivery in deliveries:
                stack.enter_context(delivery.exiting(remaining))
            provider.force_flush(timeout_millis=remaining * 1000)

    # The last export imports libraries, which the program no longer uses.
    atexit.register(lazy.stop)
    metric_exports.append(MetricExport(has_news, flush_child))
    return [flush]


def _create_reader(name: str, settings: Settings, environment: Mapping[str, str], censor: Censor) -> MetricReader:
    interval = max(_MIN_INTERVAL, read_seconds(environment, "OTEL_METRIC_EXPORT_INTERVAL", 60.0))
    if not uses_own_exporter("metrics", name, environment):
        exporter = exporter_class("metrics", name, environment)()
        return exporter if isinstance(exporter, MetricReader) else IntervalReader(exporter, interval, censor)
    is_grpc = otlp_protocol("metrics", environment) == "grpc"
    delivery = SdkExporter(settings, environment, "metrics", encode_metrics, is_grpc=is_grpc)
    return IntervalReader(OtlpMetricExporter(delivery, *read_preferences(environment)), interval, censor)


def _is_multiprocessing_child() -> bool:
    module, billiard = sys.modules.get("multiprocessing.process"), sys.modules.get("billiard.process")
    is_of_celery = billiard is not None and billiard.current_process().name != "MainProcess"
    return is_of_celery or (module is not None and module.parent_process() is not None)


@suppress_errors(default=None)
def _reset_measurements(provider: MeterProvider) -> None:
    """Discard metrics in a forked child that its parent has measured, and that would be exported twice."""
    consumer: Any = provider._measurement_consumer
    consumer._lock = Lock()
    for storage in consumer._reader_storages.values():
        storage._lock = RLock()
        storage._instrument_view_instrument_matches.clear()


@suppress_errors(default=True)
def _has_measurements(provider: MeterProvider) -> bool:
    """Return whether there are metrics other than those that callbacks observe, such as the memory of the process."""
    return any(not isinstance(instrument, Asynchronous) for instrument in _list_instruments(provider))


def _list_observed_sums(provider: MeterProvider) -> set[str]:
    observed: list[Any] = [
        instrument for instrument in _list_instruments(provider) if isinstance(instrument, Asynchronous)
    ]
    return {instrument.name for instrument in observed if not isinstance(instrument, ObservableGauge)}


def _list_instruments(provider: MeterProvider) -> list[Any]:
    consumer: Any = provider._measurement_consumer
    storages = consumer._reader_storages.values()
    return [instrument for storage in storages for instrument in list(storage._instrument_view_instrument_matches)]
