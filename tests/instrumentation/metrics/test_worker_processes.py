import shutil
from pathlib import Path
from urllib.request import urlopen

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run, serving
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
