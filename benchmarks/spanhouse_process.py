"""Run `spanhouse up` as the system under test."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

from benchmarks.processes import ProcessTree, data_directory, stop, wait_for, wait_until_idle

_OPTIONS = (
    *(f"--{listener}=127.0.0.1:0" for listener in ("otlp-grpc", "otlp-http", "http")),
    "--log-level=warning",
    "--no-self-tracing",  # its own spans would be counted with those of the load
)
_START_TIMEOUT = 300.0


@dataclass(frozen=True)
class Spanhouse:
    """A running Spanhouse. idle_seconds: how long it must use almost no CPU to count as idle."""

    directory: Path
    process: subprocess.Popen[bytes]
    tree: ProcessTree
    addresses: dict[str, Any]
    idle_seconds: float

    def get(self, path: str, tenant: str = "default", **parameters: str | int) -> Any:
        """Return a response of the HTTP API, None for 404. `from_` is sent as `from`."""
        query = urlencode({name.rstrip("_"): value for name, value in parameters.items()})
        url = f"http://{self.addresses['http']}/api/v1/{quote(path)}?{query}"
        try:
            with urllib.request.urlopen(urllib.request.Request(url, headers={"X-Scope-OrgID": tenant})) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            raise SystemExit(f"{url} returned {error.code}: {error.read().decode()}") from None

    @property
    def backlog(self) -> int:
        return measure_backlog(self.directory)

    @property
    def cpu_seconds(self) -> float:
        return self.tree.cpu_seconds

    @property
    def peak_memory(self) -> int:
        return self.tree.peak_memory

    def wait_until_stored(self, _: int = 0) -> None:
        """Wait until all acknowledged spans are stored."""
        self.get("views")  # this query closes the open segments of all signals
        wait_for(lambda: not self.backlog, "the log to be stored", interval=0.02)

    def wait_until_idle(self) -> None:
        """Wait until all spans are stored and merged."""
        self.wait_until_stored()
        wait_until_idle(lambda: self.cpu_seconds, self.idle_seconds)


def measure_backlog(data_dir: Path) -> int:
    """Return the size of the log in bytes, read from its files because a request would use CPU time of the process."""
    directories = [path for signal in ("traces", "logs", "metrics") if (path := data_dir / "log" / signal).exists()]
    return sum(_file_size(entry) for directory in directories for entry in os.scandir(directory))


def _file_size(entry: os.DirEntry[str]) -> int:
    try:
        return entry.stat().st_size
    except FileNotFoundError:
        return 0


@contextmanager
def run_spanhouse(
    *options: str,
    directory: Path | None = None,
    idle_seconds: float = 1.5,
    source: str = "",
    python: str = sys.executable,
    module: str = "spanhouse_cli",
) -> Iterator[Spanhouse]:
    """Start `spanhouse up` on random ports and stop it afterwards; without a directory, its data is temporary.

    source: the PYTHONPATH of another version. python: the interpreter of another installation.
    module: the one that runs the command.
    """
    variables = {**os.environ, "PYTHONDONTWRITEBYTECODE": ""}  # otherwise each start may compile all imports
    variables |= {"PYTHONPATH": source} if source else {}
    with data_directory(directory) as data:
        command = [python, "-m", module, "up", f"--data-dir={data}", *_OPTIONS, *options]
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, env=variables)
        try:
            status = data / "spanhouse.json"
            wait_for(status.exists, "Spanhouse to start", interval=0.01, timeout=_START_TIMEOUT, process=process)
            addresses = json.loads(status.read_text("utf-8"))
            yield Spanhouse(data, process, ProcessTree(process.pid), addresses, idle_seconds)
        finally:
            stop(process)
