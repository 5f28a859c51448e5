from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAMS = Path(__file__).parent / "programs"


def test_queue_with_other_order_frees_contexts():
    with otlp_sink() as sink:
        process = run(["python", "stack.py"], PROGRAMS, environment(sink))
    assert process.returncode == 0, process.stderr
    assert int(process.stdout) <= 1
