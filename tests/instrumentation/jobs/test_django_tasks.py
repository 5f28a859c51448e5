from pathlib import Path

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

PROGRAM = Path(__file__).parent / "programs/with_django_tasks.py"
OUTPUT = "(1,) {'size': 'large'}\n"


@pytest.fixture
def sink():
    with otlp_sink() as sink:
        yield sink


@pytest.fixture(params=["django", "django-backport"])
def run_steps(request, sink, tmp_path):
    bin_directory = create_environment(Path(__file__).with_name(f"requirements-{request.param}.txt"))

    def run_steps(*steps, traced=True, **variables):
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="120s", **variables)
        launcher = bin_directory / "spanhouse-run" if traced else "env"
        process = run([bin_directory / "python", PROGRAM, *steps], tmp_path, variables, launcher)
        assert process.returncode == 0, process.stderr
        return process.stdout

    return run_steps


def check_jobs(sink):
    """Return the names of the parent and the grandparent of each job."""
    spans = {entry.span.span_id: entry.span for entry in sink.spans}
    failed, slow = (entry for entry in sink.spans if entry.span.kind == Span.SPAN_KIND_CONSUMER)
    assert (failed.span.name, failed.attributes["error.type"]) == ("process __main__.fail", "KeyError")
    assert (len(failed.span.events), slow.span.name) == (1, "process __main__.slow")
    assert [span for span in spans.values() if span.status.code] == [failed.span]
    assert slow.span.end_time_unix_nano - slow.span.start_time_unix_nano >= 0.2e9
    assert [span.parent_span_id for span in spans.values() if span.name == "step"] == [slow.span.span_id]
    parents = [spans[job.span.parent_span_id] for job in (failed, slow) if job.span.parent_span_id]
    return [(parent.name, spans[parent.parent_span_id].name) for parent in parents]


@pytest.mark.parametrize("backend", ["database", "immediate"])
def test_task_continues_trace_of_sender(run_steps, sink, backend):
    output = run_steps(backend, "send") + (run_steps(backend, "work") if backend == "database" else "")

    assert output == OUTPUT
    assert check_jobs(sink) == [("send __main__.fail", "order"), ("send __main__.slow", "order")]


def test_task_of_untraced_sender_begins_a_trace(run_steps, sink):
    run_steps("database", "send", traced=False)
    run_steps("database", "work", TRACEPARENT=f"00-{'ab' * 16}-{'cd' * 8}-01")

    assert check_jobs(sink) == []


def test_task_of_another_backend_begins_a_trace(run_steps, sink):
    assert run_steps("dummy", "send", "work") == OUTPUT
    assert check_jobs(sink) == []


def test_untraced_worker_runs_task_of_traced_sender(run_steps):
    run_steps("database", "send")

    assert run_steps("database", "work", traced=False) == OUTPUT
