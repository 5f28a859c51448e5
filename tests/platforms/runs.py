"""Runs of a traced program and of an agent, which have to work on every platform."""

import signal
import subprocess
import time

from spanhouse_agent.command.status import describe_status

from tests.agent.checks.servers import closed_port
from tests.agent.collector import running_collector
from tests.instrumentation.running import environment
from tests.support.children import Child
from tests.support.polling import eventually

PROGRAM = """
import os, sqlite3, urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
import flask

app = flask.Flask("shop")

def work(number):
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("SELECT 1")
    urllib.request.urlopen(os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] + "/stock").close()

@app.get("/orders/<number>")
def order(number):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(20)))
    return number

with app.test_client().get("/orders/7") as response:
    print(response.text)
"""


def verify_traced_program(command, directory):
    """Run a command that traces PROGRAM, and expect one complete trace."""
    with running_collector() as collector:
        collector.assignment = {}
        variables = environment(
            OTEL_SERVICE_NAME="shop",
            TMPDIR=str(directory),
            OTEL_EXPORTER_OTLP_ENDPOINT=collector.url,
            OTEL_EXPORTER_OTLP_COMPRESSION="gzip",
            SPANHOUSE_OTEL_EXIT_TIMEOUT="200s",
        )
        result = subprocess.run(command, cwd=directory, env=variables, capture_output=True, text=True)
    assert (result.returncode, result.stdout, result.stderr) == (0, "7\n", ""), result
    names = [span.name for span in collector.spans]
    assert [names.count(name) for name in ("GET /orders/<number>", "SELECT", "GET")] == [1, 20, 20], names
    (trace_id,) = {span.trace_id.hex() for span in collector.spans}
    assert {headers["traceparent"].split("-")[1] for path, headers in collector.requests if path == "/stock"} == {
        trace_id
    }


def verify_agent(command, directory):
    """Run an agent until it has reported its host and two checks, and stop it with Ctrl-C."""
    with running_collector() as collector, closed_port() as port:
        checks = [
            {"name": "open", "type": "http", "target": f"{collector.url}/health", "interval_ms": 1000},
            {"name": "closed", "type": "tcp", "target": f"127.0.0.1:{port}", "interval_ms": 1000},
        ]
        collector.assignment = {"version": "v1", "checks": checks}
        command = [*command, f"--collector={collector.url}", f"--data-dir={directory}", "--interval=1s"]

        def has_reported():
            assert agent.poll() is None
            metrics = ("system.cpu.load_average.1m", "system.filesystem.usage", "system.memory.usage")
            results = {point.as_double for point in collector.series("probe.success")}
            return results == {0, 1} and all(map(collector.series, metrics))

        with Child(command, env=environment()) as agent:
            try:
                eventually(has_reported)
                assert "another agent uses" in subprocess.run(command, capture_output=True, text=True).stderr
                eventually(lambda: subprocess.run([*command, "status"]).returncode == 0)
                agent.send_signal(signal.SIGINT)
                assert agent.wait() == 0
            finally:
                agent.kill()
    assert describe_status(directory, time.time())[1][0] == "stopped"
