"""Repairs of the function wrappers and other code that instrumentations share."""

from __future__ import annotations

import copy
import copyreg
from functools import cache
from typing import Any

from opentelemetry.trace import StatusCode
from opentelemetry.util._decorator import _AgnosticContextManager
from wrapt import BoundFunctionWrapper, FunctionWrapper, wrap_function_wrapper

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.import_hooks import when_imported

_original_exit = _AgnosticContextManager.__exit__


@cache
@suppress_errors(default=None)
def repair_wrappers() -> None:
    """Let programs copy and pickle traced functions, and raise unusual exceptions through them."""
    _AgnosticContextManager.__exit__ = _exit  # type: ignore[method-assign]
    wrap_function_wrapper("opentelemetry.sdk.trace", "Span.record_exception", _record_exception)
    when_imported("opentelemetry.instrumentation.asgi", _accept_any_header)
    for wrapper_class in (FunctionWrapper, BoundFunctionWrapper):
        copyreg.pickle(wrapper_class, _reduce)
        vars(copy)["_deepcopy_dispatch"][wrapper_class] = _copy


def _accept_any_header(asgi: Any) -> None:
    # OpenTelemetry reads backslashes as escape sequences in a header that is not UTF-8.
    asgi._decode_header_item = lambda value: value.decode(errors="replace")


def _exit(manager: Any, error_type: Any, error: Any, traceback: Any) -> bool | None:
    try:
        return _original_exit(manager, error_type, error, traceback)
    except (AttributeError, LookupError, TypeError, ValueError) as failure:
        # contextlib assigns to `__traceback__`, which a frozen dataclass refuses. An error's `__str__` can fail too.
        if error is None or failure.__context__ is not error:
            raise
        return False


def _record_exception(record: Any, span: Any, args: Any, kwargs: Any) -> None:
    try:
        record(*args, **kwargs)
    except (AttributeError, LookupError, TypeError, ValueError):
        name = type(args[0] if args else kwargs["exception"]).__qualname__
        span.add_event("exception", {"exception.type": name})
        span.set_status(StatusCode.ERROR, name)  # the caller will fail to describe it too


def _copy(function: Any, memo: dict[int, Any]) -> Any:
    if function._self_instance is not None:
        return getattr(copy.deepcopy(function._self_instance, memo), function.__name__)
    return function


def _reduce(function: Any) -> Any:
    from pkgutil import resolve_name

    if function._self_instance is not None:
        return getattr, (function._self_instance, function.__name__)
    wrapper = getattr(function._self_wrapper, "func", function._self_wrapper)
    if not wrapper.__module__.startswith(("opentelemetry.", "spanhouse_instrumentation.")):
        return function.__reduce__()  # the name may not lead to the program's own wrapper
    return resolve_name, (f"{function.__module__}:{function.__qualname__}",)
