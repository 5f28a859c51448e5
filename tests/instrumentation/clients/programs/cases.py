"""Run the cases of a program, each in a span with its name, and print their results as JSON."""

import asyncio
import inspect
import json

from opentelemetry.trace import get_tracer

_cases = []


def case(function):
    _cases.append(function)
    return function


def run_cases(run_coroutine=asyncio.run):
    results = {}
    for function in _cases:
        with get_tracer("cases").start_as_current_span(function.__name__):
            try:
                result = function()
                results[function.__name__] = run_coroutine(result) if inspect.iscoroutine(result) else result
            except Exception as error:
                if not function.__name__.endswith("_fails"):
                    raise
                results[function.__name__] = repr(error)
    print(json.dumps(results, default=repr))
