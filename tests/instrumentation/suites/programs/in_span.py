"""Run a module like `python -m`, but within a span, because some patches do nothing outside of a trace."""

import runpy
import sys

from opentelemetry import trace

del sys.argv[0]
with trace.get_tracer("suites").start_as_current_span("suite"):
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
