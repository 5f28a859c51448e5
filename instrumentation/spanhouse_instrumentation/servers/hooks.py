"""The place at which each server gets its application: in the worker, and after it has detected the interface."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any

from wrapt import wrap_function_wrapper

from spanhouse_instrumentation.call_hooks import call_after
from spanhouse_instrumentation.servers.interfaces import trace_asgi, trace_wsgi

# For each module, the method that stores the application, the attribute that has it then, and its interface.
_ATTRIBUTES = {
    "cheroot.wsgi": ("Server.__init__", "wsgi_app", trace_wsgi),
    "daphne.server": ("Server.__init__", "application", trace_asgi),
    "gevent.pywsgi": ("WSGIServer.__init__", "application", trace_wsgi),
    # Not the base class of gunicorn's workers, because those of uvicorn and aiohttp do not use WSGI.
    "gunicorn.workers.base_async": ("AsyncWorker.load_wsgi", "wsgi", trace_wsgi),
    "gunicorn.workers.gasgi": ("ASGIWorker.load_wsgi", "asgi", trace_asgi),
    "gunicorn.workers.gthread": ("ThreadWorker.load_wsgi", "wsgi", trace_wsgi),
    "gunicorn.workers.sync": ("SyncWorker.load_wsgi", "wsgi", trace_wsgi),
    "uvicorn.config": ("Config.load", "loaded_app", trace_asgi),
    "waitress.server": ("BaseWSGIServer.__init__", "application", trace_wsgi),
    "werkzeug.serving": ("BaseWSGIServer.__init__", "app", trace_wsgi),
}


def patch_attribute(module: ModuleType) -> None:
    method, attribute, trace = _ATTRIBUTES[module.__name__]
    call_after(module, method, lambda server, _: setattr(server, attribute, trace(getattr(server, attribute))))


def patch_granian(module: ModuleType) -> None:
    trace = trace_asgi if "asgi" in module.__name__ else trace_wsgi
    for name in dir(module):
        if name.endswith(("ASGIApp", "WSGIApp")):  # a class for each event loop
            _patch_argument(module, f"{name}.__init__", trace)
        elif name == "_callback_wrapper":  # before version 3
            _patch_argument(module, name, trace)


def patch_hypercorn(utils: ModuleType) -> None:
    def trace_application(_instance: None, wrapper: Any) -> None:
        trace = trace_asgi if isinstance(wrapper, utils.ASGIWrapper) else trace_wsgi
        wrapper.app = trace(wrapper.app)

    call_after(utils, "wrap_app", trace_application)


def patch_wsgiref(simple_server: ModuleType) -> None:
    _patch_argument(simple_server, "ServerHandler.run", trace_wsgi)


def _patch_argument(module: ModuleType, name: str, trace: Callable[[Any], Any]) -> None:
    def call(function: Callable[..., Any], _instance: Any, args: Any, kwargs: Any) -> Any:
        return function(*map(trace, args[:1]), *args[1:], **kwargs)

    wrap_function_wrapper(module, name, call)
