"""The global tracer provider, which is ours until the program sets its own."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from opentelemetry import trace
from opentelemetry.sdk.trace import SpanProcessor, Tracer, TracerProvider
from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after, call_before
from spanhouse_instrumentation.coexistence.stand_in import install_stand_in
from spanhouse_instrumentation.own_providers import IS_OURS, program, providers
from spanhouse_instrumentation.privacy.censor import Censor

_INSTRUMENTATIONS = "opentelemetry.instrumentation."
# The names of the tracers that the program has taken from our provider.
_program_scopes: set[str] = set()


def use_tracer_provider(provider: TracerProvider, processors: list[SpanProcessor], censor: Censor) -> None:
    """Use a provider for our spans, and for those of the program while it has none. processors: those that export."""

    def add_span_processor(processor: SpanProcessor) -> None:
        from spanhouse_instrumentation.coexistence.added_processor import AddedProcessor

        provider.add_span_processor(AddedProcessor(processor, censor, _program_scopes))

    providers.tracer, providers.span_processors = provider, processors
    install_stand_in(trace, "tracer", provider, get_tracer=_ProgramTracer, add_span_processor=add_span_processor)
    call_after(provider, "get_tracer", lambda _, tracer: setattr(tracer, IS_OURS, True))
    call_before(TracerProvider, "__init__", _notice_provider)
    call_before(TracerProvider, "get_tracer", _share_instrumented_provider)
    wrap_function_wrapper(trace.NoOpTracerProvider, "get_tracer", _replace_disabled_tracer)
    call_before(trace, "set_tracer_provider", _share_first_provider)
    share_provider(find_program_provider())  # another tracer may have started first


def find_program_provider() -> trace.TracerProvider | None:
    """Return the global tracer provider if the program has set it."""
    provider = trace.get_tracer_provider()
    return None if isinstance(provider, trace.ProxyTracerProvider) or provider is providers.tracer else provider


def share_provider(provider: trace.TracerProvider | None) -> None:
    """Let the spans of one of the program's providers reach us too."""
    if provider is not None and provider is not providers.tracer:
        from spanhouse_instrumentation.coexistence.span_copies import copy_spans

        _notice_provider()
        copy_spans(provider)


def _share_first_provider(_module: None, tracer_provider: trace.TracerProvider) -> None:
    if find_program_provider() is None:
        share_provider(tracer_provider)


def _share_instrumented_provider(provider: TracerProvider, instrumenting_module_name: str, *_: Any, **__: Any) -> None:
    # The program's instrumentation of a library replaces ours.
    if str(instrumenting_module_name).startswith(_INSTRUMENTATIONS):
        share_provider(provider)


def _replace_disabled_tracer(get_tracer: Callable[..., Any], _provider: Any, args: Any, kwargs: Any) -> Any:
    """Give our tracer to an instrumentation that replaces ours, but would create no spans."""
    name = args[0] if args else kwargs.get("name")
    is_instrumentation = str(name).startswith(_INSTRUMENTATIONS)
    return providers.tracer.get_tracer(name, *args[1:]) if is_instrumentation else get_tracer(*args, **kwargs)


def _notice_provider(*_: Any, **__: Any) -> None:
    from spanhouse_instrumentation.coexistence.span_trees import separate_trees

    program.has_tracer_provider = True
    separate_trees()


class _ProgramTracer(trace.Tracer):
    """A tracer that uses our provider until the program sets its own, since modules create tracers when imported."""

    def __init__(self, instrumenting_module_name: str, *args: Any, **kwargs: Any) -> None:
        _program_scopes.add(instrumenting_module_name)
        self._arguments: tuple[tuple[Any, ...], dict[str, Any]] = (instrumenting_module_name, *args), kwargs
        self._provider: Any = None
        self._tracer: Any = None

    def start_span(self, *args: Any, **kwargs: Any) -> trace.Span:
        return self._current_tracer().start_span(*args, **kwargs)  # type: ignore[no-any-return]

    # Calls the `start_span` above, also for each call of a function that it decorates.
    start_as_current_span = Tracer.start_as_current_span

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # `copy` and `pickle` ask before the instance has any attributes
            raise AttributeError(name)
        return getattr(self._current_tracer(), name)

    def _current_tracer(self) -> Any:
        provider = find_program_provider() or providers.tracer
        if provider is not self._provider:
            args, kwargs = self._arguments
            self._tracer, self._provider = provider.get_tracer(*args, **kwargs), provider
        return self._tracer
