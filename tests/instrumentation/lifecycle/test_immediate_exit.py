import json
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAM = Path(__file__).parent / "programs/immediate_exits.py"
WITH_SPAN = [
    "as_attribute",
    "pickled",
    "after_invalid_calls",
    "in_signal_handler",
    "before_signal",
    "before_main_thread_ends",
]


@pytest.mark.slow
def test_children_deliver_their_telemetry_and_keep_their_exit_code(tmp_path):
    children = [*WITH_SPAN, "with_log_record", "without_telemetry"]
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_BSP_SCHEDULE_DELAY="900000", SPANHOUSE_OTEL_EXIT_TIMEOUT="120s")
        process = run(["--logs", "python", PROGRAM, *children], tmp_path, variables)

    assert json.loads(process.stdout) == dict.fromkeys(children, 3), process.stderr
    assert [entry.span.name for entry in sink.spans] == [*WITH_SPAN, "parent"]
    assert [log.body for log in sink.logs] == ["last words"]
    assert "multi-threaded" not in process.stderr  # a warning of Python 3.12 and later
