"""Starting and stopping of the server process."""

import json
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from tests.support.fork_server import AnyProcess, start_program


@contextmanager
def running_front(
    path: Path,
    *,
    port: int = 0,
    user: str | None = None,
    password: str | None = None,
    memory: int | None = None,
    certificate: tuple[Path, Path] | None = None,
    max_url: int | None = None,
    max_body: int | None = None,
) -> Iterator[str]:
    """Run a server on the data directory `path`, and yield its URL.

    port: 0 for any free port. Use the port of an earlier run to simulate a restart after an outage.
    user, password: the only valid credentials. memory: limit of the engine in bytes, by default 1 GB.
    certificate: PEM files with a certificate and its key, which enable TLS.
    max_url, max_body: limits of a simulated proxy, in bytes.
    Leaving the context sends SIGTERM, and raises AssertionError unless the process exits with status 0.
    """
    options = {"--path": path, "--port": port, "--user": user, "--password": password, "--memory": memory}
    options |= {"--max-url": max_url, "--max-body": max_body}
    options |= zip(("--certificate", "--key"), certificate or (), strict=False)
    arguments = [str(part) for option in options.items() if option[1] is not None for part in option]
    path.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryFile() as log:
        process = start_program(
            "tests.clickhouse_front",
            *arguments,
            directory=path,  # where the engine keeps its copies of format schemas
            stdout=subprocess.PIPE,
            stderr=log,
        )
        try:
            yield _wait_for_url(process, log)
        finally:
            status = _stop(process)
        assert status == 0, f"the front exited with status {status}: {_read_log(log)}"


def _wait_for_url(process: AnyProcess, log: IO[bytes]) -> str:
    assert process.stdout is not None
    line = process.stdout.readline()
    if not line:
        raise RuntimeError(f"the front ended before it was ready: {_read_log(log)}")
    url: str = json.loads(line)["url"]
    return url


def _stop(process: AnyProcess) -> int:
    process.terminate()
    try:
        return process.wait()
    finally:
        process.kill()
        assert process.stdout is not None
        process.stdout.close()


def _read_log(log: IO[bytes]) -> str:
    log.seek(0)
    return log.read().decode(errors="replace")
