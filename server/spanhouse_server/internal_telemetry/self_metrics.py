"""Export of the server's own metrics over OTLP, to the collector in this process or to another endpoint."""

import asyncio
import logging
import threading
import time
import uuid
from collections.abc import Mapping

from prometheus_client import CollectorRegistry

from spanhouse_server.internal_telemetry.http_endpoint import HttpEndpoint
from spanhouse_server.internal_telemetry.local_collector import AcceptRequest, LocalCollector
from spanhouse_server.internal_telemetry.otlp_metrics import metrics_request

logger = logging.getLogger("spanhouse")

PATH = "/v1/metrics"
TIMEOUT_SECONDS = 10.0
FLUSH_SECONDS = 1.0


class SelfMetrics:
    """Exports the server's own metrics in a thread, every `interval` seconds from its construction until `stop`."""

    def __init__(
        self,
        registry: CollectorRegistry,
        destination: HttpEndpoint | LocalCollector,
        interval: float,
        resource: Mapping[str, str],
    ) -> None:
        self._registry = registry
        self._destination = destination
        self._interval = interval
        self._resource = resource
        self._start_time = time.time_ns()
        self._is_failing = False
        self._stop_event = threading.Event()
        # A daemon thread, so that an endpoint that does not respond cannot delay the exit of the process.
        self._thread = threading.Thread(target=self._run, name="self-metrics", daemon=True)
        self._thread.start()

    @classmethod
    def start(
        cls,
        registry: CollectorRegistry,
        destination: str | AcceptRequest,
        interval: float,
        *,
        service: str,
        version: str,
    ) -> SelfMetrics | None:
        """Start to export the server's own metrics.

        destination: URL of an OTLP endpoint, or function of the collector in this process that stores a request.
        Returns None if OpenTelemetry's environment variables are invalid.
        """
        resource = {"service.name": service, "service.version": version, "service.instance.id": str(uuid.uuid4())}
        if not isinstance(destination, str):
            return cls(registry, LocalCollector(destination), interval, resource)
        try:
            endpoint = HttpEndpoint(destination + PATH, "METRICS", f"{service}/{version}")
        except (OSError, ValueError) as error:
            logger.warning("cannot export Spanhouse's own metrics; check the environment variables OTEL_*: %s", error)
            return None
        return cls(registry, endpoint, interval, resource)

    async def stop(self) -> None:
        """Stop the export, after a last one to another endpoint. Waits for up to `FLUSH_SECONDS`."""
        self._stop_event.set()
        await asyncio.to_thread(self._thread.join, FLUSH_SECONDS)

    def _run(self) -> None:
        while not self._stop_event.wait(self._interval):
            self._export(TIMEOUT_SECONDS)
        # A last export to the local collector would delay its own stopping.
        if isinstance(self._destination, HttpEndpoint):
            self._export(FLUSH_SECONDS)

    def _export(self, timeout: float) -> None:
        try:
            metrics, now = self._registry.collect(), time.time_ns()
            request = metrics_request(metrics, self._resource, start_time=self._start_time, now=now)
            self._destination.send(request.SerializeToString(), timeout)
        except Exception as error:  # of any kind: the next export may succeed
            if not self._is_failing:
                logger.warning("cannot export Spanhouse's own metrics to %s: %s", self._destination, error)
            self._is_failing = True
            return
        if self._is_failing:
            logger.info("exporting Spanhouse's own metrics to %s again", self._destination)
        self._is_failing = False
