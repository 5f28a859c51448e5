"""The variables that apply to us alone: our defaults, which other tracers must not see, and our own endpoint."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from spanhouse_instrumentation.otel_variables import EXPORTER_VARIABLE, SIGNALS

DEFAULTS = {
    "OTEL_TRACES_EXPORTER": "otlp",
    "OTEL_METRICS_EXPORTER": "otlp",
    "OTEL_LOGS_EXPORTER": "none",
    "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
    # The stable names of attributes.
    "OTEL_SEMCONV_STABILITY_OPT_IN": "http,database",
    "OTEL_EXPERIMENTAL_RESOURCE_DETECTORS": "host,os,process",
    # One agent per machine should measure system.*. process.runtime.* are former names of process.*.
    "OTEL_PYTHON_SYSTEM_METRICS_EXCLUDED_METRICS": "system.*,process.runtime.*",
}
_OFFLINE = {"OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}
_OTLP_PROTOCOLS = {"otlp_proto_grpc": "grpc", "otlp_proto_http": "http/protobuf"}


def own_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that apply to our exporters, with defaults.

    `SPANHOUSE_` before the name of an exporter's variable sets it for us alone. With such an endpoint, the plain
    variables belong to the program's own backend, whose keys must not reach ours.
    """
    own = {
        name.removeprefix("SPANHOUSE_"): value
        for name, value in environment.items()
        if value and name.startswith("SPANHOUSE_") and EXPORTER_VARIABLE.fullmatch(name.removeprefix("SPANHOUSE_"))
    }
    has_endpoint = any(name.endswith("_ENDPOINT") for name in own)
    common = {
        name: value
        for name, value in environment.items()
        if value and not (has_endpoint and (EXPORTER_VARIABLE.fullmatch(name) or name.endswith("_CREDENTIAL_PROVIDER")))
    }
    # A test suite that writes a file has no server, unless it names one.
    is_offline = common.get("SPANHOUSE_OTEL_SPANS_FILE") and not any(map(_is_endpoint, (*own, *common)))
    return DEFAULTS | (_OFFLINE if is_offline else {}) | _unify_otlp_names(common) | _unify_otlp_names(own)


def _is_endpoint(name: str) -> bool:
    return name.startswith("OTEL_EXPORTER_OTLP_") and name.endswith("_ENDPOINT")


def _unify_otlp_names(environment: Mapping[str, str]) -> dict[str, str]:
    """Replace each name of the OTLP exporter, such as `otlp_proto_grpc`, with `otlp` and its protocol."""
    unified = dict(environment)
    for signal in map(str.upper, SIGNALS):
        variable = f"OTEL_{signal}_EXPORTER"
        names = [name.strip() for name in environment.get(variable, "").split(",")]
        if protocols := [_OTLP_PROTOCOLS[name.lower()] for name in names if name.lower() in _OTLP_PROTOCOLS]:
            unified[variable] = ",".join("otlp" if name.lower() in _OTLP_PROTOCOLS else name for name in names)
            unified[f"OTEL_EXPORTER_OTLP_{signal}_PROTOCOL"] = protocols[0]
    return unified


@contextmanager
def default_variable(name: str) -> Iterator[None]:
    """Set a variable to our default within the block, for code of OpenTelemetry that has no other option."""
    previous = os.environ.get(name)
    os.environ[name] = previous or DEFAULTS[name]
    try:
        yield
    finally:
        if previous is None:
            del os.environ[name]
        else:
            os.environ[name] = previous
