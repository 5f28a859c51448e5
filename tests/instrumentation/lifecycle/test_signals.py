import os
import signal
import subprocess
import sys

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment
from tests.support.children import Child

pytestmark = pytest.mark.slow

PROGRAM = """
import sys, time
from opentelemetry import trace
trace.get_tracer("shop").start_span("sale").end()
try:
    print("ready", flush=True)
    time.sleep(60)
except KeyboardInterrupt:
    print("interrupted", flush=True)
    if sys.argv[1] == "raise":
        raise
    sys.exit(int(sys.argv[1]))
"""


def run_and_signal(command, signal_number, folder, variables):
    """Send a signal to a program, and return its exit status and output."""
    with Child(command, cwd=folder, env=variables, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        process.send_signal(signal_number)
        output, _ = process.communicate()
    return process.returncode, output


@pytest.mark.parametrize(
    ("signal_number", "argument", "status"),
    [(signal.SIGINT, "raise", -signal.SIGINT), (signal.SIGINT, "3", 3), (signal.SIGTERM, "0", -signal.SIGTERM)],
)
def test_exit_status_is_unchanged(signal_number, argument, status, tmp_path):
    program = [sys.executable, "-c", PROGRAM, argument]
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        expected = run_and_signal(program, signal_number, tmp_path, variables)
        assert expected == run_and_signal([SPANHOUSE_RUN, *program], signal_number, tmp_path, variables)
    assert expected[0] == status
    assert [entry.span.name for entry in sink.spans] == ["sale"]


def test_interrupt_during_start_ends_program(tmp_path):
    rules = tmp_path / "rules.yaml"
    os.mkfifo(rules)
    variables = environment(None, SPANHOUSE_OTEL_PRIVACY_RULES=str(rules))
    with (
        Child([SPANHOUSE_RUN, "python", "-c", "pass"], cwd=tmp_path, env=variables) as process,
        rules.open("w"),  # the start now waits for the rules
    ):
        process.send_signal(signal.SIGINT)
        assert process.wait() == -signal.SIGINT
