"""Temporary Spanhouse server for integration tests."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import PIPE
from tempfile import TemporaryDirectory
from typing import Any

from spanhouse_client.client import Spanhouse

_START_TIMEOUT = 300.0  # the first start creates all tables, which can take a minute on a busy machine
_POLL_INTERVAL = 0.1
_ANY_PORT = "127.0.0.1:0"
# The server ends with this process, even if this process is killed, because that closes the server's standard input.
_LIFELINE = "spanhouse_cli.lifeline"


@dataclass(frozen=True, slots=True)
class TemporarySpanhouse:
    """A running Spanhouse server for tests.

    spanhouse: client for the server's query API.
    otlp: URL to which applications send data by OTLP/HTTP.
    log: file with the server's standard error.
    token: API token with the role admin, which `spanhouse` sends.
    """

    spanhouse: Spanhouse
    otlp: str
    log: Path
    token: str = field(default="", repr=False)

    @property
    def environment(self) -> Mapping[str, str]:
        """Environment variables that make OpenTelemetry SDKs send spans to this server every 200 ms."""
        return {
            "OTEL_EXPORTER_OTLP_ENDPOINT": self.otlp,
            "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
            "OTEL_BSP_SCHEDULE_DELAY": "200",
        }


@contextmanager
def temporary_spanhouse(*flags: str, python: str | os.PathLike[str] = sys.executable) -> Iterator[TemporarySpanhouse]:
    """Run a Spanhouse server on free ports with an empty store. Stop it and delete its data at the end.

    flags: additional flags for the command `spanhouse up`.
    python: the interpreter of an environment that has the server, which the client alone does not include.

    Environment variables SPANHOUSE_* are ignored. Raises RuntimeError with the log if the server does not start.
    """
    with TemporaryDirectory(prefix="spanhouse-") as directory:
        data, log = Path(directory) / "data", Path(directory) / "log"
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SPANHOUSE_")}
        ports = [f"--{option}={_ANY_PORT}" for option in ("http", "otlp-http", "otlp-grpc")]
        arguments = ["up", f"--data-dir={data}", "--segment-age=200ms", "--no-self-tracing", *ports, *flags]
        command = [python, "-m", _LIFELINE, directory, *arguments]
        with (
            log.open("wb") as output,
            subprocess.Popen(command, env=environment, stdin=PIPE, stderr=output) as process,
        ):
            try:
                addresses = _wait_for_addresses(process, data / "spanhouse.json", log)
                token = (data / "owner.token").read_text("utf-8").strip()
                client = Spanhouse(f"http://{addresses['http']}", token=token)
                yield TemporarySpanhouse(client, f"http://{addresses['otlp_http']}", log, token)
            finally:
                process.terminate()


def _wait_for_addresses(process: subprocess.Popen[bytes], file: Path, log: Path) -> dict[str, Any]:
    deadline = time.monotonic() + _START_TIMEOUT
    while process.poll() is None and time.monotonic() < deadline:
        if file.exists():
            addresses: dict[str, Any] = json.loads(file.read_text("utf-8"))
            return addresses
        time.sleep(_POLL_INTERVAL)
    output = log.read_text("utf-8", "replace")
    if "No module named 'spanhouse_cli'" in output:
        output += "This Python does not have the server. Pass one that has it, as in python='.venv/bin/python'."
    raise RuntimeError(f"spanhouse did not start:\n{output}")
