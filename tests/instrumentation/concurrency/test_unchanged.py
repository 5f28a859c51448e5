import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAMS = Path(__file__).parent / "programs"


def run_traced(program):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", program], PROGRAMS, variables)
    assert (process.returncode, process.stderr) == (0, "")
    return process.stdout, {span.span.name for span in sink.spans}


def test_standard_library_behaves_as_without_tracing():
    plain = subprocess.check_output([sys.executable, "unchanged.py"], cwd=PROGRAMS, env=environment(), text=True)
    traced, span_names = run_traced("unchanged.py")

    assert "raised" not in plain
    assert json.loads(traced) == json.loads(plain)
    assert span_names == set(json.loads(plain))


@pytest.mark.slow
def test_subinterpreters_run_without_errors():
    assert run_traced("interpreters.py") == ("", {"main"})
