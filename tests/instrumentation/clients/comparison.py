"""Run a program of cases with and without `spanhouse-run`."""

import json
import sys
from dataclasses import dataclass
from pathlib import Path

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAMS = Path(__file__).parent / "programs"
_BIN = Path(sys.executable).parent


@dataclass
class Comparison:
    plain: dict
    traced: dict
    spans: list

    def spans_of(self, case):
        """Return the spans below that of a case, in the order of their start."""
        (root,) = [entry.span for entry in self.spans if entry.span.name == case]
        spans = [entry for entry in self.spans if entry.span.trace_id == root.trace_id and entry.scope != "cases"]
        return sorted(spans, key=lambda entry: entry.span.start_time_unix_nano)


def compare(arguments, bin_directory=_BIN, **variables):
    python = bin_directory / "python"
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m", no_proxy="*", **variables)
        variables["OTEL_SERVICE_NAME"] = "cases"
        plain = run(arguments, PROGRAMS, variables, launcher=python)
        assert plain.returncode == 0, plain.stderr
        traced = run([python, *arguments], PROGRAMS, variables, launcher=bin_directory / "spanhouse-run")
    assert traced.returncode == 0, traced.stderr
    for text in ("Traceback", "spanhouse instrumentation", "ended span"):
        assert traced.stderr.count(text) <= plain.stderr.count(text), traced.stderr
    return Comparison(json.loads(plain.stdout), json.loads(traced.stdout), sink.spans)
