"""A span processor that the program adds to our provider, for example to export its spans to a second backend."""

from __future__ import annotations

from collections.abc import Container
from typing import Any

from opentelemetry.context import Context
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import Event, ReadableSpan, Span, SpanProcessor
from opentelemetry.trace import Link, Status
from wrapt import ObjectProxy

from spanhouse_instrumentation.coexistence.span_copies import replace_span
from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.privacy.censor import Censor, censor_attributes

IS_EXPORTED = "_spanhouse_is_exported"


class AddedProcessor(ObjectProxy):  # type: ignore[misc]
    """A processor that gets the program's spans unchanged, and those that only we create after the privacy rules."""

    def __init__(self, processor: SpanProcessor, censor: Censor, program_scopes: Container[str]) -> None:
        super().__init__(processor)
        self._self_censor = censor
        self._self_program_scopes = program_scopes

    def on_start(self, span: Span, parent_context: Context | None = None) -> None:
        is_of_program = self._is_of_program(span)
        self.__wrapped__.on_start(span if is_of_program else _OpenSpan(span, self._self_censor), parent_context)

    def on_end(self, span: ReadableSpan) -> None:
        vars(span.context)[IS_EXPORTED] = True
        if self._is_of_program(span):
            self.__wrapped__.on_end(span)
        elif censored_span := censor_span(self._self_censor.current(), span):
            self.__wrapped__.on_end(censored_span)

    def _is_of_program(self, span: ReadableSpan) -> bool:
        return span.instrumentation_scope is not None and span.instrumentation_scope.name in self._self_program_scopes


class _OpenSpan(ObjectProxy):  # type: ignore[misc]
    """A span that a processor can change, but whose name and attributes it reads after the privacy rules."""

    def __init__(self, span: Span, censor: Censor) -> None:
        super().__init__(span)
        self._self_censor = censor

    @property
    def name(self) -> str:
        return self._self_censor.text(self.__wrapped__.name)

    @property
    def attributes(self) -> dict[str, Any]:
        return censor_attributes(self._self_censor, self.__wrapped__.attributes)


@suppress_errors(default=None)
def censor_span(censor: Censor, span: ReadableSpan) -> ReadableSpan:
    def attributes(owner: Any) -> dict[str, Any]:
        return censor_attributes(censor, owner.attributes or {})

    description = span.status.description
    return replace_span(
        span,
        name=censor.text(span.name),
        resource=Resource(attributes(span.resource), span.resource.schema_url),
        attributes=attributes(span),
        events=[Event(censor.text(event.name), attributes(event), event.timestamp) for event in span.events],
        links=[Link(link.context, attributes(link)) for link in span.links],
        status=Status(span.status.status_code, description and censor.text(description)),
    )
