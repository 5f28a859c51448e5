"""Reads the examples of a guide, and follows them in a directory with local addresses."""

import json
import os
import re
import shlex
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from textwrap import dedent

from tests.support.children import Child
from tests.support.command import running_server
from tests.support.polling import eventually
from tests.support.programs import require_program
from tests.web_page.servers import NO_SELF_TELEMETRY

ROOT = Path(__file__).parents[2]
PROGRAMS = Path(sys.executable).parent
SERVER_OPTIONS = ("--metrics-segment-age=200ms", "--no-local-agent", *NO_SELF_TELEMETRY)

# By default, agents would connect to this machine's libvirt.
_SCRAPERS = {"SPANHOUSE_AGENT_SCRAPERS": "cpu,memory"}
_CODE_BLOCK = re.compile(r"```\w+\n((?s:.*?))```|\n\n((?:    .*\n)+)")
# The ports of tests have five digits.
_FOREIGN_ADDRESS = re.compile(r"\w\.example\b|localhost|0\.0\.0\.0|127\.0\.0\.1:\d{4}\b")


class Guide:
    """A page of the manual, with its blocks of code in their order."""

    def __init__(self, path):
        self.text = (ROOT / path).read_text("utf-8")
        self.blocks = [fenced or dedent(indented) for fenced, indented in _CODE_BLOCK.findall(self.text)]

    def commands(self, block=0):
        return self.blocks[block].replace("\\\n", "").splitlines()

    def terms(self, beginning):
        """Return the names of controls (in italics) and the inputs (as code) in the first line that begins so."""
        line = next(line for line in self.text.splitlines() if line.startswith(beginning))
        return [term for _, term in re.findall(r"([*`])(.+?)\1", line)]


class Reader:
    """A user with a shell. `replacements` turns the addresses and paths of the manual into those of the test."""

    def __init__(self, directory, cleanup):
        self.directory = directory
        self.replacements = {}
        self.environment = {
            "HOME": str(directory),
            "TMPDIR": str(directory),
            "PATH": f"{PROGRAMS}:{Path(require_program('curl')).parent}:{os.environ['PATH']}",
            "TEST_SESSION": os.environ["TEST_SESSION"],
            "SPANHOUSE_OTEL_EXIT_TIMEOUT": "60s",
            **_SCRAPERS,
        }
        self._cleanup = cleanup
        self._processes = []

    def connect(self, server):
        """Let a server take the place of the one on the default ports."""
        self.replacements["http://127.0.0.1:8080"] = server.url
        self.replacements["http://127.0.0.1:4318"] = server.http_url
        self.environment["SPANHOUSE_DATA_DIR"] = str(server.data_dir)
        self.environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = server.http_url

    def start_server(self, command, *test_options):
        """Run a line that begins with `spanhouse up`, and connect to its server."""
        program, subcommand, *arguments = shlex.split(command)
        assert (program, subcommand) == ("spanhouse", "up")
        options = [*SERVER_OPTIONS, *test_options, *map(self._resolve_file, arguments)]
        server = self._cleanup.enter_context(running_server("up", self.directory / "data", *options, **_SCRAPERS))
        self.connect(server)
        return server

    def save(self, text, name=None):
        """Write a file, by default under the name in its first line."""
        path = self.directory / (name or re.match(r"# (\S+)\n", text)[1])
        path.parent.mkdir(exist_ok=True)
        path.write_text(self._localize(text))

    def run(self, command):
        """Run a command that must succeed, and return its output."""
        with self._shell(command, stdout=subprocess.PIPE, text=True) as process:
            output, _ = process.communicate()
        print(output)
        assert process.returncode == 0, command
        return output

    def run_json(self, command):
        return json.loads(self.run(command))

    def start(self, command):
        """Run a command until the test ends, and return the file with its output."""
        log = self.directory / f"output-{len(self._processes)}.log"
        self._cleanup.callback(lambda: print(log.read_text()))
        with log.open("w") as output:
            process = self._cleanup.enter_context(self._shell(command, stdout=output, stderr=output))
        self._processes.append(process)
        return log

    def wait_for(self, condition):
        """Return the first true result of `condition`. Fail at once if a started command has ended."""

        def attempt():
            assert [process.args for process in self._processes if process.poll() is not None] == []
            return condition()

        return eventually(attempt)

    @contextmanager
    def _shell(self, command, **streams):
        arguments = ["sh", "-ec", self._localize(command)]
        with Child(arguments, cwd=self.directory, env=self.environment, start_new_session=True, **streams) as process:
            yield process
            if process.poll() is None:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    def _localize(self, text):
        for documented, local in self.replacements.items():
            text = text.replace(documented, local)
        assert not _FOREIGN_ADDRESS.search(text), "the test must replace this address"
        return text

    def _resolve_file(self, argument):
        """Make the name of a saved file absolute, because servers start in another directory."""
        path = self.directory / argument
        return str(path) if path.is_file() else argument


def wait_for_trace(server, service, condition="kind = root"):
    """Return the trace of a service that has a matching span, as the text of its JSON."""
    search = f'service = "{service}" and {condition}'
    traces = eventually(lambda: server.get_json("/api/v1/traces", q=search)["traces"])
    return json.dumps(server.get_json(f"/api/v1/traces/{traces[0]['trace_id']}"))
