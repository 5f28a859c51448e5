"""Export of metrics at a regular interval, also after forks and with gevent, unlike OpenTelemetry's reader."""

from __future__ import annotations

import os
from collections.abc import Callable
from types import ModuleType
from typing import Any

from opentelemetry.sdk.metrics.export import MetricExporter, MetricExportResult, MetricReader, MetricsData
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.export.sdk_exporter import SdkExporter
from spanhouse_instrumentation.forks import fork_lock, reset_in_children
from spanhouse_instrumentation.import_hooks import when_imported
from spanhouse_instrumentation.privacy.censor import Censor
from spanhouse_instrumentation.privacy.metrics import censor_metrics
from spanhouse_instrumentation.threads import ExportThread

_STOP_TIMEOUT = 1.0


class IntervalReader(MetricReader):
    """A metric reader with a thread that exports all metrics at an interval in seconds.

    convert_first: changes the data if this process has not exported any before.
    """

    def __init__(self, exporter: MetricExporter, interval: float, censor: Censor) -> None:
        preferences = [getattr(exporter, f"_preferred_{name}", None) for name in ("temporality", "aggregation")]
        super().__init__(*preferences)
        self.exporter = exporter
        self._interval = interval
        self._censor = censor
        self.convert_first: Callable[[MetricsData], MetricsData] | None = None
        self._exporting_pid = 0
        self._metrics_data: MetricsData | None = None
        self._is_shut_down = False
        self._start_thread()
        when_imported("gevent.monkey", self._pause_while_patching)
        reset_in_children(self._start_thread)

    @suppress_errors(default=None)
    def _start_thread(self) -> None:
        if not self._is_shut_down:
            self._thread = ExportThread("spanhouse-metrics", self._interval, export_all=self._export)
            self._thread.start()

    @suppress_errors(default=None)
    def _stop_thread(self) -> None:
        self._thread.stop(_STOP_TIMEOUT)

    def _pause_while_patching(self, monkey: ModuleType) -> None:
        """Stop the export thread while gevent replaces threads, locks and sockets.

        A thread from before would fail when it ends, or block all greenlets while it waits for an old lock.
        """

        def patch_all(patch: Callable[..., Any], _module: Any, args: Any, kwargs: Any) -> Any:
            self._stop_thread()
            try:
                return patch(*args, **kwargs)
            finally:
                self._start_thread()

        wrap_function_wrapper(monkey, "patch_all", patch_all)

    @suppress_errors(default=None)
    def _export(self) -> None:
        with fork_lock:
            self.collect()
        # The next collection may be empty, and then receives nothing.
        metrics_data, self._metrics_data = self._metrics_data, None
        if metrics_data is None:
            return
        if self.convert_first and not self.has_exported:
            metrics_data = self.convert_first(metrics_data)
        else:
            self._exporting_pid = os.getpid()
        self.exporter.export(censor_metrics(self._censor, metrics_data))

    @property
    def has_exported(self) -> bool:
        return self._exporting_pid == os.getpid()

    def _receive_metrics(self, metrics_data: MetricsData, timeout_millis: float = 10_000, **kwargs: Any) -> None:
        self._metrics_data = metrics_data

    def force_flush(self, timeout_millis: float = 10_000) -> bool:
        return self._thread.flush(timeout_millis / 1000)

    def shutdown(self, timeout_millis: float = 30_000, **kwargs: Any) -> None:
        """Export all metrics a last time, and wait up to `timeout_millis` milliseconds for that."""
        self._is_shut_down = True
        self.force_flush(timeout_millis)
        self._thread.stop()
        self.exporter.shutdown(timeout_millis=0)


class OtlpMetricExporter(MetricExporter):
    """A metric exporter with fallback endpoints and the spool. preferences: temporality and aggregation."""

    def __init__(self, delivery: SdkExporter, *preferences: Any) -> None:
        super().__init__(*preferences)
        self.delivery = delivery

    def export(self, metrics_data: MetricsData, timeout_millis: float = 10_000, **kwargs: Any) -> MetricExportResult:
        self.delivery.encode_and_export(metrics_data)
        return MetricExportResult.SUCCESS

    def force_flush(self, timeout_millis: float = 10_000) -> bool:
        return True

    def shutdown(self, timeout_millis: float = 30_000, **kwargs: Any) -> None:
        self.delivery.close(_STOP_TIMEOUT)
