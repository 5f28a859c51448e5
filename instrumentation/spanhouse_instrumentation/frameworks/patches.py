"""The patches for web servers and frameworks, which `startup/patches.py` applies."""

from __future__ import annotations

import sys
from types import ModuleType

from spanhouse_instrumentation.frameworks import classes, handled_errors
from spanhouse_instrumentation.libraries import loaded_instrumentations

_PATCH_ATTRIBUTE = "servers.hooks:patch_attribute"
_GRANIAN_MODULES = ("granian.asgi", "granian.asgi.impl", "granian.wsgi", "granian.wsgi.impl")

INSTRUMENTATIONS: dict[str, dict[str, str]] = {
    "channels": {"channels.routing": "frameworks.channels:name_websockets"},
    "cheroot": {"cheroot.wsgi": _PATCH_ATTRIBUTE},
    "daphne": {"daphne.server": _PATCH_ATTRIBUTE},
    "gevent": {"gevent.pywsgi": _PATCH_ATTRIBUTE},
    "granian": dict.fromkeys(_GRANIAN_MODULES, "servers.hooks:patch_granian"),
    "gunicorn": {f"gunicorn.workers.{name}": _PATCH_ATTRIBUTE for name in ("base_async", "gasgi", "gthread", "sync")},
    "http_server": {
        "http.server": "servers.http_server:trace_handlers",
        "xmlrpc.server": "servers.http_server:trace_procedures",
    },
    "hypercorn": {"hypercorn.utils": "servers.hooks:patch_hypercorn"},
    "strawberry": {"strawberry": "frameworks.strawberry:trace_operations"},
    "twisted": {
        "twisted.python.threadpool": "servers.twisted:trace_thread_pool",
        "twisted.web.http": "servers.twisted:trace_requests",
        "twisted.web.server": "servers.twisted:record_failures",
    },
    "uvicorn": {"uvicorn.config": _PATCH_ATTRIBUTE},
    "uwsgi": {"pyuwsgi": "servers.uwsgi:patch_pyuwsgi"},
    "waitress": {"waitress.server": _PATCH_ATTRIBUTE},
    "werkzeug": {
        "werkzeug.middleware.dispatcher": "frameworks.mount_points:watch_dispatcher",
        "werkzeug.serving": _PATCH_ATTRIBUTE,
    },
    "wsgiref": {
        "opentelemetry.instrumentation.wsgi": "servers.attributes:add_missing_paths",
        "wsgiref.simple_server": "servers.hooks:patch_wsgiref",
    },
}
if "uwsgi" in sys.builtin_module_names:  # uWSGI embeds this Python, so there is no import to wait for
    INSTRUMENTATIONS["uwsgi"] = {"sys": "servers.uwsgi:watch_start"}


def adjust(instrumentation: str, upstream: ModuleType) -> None:
    """Correct one of OpenTelemetry's instrumentations after it is loaded."""
    loaded_instrumentations.add(instrumentation)
    # The modules for frameworks import these frameworks, which only a program that uses them should load.
    match instrumentation:
        case "aiohttp-server":
            classes.restore_aiohttp_class(upstream)
        case "django":
            from spanhouse_instrumentation.frameworks.django import trace_django_streams
            from spanhouse_instrumentation.frameworks.mount_points import watch_django

            trace_django_streams()
            handled_errors.correct_django_status()
            watch_django(upstream._DjangoMiddleware)
        case "falcon":
            handled_errors.correct_falcon_status(upstream)
            if hasattr(upstream.falcon, "App"):  # since version 3
                classes.restore_falcon_class(upstream)
        case "fastapi" | "starlette":
            from spanhouse_instrumentation.frameworks.mounts import trace_mounted_applications
            from spanhouse_instrumentation.frameworks.starlette import record_stream_errors

            trace_mounted_applications(upstream)
            record_stream_errors()
            handled_errors.correct_asgi_status()
            if instrumentation == "fastapi":
                classes.restore_class(upstream.fastapi, "FastAPI", upstream.FastAPIInstrumentor())
            else:
                classes.restore_class(upstream.applications, "Starlette", upstream.StarletteInstrumentor())
        case "flask":
            from spanhouse_instrumentation.frameworks import flask, mount_points

            classes.restore_class(upstream.flask, "Flask", upstream.FlaskInstrumentor())
            flask.accept_invalid_hosts()
            flask.hide_unknown_paths()
            flask.record_late_errors()
            flask.trace_flask_streams()
            handled_errors.correct_flask_status(upstream)
            mount_points.watch_flask(upstream.flask)
        case "jinja2":
            from spanhouse_instrumentation.frameworks.jinja import accept_missing_templates

            accept_missing_templates(upstream.jinja2)
        case "pyramid":
            from spanhouse_instrumentation.frameworks.pyramid import trace_all_tweens

            trace_all_tweens(upstream)
        case "tornado":
            from spanhouse_instrumentation.frameworks.tornado import complete_tornado_routes, count_tornado_errors_once

            complete_tornado_routes(upstream)
            count_tornado_errors_once(upstream)
