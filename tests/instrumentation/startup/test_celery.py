import shutil
import subprocess
from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment, run
from tests.support.polling import MAX_SECONDS, eventually

PROGRAMS = Path(__file__).parent / "programs" / "mail"


@pytest.mark.slow
def test_task_is_in_trace_of_producer(tmp_path):
    shutil.copytree(PROGRAMS, tmp_path, dirs_exist_ok=True)
    (tmp_path / "box").mkdir()
    with otlp_sink() as sink:
        variables = environment(sink)
        process = run(["python", "office.py"], tmp_path, variables)
        assert process.returncode == 0, process.stderr
        command = [SPANHOUSE_RUN, "celery", "-A", "letters", "worker", "--pool", "solo"]
        worker = subprocess.Popen(command, cwd=tmp_path, env=variables, stderr=subprocess.DEVNULL)
        try:
            eventually(lambda: len(sink.spans) >= 2)
        finally:
            worker.terminate()
            worker.wait(MAX_SECONDS)

    producer, consumer = sink.spans
    assert [(span.service, span.span.kind) for span in (producer, consumer)] == [
        ("office", Span.SPAN_KIND_PRODUCER),
        ("letters-worker", Span.SPAN_KIND_CONSUMER),
    ]
    assert (producer.span.trace_id, producer.span.span_id) == (consumer.span.trace_id, consumer.span.parent_span_id)
