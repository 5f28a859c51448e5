"""The option `spanhouse-run --check`, which prints what is instrumented, and where telemetry is sent."""

from __future__ import annotations

import logging
import os
import sys
import textwrap
from collections.abc import Iterator, Mapping, MutableMapping, Sequence
from logging.handlers import BufferingHandler
from pathlib import Path
from typing import Any

from opentelemetry.sdk.metrics.export import MetricsData
from opentelemetry.sdk.resources import OTELResourceDetector

from spanhouse_instrumentation.export.destination import add_path, uses_fallbacks
from spanhouse_instrumentation.export.spool_file import prepare_directory
from spanhouse_instrumentation.launcher.inventory import InstrumentationStatus, list_instrumentations
from spanhouse_instrumentation.launcher.target import resolve_command
from spanhouse_instrumentation.noise.provider import create_counters, load_noise
from spanhouse_instrumentation.otel_variables import SIGNALS, Signal
from spanhouse_instrumentation.privacy.query_secrets import remove_secrets
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.resource.command_line import parse_command_line
from spanhouse_instrumentation.resource.service_name import guess_service_name, working_directory
from spanhouse_instrumentation.settings import Settings
from spanhouse_instrumentation.startup.environment import prepare_environment
from spanhouse_instrumentation.startup.exporters import (
    OTLP,
    exporter_class,
    exporter_names,
    find_reason,
    otlp_protocol,
    uses_own_exporter,
)

_EMPTY_BATCHES: Mapping[Signal, Any] = {"traces": (), "metrics": MetricsData([]), "logs": ()}
_TIMEOUT = 2.0
_MAX_MESSAGES = 1000


def check(command: Sequence[str]) -> int:
    """Print the report of `spanhouse-run --check` for a command, which may be empty.

    Return 1 if an endpoint does not accept data, data cannot be stored on disk, or noise cannot be added.
    """
    environment = os.environ  # which upstream's exporters read too
    prepare_environment(environment)
    settings = Settings.read(environment)
    create_censor(settings)  # logs problems with the privacy rules
    if command:
        print(f"Service: {_describe_service(command, environment)}\n")
    for line in _describe_instrumentations(list_instrumentations(settings, environment)):
        print(line)
    has_failed = bool(settings.noise) and not ((rules := load_noise(settings.noise)) and create_counters(rules))
    for signal in SIGNALS:
        for line, is_working in _describe_destinations(signal, settings, environment):
            print(line)
            has_failed = has_failed or not is_working
    return 1 if has_failed else 0


def _describe_service(command: Sequence[str], environment: MutableMapping[str, str]) -> str:
    if name := OTELResourceDetector().detect().attributes.get("service.name"):
        variable = "OTEL_SERVICE_NAME" if environment.get("OTEL_SERVICE_NAME") else "OTEL_RESOURCE_ATTRIBUTES"
        return f"{name}, from {variable}"
    arguments = resolve_command(command)
    if not Path(arguments[0]).name.startswith("python"):
        arguments = [sys.executable, *arguments]
    guess = guess_service_name(parse_command_line(arguments), environment, working_directory())
    return f"{guess}, from the command line" if guess else "unknown; set OTEL_SERVICE_NAME"


def _describe_instrumentations(instrumentations: Sequence[InstrumentationStatus]) -> Iterator[str]:
    on = [status.name for status in instrumentations if status.state == "on"]
    absent = [status.name for status in instrumentations if status.state == "absent"]
    off = [status for status in instrumentations if status.state == "off"]
    yield from _format_names("Instrumented when the program imports it", on or ["nothing"])
    if off:
        yield "Not instrumented:"
        width = max(len(status.name) for status in off)
        yield from (f"  {status.name:{width}}  {status.reason}" for status in off)
        yield ""
    if any(status.reason.startswith("pip ") for status in off):
        yield from ("All at once, in the source of Spanhouse: pip install './instrumentation[all]'", "")
    if absent:
        yield from _format_names("Not installed, so there is nothing to instrument", absent)


def _format_names(title: str, names: Sequence[str]) -> Iterator[str]:
    yield f"{title}:"
    yield textwrap.fill(", ".join(names), 100, initial_indent="  ", subsequent_indent="  ")
    yield ""


def _describe_destinations(
    signal: Signal, settings: Settings, environment: MutableMapping[str, str]
) -> Iterator[tuple[str, bool]]:
    """Yield a line of text for each destination of traces, metrics or logs, with True if the destination works."""
    title = f"{signal.capitalize():8}"
    names = exporter_names(signal, environment)
    for name in names:
        if name != OTLP:
            yield f"{title} go to the exporter {name}", True
    if not names:
        yield f"{title} are not sent (OTEL_{signal.upper()}_EXPORTER=none)", True
    if OTLP in names:
        yield _check_endpoint(title, signal, environment)
        if signal == "traces" or uses_own_exporter(signal, OTLP, environment):
            is_grpc = otlp_protocol(signal, environment) == "grpc"
            for url in settings.fallback_endpoints if uses_fallbacks(signal, environment) else ():
                yield _check_endpoint("  or else", signal, environment, url if is_grpc else add_path(url, signal))
            if settings.spool:
                yield _describe_spool(Path(settings.spool_dir))


def _describe_spool(directory: Path) -> tuple[str, bool]:
    try:
        prepare_directory(directory)
        if not os.access(directory, os.W_OK):
            raise PermissionError("it is not writable")
    except OSError as error:
        return f"  and cannot be stored in {directory}: {error.strerror or error}", False
    return f"  and are stored in {directory} while no endpoint is available", True


def _check_endpoint(
    title: str, signal: Signal, environment: Mapping[str, str], endpoint: str | None = None
) -> tuple[str, bool]:
    """Test an endpoint, by default the one of OpenTelemetry's variables, with an export request without data."""
    # The exporter's messages are not printed. This process has no other use for its logger.
    logger, log = logging.getLogger("opentelemetry.exporter"), BufferingHandler(_MAX_MESSAGES)
    logger.handlers, logger.propagate = [log], False
    exporter = exporter_class(signal, OTLP, environment)(endpoint=endpoint, timeout=_TIMEOUT)
    result = exporter.export(_EMPTY_BATCHES[signal])
    exporter.shutdown()
    url, protocol = exporter._endpoint, otlp_protocol(signal, environment)
    destination = f"{title} go to {remove_secrets(url)} ({protocol})"
    if result.name == "SUCCESS":
        return f"{destination}, which answers", True
    if protocol != "grpc" and not url.startswith(("http://", "https://")):
        return f"{destination}, which is not a URL: it must begin with http:// or https://", False
    reason = find_reason(log.buffer[0].getMessage() if log.buffer else "no reason given")
    hint = ""
    if protocol != "grpc" and ":4317" in url and "expects gRPC" not in reason:
        hint = "; port 4317 is usually for gRPC: use port 4318, or set OTEL_EXPORTER_OTLP_PROTOCOL=grpc"
    return f"{destination}, which fails: {remove_secrets(reason)}{hint}", False
