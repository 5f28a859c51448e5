"""Trace context in the headers of outgoing requests."""

from __future__ import annotations

from collections.abc import Collection, MutableMapping
from typing import Any

from opentelemetry.propagate import inject
from opentelemetry.trace import Span, get_current_span, set_span_in_context

from spanhouse_instrumentation.errors import suppress_errors


@suppress_errors(default=dict[str, str]())
def context_headers(span: Span, existing_names: Collection[str] = ()) -> dict[str, str]:
    """Return the headers for the context of a span by lower-case name, without those that the program has set."""
    headers: dict[str, str] = {}
    if "traceparent" not in existing_names:
        inject(headers, set_span_in_context(span))
    return {name.lower(): value for name, value in headers.items() if name.lower() not in existing_names}


@suppress_errors(default=None)
def set_context(headers: MutableMapping[Any, Any]) -> None:
    """Replace the trace context like OpenTelemetry's `inject`, but keep signed headers and the program's baggage."""
    keys = {to_text(key).lower(): key for key in headers}
    signatures = [to_text(headers[keys[name]]) for name in ("authorization", "signature-input") if name in keys]
    for name, value in context_headers(get_current_span()).items():
        if name not in keys:
            headers[name] = value
        elif any(name in signature for signature in signatures):
            continue
        elif name == "baggage":
            entries = f"{to_text(headers[keys[name]])},{value}".split(",")
            entries_by_key = {entry.partition("=")[0].strip(): entry for entry in entries}
            headers[keys[name]] = ",".join(entries_by_key.values())
        else:
            headers[keys[name]] = value


def to_text(value: object) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)
