"""The fields `otelTraceID`, `otelSpanID`, `otelTraceSampled` and `otelServiceName` of log records.

OpenTelemetry's record factory hides the class `LogRecord`, and makes log calls fail whose `extra` has such a field.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable
from functools import wraps
from types import ModuleType
from typing import Any

from opentelemetry import trace
from wrapt import wrap_function_wrapper

TRACE_FIELDS = ("otelSpanID", "otelTraceID", "otelTraceSampled", "otelServiceName")
_EXTRA = 8  # position among the arguments of `makeRecord`


def add_trace_fields(upstream: ModuleType) -> None:
    """Replace OpenTelemetry's record factory by a patch of `LogRecord`. The program's own values take precedence."""
    logging.setLogRecordFactory(upstream.LoggingInstrumentor._old_factory)
    if os.environ.get("OTEL_PYTHON_LOG_CORRELATION", "").strip().lower() == "false":
        return
    resource = getattr(trace.get_tracer_provider(), "resource", None)
    service_name = resource.attributes.get("service.name", "") if resource else ""
    original_init = logging.LogRecord.__init__

    @wraps(original_init)
    def init(self: logging.LogRecord, /, *args: Any, **kwargs: Any) -> None:
        original_init(self, *args, **kwargs)
        span = trace.get_current_span().get_span_context()
        ids = (f"{span.span_id:016x}", f"{span.trace_id:032x}") if span.is_valid else ("0", "0")
        for name, value in zip(TRACE_FIELDS, (*ids, span.trace_flags.sampled, service_name), strict=True):
            vars(self).setdefault(name, value)

    logging.LogRecord.__init__ = init  # type: ignore[method-assign, assignment]
    wrap_function_wrapper(logging.Logger, "makeRecord", _make_record)


def _make_record(make: Callable[..., Any], _logger: Any, args: Any, kwargs: Any) -> Any:
    extra = args[_EXTRA] if len(args) > _EXTRA else kwargs.get("extra")
    if extra is None:
        return make(*args, **kwargs)
    fields = {name: extra[name] for name in extra}
    trace_fields = {name: fields.pop(name) for name in TRACE_FIELDS if name in fields}
    if len(args) > _EXTRA:
        record = make(*args[:_EXTRA], fields, *args[_EXTRA + 1 :], **kwargs)
    else:
        record = make(*args, **kwargs | {"extra": fields})
    vars(record).update(trace_fields)
    return record
