"""Setup of the SDK from `OTEL_CONFIG_FILE`, with the privacy rules before each of its exporters."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from opentelemetry.sdk._configuration import _OTelSDKConfigurator
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.trace.export import BatchSpanProcessor, SimpleSpanProcessor
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.clients.baggage import baggage_policy
from spanhouse_instrumentation.coexistence.censoring_exporter import CensoringSpanExporter
from spanhouse_instrumentation.coexistence.redirection import censor_log_exporter, censor_metric_exporter
from spanhouse_instrumentation.otel_logs import BatchLogRecordProcessor, SimpleLogRecordProcessor
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings


def configure_from_file(settings: Settings) -> None:
    """Let the SDK read the file, for which it needs the package opentelemetry-configuration."""
    censor = create_censor(settings)
    baggage_policy.censor, baggage_policy.private_hosts = censor, settings.private_hosts
    is_configuring = True

    def patch(owner: type, protect: Callable[[Any], Any]) -> None:
        """Protect the exporter, which is the first argument of each of these classes."""

        def initialize(function: Callable[..., None], _instance: Any, args: Any, kwargs: Any) -> None:
            if is_configuring and args:
                args = (protect(args[0]), *args[1:])
            elif is_configuring:
                name = "exporter" if "exporter" in kwargs else "span_exporter"
                kwargs = {**kwargs, name: protect(kwargs[name])}
            function(*args, **kwargs)

        wrap_function_wrapper(owner, "__init__", initialize)

    for span_processor in (BatchSpanProcessor, SimpleSpanProcessor):
        patch(span_processor, partial(CensoringSpanExporter, censor=censor))
    for log_processor in (BatchLogRecordProcessor, SimpleLogRecordProcessor):
        patch(log_processor, partial(censor_log_exporter, settings=settings, censor=censor))
    patch(PeriodicExportingMetricReader, partial(censor_metric_exporter, censor=censor))
    try:
        _OTelSDKConfigurator().configure()  # type: ignore[no-untyped-call]
    finally:
        is_configuring = False
