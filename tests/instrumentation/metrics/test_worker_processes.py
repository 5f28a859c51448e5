import shutil
from collections import Counter
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run, serving
from tests.support.metrics import CUMULATIVE, DELTA
from tests.support.ports import free_port

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parents[1] / "startup/programs/bazaar"
FORK = """
import os
from spanhouse_instrumentation.measuring import count
count("sales", 5)
if os.fork():
    os.wait()
else:
    count("sales", 2)
"""


def latest_metrics(sink, name):
    """Return the last export of a metric by process id."""
    return {
        attribute.value.int_value: metric
        for request in sink.metrics
        for resource in request.resource_metrics
        for attribute in resource.resource.attributes
        if attribute.key == "process.pid"
        for scope in resource.scope_metrics
        for metric in scope.metrics
        if metric.name == name
    }


@pytest.mark.parametrize(
    "command",
    [
        ["uvicorn", "--port", "{port}", "--workers", "2", "bazaar.api:app"],
        ["uvicorn", "--port", "{port}", "--reload", "bazaar.api:app"],
        ["gunicorn", "--bind", "127.0.0.1:{port}", "--workers", "2", "--max-requests", "2", "bazaar.wsgi"],
    ],
    ids=["uvicorn with workers", "uvicorn that reloads", "gunicorn that renews its workers"],
)
def test_requests_are_counted_once_after_workers_exit(command, tmp_path):
    shutil.copytree(PROJECT, tmp_path / "bazaar")
    port = free_port()
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        with serving([part.format(port=port) for part in command], port, tmp_path, variables):
            for _ in range(5):
                urlopen(f"http://127.0.0.1:{port}/page").close()

        durations = latest_metrics(sink, "http.server.request.duration").values()
        assert sum(point.count for metric in durations for point in metric.histogram.data_points) == 5
        assert len(sink.spans) == 5


def test_forked_process_counts_from_zero(tmp_path):
    with otlp_sink() as sink:
        run(["python", "-c", FORK], tmp_path, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))

    values = [
        point.as_double or point.as_int
        for metric in latest_metrics(sink, "sales").values()
        for point in metric.sum.data_points
    ]
    assert sorted(values) == [2, 5]


CHILDREN = """
import multiprocessing, os
from spanhouse_instrumentation.measuring import count, timer

def work():
    with timer("work"):
        count("sales", 2)

count("sales", 5)
for _ in range(4):
    if not os.fork():
        work()
        os._exit(0)
processes = [multiprocessing.get_context("fork").Process(target=work) for _ in range(4)]
for process in processes:
    process.start()
for _ in range(8):
    os.wait()
os._exit(0)
"""


def test_short_children_send_deltas_to_the_same_series(tmp_path):
    with otlp_sink() as sink:
        process = run(["python", "-c", CHILDREN], tmp_path, environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m"))

    assert process.returncode == 0
    totals, times = Counter(), set()
    for resource in (resource for request in sink.metrics for resource in request.resource_metrics):
        for metric in (metric for scope in resource.scope_metrics for metric in scope.metrics):
            if metric.name == "sales":
                (point,) = metric.sum.data_points
                totals[str(resource.resource), metric.sum.aggregation_temporality] += point.as_double or point.as_int
                times.add((str(resource.resource), point.time_unix_nano // 1_000_000))
    assert sorted((temporality, total) for (_, temporality), total in totals.items()) == [(DELTA, 16), (CUMULATIVE, 5)]
    assert len(times) == 9  # equal deltas of one millisecond would count once
