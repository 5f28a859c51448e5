"""Runs the `spanhouse` command and its servers."""

import http.client
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any
from urllib.parse import urlencode

from click.testing import CliRunner
from google.protobuf.message import Message
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_cli.main import main
from spanhouse_server import runtime_file

from tests.support.fork_server import AnyProcess, start_program
from tests.support.polling import MAX_SECONDS, eventually
from tests.support.schema import copy_schema

PATHS = {
    ExportTraceServiceRequest: "/v1/traces",
    ExportMetricsServiceRequest: "/v1/metrics",
    ExportLogsServiceRequest: "/v1/logs",
}
FREE_PORTS = ("--otlp-grpc=127.0.0.1:0", "--otlp-http=127.0.0.1:0", "--http=127.0.0.1:0")
# Tests wait until their data is stored. With much data, the many inserts of short segments cost more than waiting.
SEGMENT_AGE = "--segment-age=200ms"
LONG_SEGMENT_AGE = "--segment-age=1s"
# A loaded machine may need longer than the defaults of five and ten seconds.
SHUTDOWN_TIMEOUT = "--shutdown-timeout=60s"
QUERY_TIMEOUT = "--query-timeout=2m"
# An environment variable for tests that wait for spans of the server itself. The default is five seconds.
FAST_SPAN_EXPORT = {"OTEL_BSP_SCHEDULE_DELAY": "100"}


@dataclass
class RunningServer:
    """A server that is ready. addresses: content of its spanhouse.json."""

    process: AnyProcess
    data_dir: Path
    log_file: Path
    addresses: dict[str, Any]

    @property
    def log(self) -> str:
        return self.log_file.read_text()

    @property
    def warnings(self) -> list[str]:
        """The warnings in the log, except that about spanhouse-native, which depends on the installation."""
        messages = [line.partition(" WARNING ")[2] for line in self.log.splitlines() if " WARNING " in line]
        return [message for message in messages if not message.startswith("spanhouse-native ")]

    @property
    def url(self) -> str:
        """URL of the query API and the web UI."""
        return f"http://{self.addresses['http']}"

    @property
    def grpc_url(self) -> str:
        """URL of OTLP over gRPC."""
        return f"http://{self.addresses['otlp_grpc']}"

    @property
    def http_url(self) -> str:
        """URL of OTLP over HTTP."""
        return f"http://{self.addresses['otlp_http']}"

    def get(self, path: str, server: str = "http", headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        """Return the status and body of a GET request. server: the option that contains the address."""
        return http_request(self.addresses[server], "GET", path, headers=headers)

    def post(self, path: str, body: bytes, headers: dict[str, str], server: str = "otlp_http") -> tuple[int, bytes]:
        """Return the status and body of a POST request. server: the option that contains the address."""
        return http_request(self.addresses[server], "POST", path, body, headers)

    def export(self, request: Message, tenant: str = "default") -> None:
        """Send a request over OTLP/HTTP, and check that it is accepted in full."""
        path = PATHS[type(request)]
        headers = {"content-type": "application/x-protobuf", "x-scope-orgid": tenant}
        assert self.post(path, request.SerializeToString(), headers) == (200, b"")

    def get_json(self, path: str, tenant: str = "default", **parameters: str | int) -> Any:
        """Return the JSON document of a successful response. Parameters that are Python keywords end with _."""
        query = urlencode({name.rstrip("_"): value for name, value in parameters.items()})
        status, body = self.get(f"{path}?{query}", headers={"x-scope-orgid": tenant})
        assert status == 200, (status, body)
        return json.loads(body)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> int:
        """Send a signal, and return the exit code."""
        self.process.send_signal(number)
        return self.process.wait()


def http_request(
    address: str, method: str, path: str, body: bytes | None = None, headers: dict[str, str] | None = None
) -> tuple[int, bytes]:
    """Return the status and body of a response."""
    connection = http.client.HTTPConnection(address, timeout=MAX_SECONDS)
    try:
        connection.request(method, path, body, headers or {})
        with connection.getresponse() as response:  # must be closed: a killed server may not complete it
            return response.status, response.read()
    finally:
        connection.close()


def run_command(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command in its own process until it ends."""
    with TemporaryFile() as output, TemporaryFile() as errors:
        process = start_program(
            "spanhouse_cli", *arguments, environment={**os.environ, **environment}, stdout=output, stderr=errors
        )
        try:
            exit_code = process.wait()
        finally:
            process.kill()
        texts = [file.seek(0) or file.read().decode() for file in (output, errors)]
    return subprocess.CompletedProcess(arguments, exit_code, *texts)


def invoke_command(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run a command in this process, which takes a twentieth of the time. It must not start a server."""
    result = CliRunner().invoke(main, arguments, env=environment)
    if result.exception is not None and not isinstance(result.exception, SystemExit):
        raise result.exception
    return subprocess.CompletedProcess(arguments, result.exit_code, result.stdout, result.stderr)


@contextmanager
def running_command(
    log: Path, *arguments: str, cold: bool = False, module: str = "spanhouse_cli", **environment: str
) -> Iterator[AnyProcess]:
    """Run a command until the block ends, with its output in the file `log`. cold: do not fork a prepared process."""
    process: AnyProcess
    variables = {**os.environ, **environment}
    with log.open("wb") as output:
        if cold:
            command = [sys.executable, "-m", module, *arguments]
            process = subprocess.Popen(command, stdout=output, stderr=output, env=variables)
        else:
            process = start_program(module, *arguments, stdout=output, stderr=output, environment=variables)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


@contextmanager
def running_server(
    command: str,
    data_dir: Path,
    *arguments: str,
    cold: bool = False,
    module: str = "spanhouse_cli",
    **environment: str,
) -> Iterator[RunningServer]:
    """Run `spanhouse up` or `spanhouse collector` on free ports until the block ends.

    cold: start as users do, without a prepared process and schema, which save some seconds of CPU.
    """
    if not cold and not data_dir.exists():
        copy_schema(data_dir / "engine", retention=True)
    log = data_dir.with_name(f"{data_dir.name}-{time.monotonic_ns()}.log")
    timeouts = [SHUTDOWN_TIMEOUT, QUERY_TIMEOUT] if command == "up" else [SHUTDOWN_TIMEOUT]
    options = [f"--data-dir={data_dir}", SEGMENT_AGE, *timeouts, *FREE_PORTS, *arguments]
    with running_command(log, command, *options, cold=cold, module=module, **environment) as process:
        yield RunningServer(process, data_dir, log, eventually(lambda: _read_addresses(process, data_dir, log)))
    with suppress(OSError):
        (data_dir / "engine/spare").unlink()  # pytest keeps the directories of hundreds of servers


def _read_addresses(process: AnyProcess, data_dir: Path, log: Path) -> dict[str, Any] | None:
    assert process.poll() is None, f"the server ended with exit code {process.returncode}:\n{log.read_text()}"
    content = runtime_file.read(data_dir / "spanhouse.json")
    return content if content and content["pid"] == process.pid else None
