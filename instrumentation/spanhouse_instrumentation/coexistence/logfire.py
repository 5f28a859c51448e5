"""Copies of the spans of Logfire, which has a provider of its own around that of the SDK."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any

from opentelemetry.sdk.trace import ReadableSpan
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.coexistence.span_copies import (
    CopyingProcessor,
    is_configuring_logfire,
    mark_shared,
    replace_span,
)
from spanhouse_instrumentation.coexistence.span_trees import SAMPLING_WARNING
from spanhouse_instrumentation.errors import suppress_errors, warn_once


class _LogfireProcessor(CopyingProcessor):
    def on_end(self, span: ReadableSpan) -> None:
        # The message repeats the values of other attributes, for which there may be privacy rules.
        attributes = {key: value for key, value in (span.attributes or {}).items() if key != "logfire.msg"}
        super().on_end(replace_span(span, attributes=attributes))


def copy_logfire_spans(logfire: ModuleType) -> None:
    """Take the spans of Logfire after it has scrubbed them. A processor in its provider would get the secrets."""

    @suppress_errors(default=None)
    def share(instance: Any) -> None:
        mark_shared(instance.config.get_tracer_provider().provider)
        if instance.config.sampling.tail:
            warn_once(SAMPLING_WARNING)

    def configure(function: Callable[..., Any], _module: None, args: Any, kwargs: Any) -> Any:
        processors = [*(kwargs.get("additional_span_processors") or ()), _LogfireProcessor()]
        token = is_configuring_logfire.set(True)
        try:
            instance = function(*args, **kwargs | {"additional_span_processors": processors})
        finally:
            is_configuring_logfire.reset(token)
        share(instance)
        return instance

    wrap_function_wrapper(logfire, "configure", configure)
