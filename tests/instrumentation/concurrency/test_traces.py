import shutil
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

PROGRAM = Path(__file__).parent / "programs" / "depot.py"
REQUESTS_BY_JOB = {
    "process executor": "process executor",
    "pool, apply": "pool",
    "pool, starmap": "pool",
    "thread pool": "thread pool",
    "thread": "thread",
    "process": "process",
    "joinable queue": "joinable queue",
    "own process": "own process",
    "asyncio executor": "asyncio executor",
    "asyncio queue": "asyncio queue",
}


@pytest.fixture(scope="module")
def spans(tmp_path_factory):
    folder = tmp_path_factory.mktemp("depot")
    shutil.copy(PROGRAM, folder)
    with otlp_sink() as sink:
        process = run(["python", "depot.py"], folder, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))
    assert process.returncode == 0, process.stderr
    return sink.spans


def find_spans(spans, name):
    return [span for span in spans if span.span.name == name]


@pytest.mark.parametrize(("job_type", "request_type"), REQUESTS_BY_JOB.items(), ids=REQUESTS_BY_JOB)
def test_job_is_child_of_its_request(spans, job_type, request_type):
    for number in (1, 2, 3):
        (request,) = find_spans(spans, f"request {request_type} {number}")
        (job,) = find_spans(spans, f"job {job_type} {number}")
        assert (job.span.trace_id, job.span.parent_span_id) == (request.span.trace_id, request.span.span_id)


def test_forked_processes_have_their_own_span_ids(spans):
    assert len({span.span.span_id for span in spans}) == len(spans)


def test_job_without_request_has_own_trace(spans):
    (job,) = find_spans(spans, "job alone 0")
    assert job.span.parent_span_id == b""


def test_single_job_stays_in_ended_trace(spans):
    (request,), (job,) = find_spans(spans, "request once 1"), find_spans(spans, "job once 1")
    assert job.span.parent_span_id == request.span.span_id
    assert job.span.start_time_unix_nano > request.span.end_time_unix_nano


@pytest.mark.parametrize("job_type", ["sleep", "event", "timer"])
def test_repeated_work_leaves_ended_trace(spans, job_type):
    *_, previous, last = find_spans(spans, f"job repeated by {job_type} 0")
    assert previous.span.parent_span_id == last.span.parent_span_id == b""
    assert previous.span.trace_id != last.span.trace_id
