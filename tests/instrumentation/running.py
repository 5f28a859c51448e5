"""Start programs with `spanhouse-run`."""

import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from socket import create_connection

from tests.support.polling import MAX_SECONDS, eventually

SPANHOUSE_RUN = str(Path(sys.executable).with_name("spanhouse-run"))


def environment(sink=None, **variables):
    """Return the environment of this process without settings for telemetry, which is sent to `sink`.

    Coverage is not measured either, because it is saved with SQLite, which would create spans.
    """
    prefixes = ("OTEL_", "SPANHOUSE_", "DJANGO_", "FLASK_", "COVERAGE_PROCESS")
    base = {name: value for name, value in os.environ.items() if not name.startswith(prefixes)}
    base["PATH"] = os.pathsep.join([str(Path(sys.executable).parent), base.get("PATH", "")])
    if sink is not None:
        base |= {"OTEL_EXPORTER_OTLP_ENDPOINT": sink.http_url, "OTEL_BSP_SCHEDULE_DELAY": "100"}
    return base | variables


def run(command, folder, variables=None, launcher=SPANHOUSE_RUN):
    """Run `spanhouse-run` with a command until it ends. variables: the complete environment."""
    return subprocess.run(
        [launcher, *command],
        cwd=folder,
        env=dict(variables) if variables is not None else environment(),
        capture_output=True,
        text=True,
        timeout=MAX_SECONDS,
        check=False,
    )


@contextmanager
def serving(command, port, folder, variables, launcher=SPANHOUSE_RUN):
    """Run a server on 127.0.0.1 during the block, and return the file with its output."""
    log = folder / f"server-{port}.log"
    with log.open("wb") as output:
        process = subprocess.Popen(
            [launcher, *command], cwd=folder, env=dict(variables), stdout=output, stderr=subprocess.STDOUT
        )
        try:
            eventually(lambda: _is_listening(process, port, log))
            yield log
        finally:
            process.terminate()
            try:
                process.wait(120)  # before pytest-timeout ends the test, so that no process is left
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def _is_listening(process, port, log):
    assert process.poll() is None, log.read_text("utf-8")
    try:
        create_connection(("127.0.0.1", port), timeout=1).close()
    except OSError:
        return False
    return True
