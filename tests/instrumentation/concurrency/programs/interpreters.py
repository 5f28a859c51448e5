"""Run code in each kind of subinterpreter that this Python has."""

from concurrent import futures
from importlib.util import find_spec

from opentelemetry import trace

with trace.get_tracer("interpreters").start_as_current_span("main"):
    if hasattr(futures, "InterpreterPoolExecutor"):
        with futures.InterpreterPoolExecutor(1) as executor:
            assert executor.submit(pow, 2, 3).result() == 8
            assert executor.submit(lambda: 8).result() == 8
    if find_spec("_testcapi"):
        import _testcapi

        assert _testcapi.run_in_subinterp("import logging, threading") == 0
