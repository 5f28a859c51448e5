"""Export of the server's own metrics over OTLP, to the collector in this process or to another endpoint."""

import asyncio
import gzip
import logging
import os
import ssl
import threading
import time
import urllib.error
import urllib.request
import uuid
from collections.abc import Mapping
from typing import Any

from opentelemetry.util.re import parse_env_headers
from prometheus_client import CollectorRegistry
from spanhouse_client.proxies import is_direct

from spanhouse_server.internal_telemetry.local_collector import AcceptRequest, LocalCollector
from spanhouse_server.internal_telemetry.otlp_metrics import metrics_request

logger = logging.getLogger("spanhouse")

PATH = "/v1/metrics"
TIMEOUT_SECONDS = 10.0
FLUSH_SECONDS = 1.0
# The variables for metrics override those for all signals.
_ENV_PREFIXES = ("OTEL_EXPORTER_OTLP_METRICS_", "OTEL_EXPORTER_OTLP_")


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
            endpoint = HttpEndpoint(destination, f"{service}/{version}")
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


class HttpEndpoint:
    """An OTLP/HTTP endpoint that receives metrics. url: address without `/v1/metrics`.

    The environment variables OTEL_EXPORTER_OTLP_HEADERS and OTEL_EXPORTER_OTLP_CERTIFICATE apply. The constructor
    raises OSError or ValueError if they are invalid.
    """

    def __init__(self, url: str, user_agent: str) -> None:
        self._url = url + PATH
        self._headers = {
            "Content-Type": "application/x-protobuf",
            "Content-Encoding": "gzip",
            "User-Agent": user_agent,
            **parse_env_headers(_read_variable("HEADERS"), liberal=True),
        }
        context = ssl.create_default_context(cafile=_read_variable("CERTIFICATE") or None)
        proxies = urllib.request.ProxyHandler({} if is_direct(url) else None)
        self._opener = urllib.request.build_opener(_NoRedirects, proxies, urllib.request.HTTPSHandler(context=context))

    def __str__(self) -> str:
        return self._url

    def send(self, body: bytes, timeout: float) -> None:
        """Send an OTLP request with metrics. Raises an exception if the endpoint does not accept the request."""
        data = gzip.compress(body, compresslevel=1)
        request = urllib.request.Request(self._url, data, self._headers, method="POST")  # noqa: S310 - see HttpUrl
        try:
            with self._opener.open(request, timeout=timeout) as response:
                response.read()
        except urllib.error.HTTPError as error:
            error.close()  # it holds the connection
            raise


class _NoRedirects(urllib.request.HTTPRedirectHandler):
    """Treats HTTP redirects as errors, because `urllib` would follow them with GET and without the metrics."""

    def redirect_request(self, *_: Any, **__: Any) -> None:
        return None


def _read_variable(name: str) -> str:
    """Return a variable for OpenTelemetry exporters, by the last part of its name, or an empty string."""
    return next((value for prefix in _ENV_PREFIXES if (value := os.environ.get(prefix + name))), "")
