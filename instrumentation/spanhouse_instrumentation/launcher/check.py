"""The option `spanhouse-run --check`, which prints what is instrumented, and where telemetry is sent."""

from __future__ import annotations

import logging
import os
import sys
import textwrap
from collections.abc import Callable, Iterator, Mapping, MutableMapping, Sequence
from contextlib import closing
from dataclasses import replace
from logging.handlers import BufferingHandler
from pathlib import Path

from opentelemetry.sdk.metrics.export import MetricReader, MetricsData
from opentelemetry.sdk.resources import OTELResourceDetector

from spanhouse_instrumentation.export.destination import is_valid_url, list_urls, read_destinations
from spanhouse_instrumentation.export.request import compress
from spanhouse_instrumentation.export.response import NOT_FOUND_HINT, ExportResult
from spanhouse_instrumentation.export.spool_file import prepare_directory
from spanhouse_instrumentation.export.transport import create_endpoint
from spanhouse_instrumentation.launcher.inventory import InstrumentationStatus, find_steps, list_instrumentations
from spanhouse_instrumentation.launcher.target import resolve_command
from spanhouse_instrumentation.noise.provider import create_counters, load_noise
from spanhouse_instrumentation.otel_variables import SIGNALS, Signal
from spanhouse_instrumentation.own_environment import own_environment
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

_TIMEOUT = 2.0
_MAX_MESSAGES = 1000


def check(command: Sequence[str]) -> int:
    """Print the report of `spanhouse-run --check` for a command, which may be empty.

    Return 1 if an endpoint does not accept data, data cannot be stored on disk, or noise cannot be added.
    """
    prepare_environment(os.environ)
    environment = own_environment(os.environ)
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
    if workers := [status.name for status in instrumentations if status.state == "jobs"]:
        yield from _format_names("Each job of these begins a trace, instead of continuing that of its sender", workers)
    if steps := find_steps():
        yield from _format_table("These have tracing of their own, which completes their traces", steps)
    if off:
        yield from _format_table("Not instrumented", {status.name: status.reason for status in off})
    if absent:
        yield from _format_names("Not installed, so there is nothing to instrument", absent)


def _format_table(title: str, rows: Mapping[str, str]) -> Iterator[str]:
    yield f"{title}:"
    width = max(map(len, rows))
    yield from (f"  {name:{width}}  {text}" for name, text in rows.items())
    yield ""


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
            warning = "" if _passes_privacy_rules(signal, name, environment) else ", without the privacy rules"
            yield f"{title} go to the exporter {name}{warning}", True
    if signal == "traces" and settings.spans_file:
        yield f"{title} go to the file {settings.spans_file}", True
    elif not names:
        yield f"{title} are not sent (OTEL_{signal.upper()}_EXPORTER=none)", True
    if OTLP in names:
        is_own = signal == "traces" or uses_own_exporter(signal, OTLP, environment)
        is_grpc = otlp_protocol(signal, environment) == "grpc"
        urls = list_urls(environment, settings.fallback_endpoints if is_own else (), is_grpc=is_grpc, signal=signal)
        for index, url in enumerate(urls):
            send = _send_empty_request if is_own else _send_with_credentials
            yield _check_endpoint("  or else" if index else title, signal, environment, url, send)
        if is_own and settings.spool:
            yield _describe_spool(Path(settings.spool_dir))


def _passes_privacy_rules(signal: Signal, name: str, environment: Mapping[str, str]) -> bool:
    """Return whether an exporter other than OTLP gets its data after the rules. A reader collects metrics itself."""
    if signal != "metrics":
        return True
    exporter = exporter_class(signal, name, environment)
    return isinstance(exporter, type) and not issubclass(exporter, MetricReader)


def _describe_spool(directory: Path) -> tuple[str, bool]:
    try:
        prepare_directory(directory)
        if not os.access(directory, os.W_OK):
            raise PermissionError("it is not writable")
    except OSError as error:
        return f"  and cannot be stored in {directory}: {error.strerror or error}", False
    return f"  and are stored in {directory} while no endpoint is available", True


def _send_empty_request(signal: Signal, environment: Mapping[str, str], url: str) -> str:
    """Send an export request without data; return the reason if that fails."""
    variables = {**environment, f"OTEL_EXPORTER_OTLP_{signal.upper()}_ENDPOINT": url}
    is_grpc = otlp_protocol(signal, environment) == "grpc"
    if not is_grpc and not is_valid_url(url):
        return "its host or port is invalid"
    (destination,) = read_destinations(variables, is_grpc=is_grpc, signal=signal)
    with closing(create_endpoint(replace(destination, timeout=_TIMEOUT))) as endpoint:
        response = endpoint.send(compress(b""))
    if response.status == "HTTP 404":
        return f"HTTP 404 ({NOT_FOUND_HINT})"
    return "" if response.result is ExportResult.SUCCESS else response.reason


def _send_with_credentials(signal: Signal, environment: Mapping[str, str], url: str) -> str:
    """Do the same with upstream's exporter, which gets its session from a credential provider."""
    # The exporter's messages are not printed. This process has no other use for its logger.
    logger, log = logging.getLogger("opentelemetry.exporter"), BufferingHandler(_MAX_MESSAGES)
    logger.handlers, logger.propagate = [log], False
    exporter = exporter_class(signal, OTLP, environment)(endpoint=url, timeout=_TIMEOUT)
    result = exporter.export(MetricsData([]) if signal == "metrics" else ())
    exporter.shutdown()
    if result.name == "SUCCESS":
        return ""
    return log.buffer[0].getMessage() if log.buffer else "no reason given"


def _check_endpoint(
    title: str, signal: Signal, environment: Mapping[str, str], url: str, send: Callable[..., str]
) -> tuple[str, bool]:
    protocol = otlp_protocol(signal, environment)
    destination = f"{title} go to {remove_secrets(url)} ({protocol})"
    if protocol != "grpc" and not url.startswith(("http://", "https://")):
        return f"{destination}, which is not a URL: it must begin with http:// or https://", False
    if not (reason := find_reason(send(signal, environment, url))):
        return f"{destination}, which answers", True
    hint = ""
    if protocol != "grpc" and ":4317" in url and "expects gRPC" not in reason:
        hint = "; port 4317 is usually for gRPC: use port 4318, or set OTEL_EXPORTER_OTLP_PROTOCOL=grpc"
    return f"{destination}, which fails: {remove_secrets(reason)}{hint}", False
