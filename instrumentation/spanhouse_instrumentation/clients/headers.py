"""Trace context in the headers of outgoing requests."""

from __future__ import annotations

from collections.abc import Collection, MutableMapping
from contextvars import ContextVar
from typing import Any
from urllib.parse import unquote_plus

from opentelemetry.baggage import remove_baggage
from opentelemetry.propagate import inject
from opentelemetry.trace import Span, get_current_span, set_span_in_context

from spanhouse_instrumentation.clients.baggage import baggage_policy
from spanhouse_instrumentation.errors import suppress_errors

# OpenTelemetry passes only the headers to `inject`, and the span of an unsampled request has no attributes.
request_url = ContextVar("request_url", default="")


@suppress_errors(default=dict[str, str]())
def context_headers(span: Span, url: str, existing_names: Collection[str] = ()) -> dict[str, str]:
    """Return the headers for the context of a span by lower-case name, without those that the program has set."""
    headers: dict[str, str] = {}
    if "traceparent" not in existing_names:
        context = set_span_in_context(span)
        for name in baggage_policy.find_withheld(url):
            context = remove_baggage(name, context)
        inject(headers, context)
    return {name.lower(): value for name, value in headers.items() if name.lower() not in existing_names}


@suppress_errors(default=None)
def set_context(headers: MutableMapping[Any, Any]) -> None:
    """Replace the trace context like OpenTelemetry's `inject`, but keep signed headers and the program's baggage."""
    url = request_url.get()
    remove_withheld_baggage(headers, url)
    keys = {to_text(key).lower(): key for key in headers}
    signatures = [to_text(headers[keys[name]]) for name in ("authorization", "signature-input") if name in keys]
    for name, value in context_headers(get_current_span(), url).items():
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


@suppress_errors(default=None)
def remove_withheld_baggage(headers: MutableMapping[Any, Any], url: str) -> None:
    """Remove the members that must not go to a URL, which a redirect may have copied from a private request."""
    if not (withheld := baggage_policy.find_withheld(url)):
        return
    for key in {key for key in headers if to_text(key).lower() == "baggage"}:
        entries = to_text(headers.pop(key)).split(",")
        if entries := [entry for entry in entries if unquote_plus(entry.partition("=")[0].strip()) not in withheld]:
            headers[key] = ",".join(entries)


def to_text(value: object) -> str:
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)
