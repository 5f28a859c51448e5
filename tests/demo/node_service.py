"""Two services with the OpenTelemetry SDK for Node.js, which send known traces."""

import fcntl
import os
import shutil
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

import pytest

from tests.support.programs import require_program

SOURCE = Path(__file__).parent / "node"
FAILS_EVERY = 5


@dataclass(frozen=True)
class NodeServices:
    """The installed services."""

    folder: Path

    def send(self, otlp_http_url: str, traces: int) -> None:
        """Send a number of traces, each with a call from node-web to node-api. Every fifth call fails."""
        self._run(otlp_http_url, "web.js", str(traces))

    def send_logs(self, otlp_http_url: str) -> list[str]:
        """Send two log records, and return their trace id and span id."""
        return self._run(otlp_http_url, "logs.js").split()

    def send_markers(self, otlp_http_url: str, marker: str) -> None:
        """Send a span, a metric and a log record with a marker in every place."""
        self._run(otlp_http_url, "markers.js", marker)

    def _run(self, otlp_http_url: str, *arguments: str) -> str:
        variables = {name: value for name, value in os.environ.items() if not name.startswith("OTEL_")}
        environment = {**variables, "OTEL_EXPORTER_OTLP_ENDPOINT": otlp_http_url}
        return _run([require_program("node"), *arguments], self.folder, environment)


def installed_services(config: pytest.Config) -> NodeServices:
    """Return the services from pytest's cache, or install them. Skips the test without Node.js or npm."""
    require_program("node")
    return NodeServices(install(SOURCE, config.cache.mkdir("spanhouse-node-services")))


def install(source: Path, cache: Path) -> Path:
    """Install an npm package in the cache unless it exists, and return its directory. Concurrent processes wait."""
    files = sorted(path for path in source.iterdir() if path.is_file())
    version = sha256(b"".join(path.read_bytes() for path in files)).hexdigest()[:12]
    directory, temporary = cache / version, cache / f"{version}.draft"
    with (cache / "lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not directory.exists():
            shutil.rmtree(temporary, ignore_errors=True)
            temporary.mkdir()
            for path in files:
                shutil.copy(path, temporary)
            _run([require_program("npm"), "ci", "--ignore-scripts"], temporary, os.environ.copy())
            temporary.rename(directory)
    return directory


def _run(command: Sequence[str], folder: Path, environment: dict[str, str]) -> str:
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}: exit code {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout
