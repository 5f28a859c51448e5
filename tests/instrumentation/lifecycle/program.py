"""Run the programs of `programs/` as real processes that export to a test collector."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.error import URLError
from urllib.request import urlopen

from tests.support.polling import MAX_SECONDS, eventually
from tests.support.ports import free_port

ROOT = Path(__file__).parents[3]
PROGRAMS = Path(__file__).parent / "programs"
# Shorter than the 30 seconds for which the SDK's own processor waits for a collector that does not respond.
TIMEOUT_WITHOUT_COLLECTOR = 25.0


@dataclass(frozen=True)
class Program:
    """A running program. directory: where it runs. port: free for it to listen on."""

    process: subprocess.Popen[bytes]
    directory: Path
    port: int

    def ended_spans(self, name=""):
        """Return the ids of the ended spans, optionally with this name, each with the id of its process."""
        with suppress(FileNotFoundError):
            lines = [line.split() for line in (self.directory / "ended").read_text().splitlines()]
            return {span: process for process, span, span_name in lines if name in ("", span_name)}
        return {}

    def wait_for_spans(self, count):
        eventually(lambda: len(self.ended_spans()) >= count)

    def request(self):
        """Send a request, and return whether there is a response."""
        with suppress(URLError, ConnectionError), urlopen(f"http://127.0.0.1:{self.port}/", timeout=MAX_SECONDS):
            return True
        return False

    def wait_for_workers(self, count):
        """Send requests until so many processes have handled one, which they show by a span `work`."""
        eventually(lambda: self.request() and len(set(self.ended_spans("work").values())) >= count)

    def wait(self, timeout):
        """Return the exit status."""
        return self.process.wait(timeout)

    def output(self):
        return (self.directory / "output").read_text()


@contextmanager
def running_program(command, directory, environment):
    """Run `python {command}`, in which {port} is a free port; kill what remains of it after the block."""
    port = free_port()
    with (directory / "output").open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, *command.format(port=port).split()],
            cwd=directory,
            env={
                **os.environ,
                # Spans are exported only at exit, with plenty of time.
                "OTEL_BSP_SCHEDULE_DELAY": "3600000",
                "SPANHOUSE_OTEL_EXIT_TIMEOUT": "1m",
                "PYTHONPATH": os.pathsep.join(map(str, [PROGRAMS / "zero_code", ROOT, ROOT / "instrumentation"])),
                "ENDED": str(directory / "ended"),
                "FOLDER": str(directory),
                **environment,
            },
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            start_new_session=True,
        )
    program = Program(process, directory, port)
    try:
        yield program
    except (AssertionError, subprocess.TimeoutExpired) as error:
        raise AssertionError(program.output()) from error
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
