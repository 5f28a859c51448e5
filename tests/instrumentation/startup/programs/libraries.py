"""Imports each library in a process of its own, and prints what became of its instrumentation, as JSON."""

import json
import os
import sys
from importlib import import_module

from opentelemetry.util._importlib_metadata import EntryPoint, entry_points
from spanhouse_instrumentation.libraries import MODULES


def outcome(entry_point: EntryPoint) -> str:
    try:
        import_module(MODULES.get(entry_point.name, "sys"))
    except ImportError:
        return "absent"
    if entry_point.name == "django":
        from django.conf import settings  # type: ignore[import-untyped]
        from django.core.handlers.wsgi import WSGIHandler  # type: ignore[import-untyped]

        settings.configure()
        WSGIHandler()
    # Not loaded for this question, which would tell nothing about the import.
    module = sys.modules.get(entry_point.module)
    instrumentor = getattr(module, entry_point.attr, None)
    return "on" if instrumentor is not None and instrumentor().is_instrumented_by_opentelemetry else "off"


outcomes = {}
for each in entry_points(group="opentelemetry_instrumentor"):
    reading, writing = os.pipe()
    if child := os.fork():
        os.close(writing)
        with os.fdopen(reading) as answer:
            outcomes[each.name] = answer.read()
        os.waitpid(child, 0)
    else:
        try:
            os.write(writing, outcome(each).encode())
        finally:
            os._exit(0)
print(json.dumps(outcomes))
