"""The program `clickhouse` in containers of the official images, or from the file in TEST_CLICKHOUSE_BINARY."""

from __future__ import annotations

import functools
import os
import re
import secrets
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

_COMPOSE_FILE = Path(__file__).parents[2] / "deploy/compose.yaml"
# Without a terminal, the server would fork, and signals would only reach its watchdog.
_NO_WATCHDOG = "CLICKHOUSE_WATCHDOG_ENABLE=0"


class MissingProgramError(Exception):
    """This machine cannot run a cluster. The message says what to install."""


class Program:
    """A running `clickhouse server` or `clickhouse keeper`. directory: has its `config.xml`, and gets its `output`."""

    def __init__(self, mode: str, directory: Path) -> None:
        with (directory / "output").open("ab") as output:
            command = [*self._command_prefix(mode, directory), f"--config-file={directory}/config.xml"]
            self.process = subprocess.Popen(
                command, cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )

    @property
    def pid(self) -> int:
        return self.process.pid

    def send_signal(self, number: signal.Signals) -> None:
        self.process.send_signal(number)

    def end(self, number: signal.Signals) -> None:
        """Send a signal until the program has ended. A container that is being created does not get it."""
        while self.process.poll() is None:
            self.send_signal(number)
            with suppress(subprocess.TimeoutExpired):
                self.process.wait(2 if number is signal.SIGKILL else 120)
            number = signal.SIGKILL

    def _command_prefix(self, mode: str, directory: Path) -> list[str]:
        return ["env", _NO_WATCHDOG, os.environ["TEST_CLICKHOUSE_BINARY"], mode]


class Container(Program):
    """The same in a container, with the network of the host. `process` is the attached client of the engine."""

    def __init__(self, mode: str, directory: Path) -> None:
        self._engine = _find_engine()
        self._name = f"spanhouse-test-{directory.name}-{secrets.token_hex(4)}"
        super().__init__(mode, directory)

    @property
    def pid(self) -> int:
        return int(subprocess.check_output([self._engine, "inspect", "--format={{.State.Pid}}", self._name]))

    def send_signal(self, number: signal.Signals) -> None:
        subprocess.run([self._engine, "kill", f"--signal={number.name}", self._name], capture_output=True, check=False)

    def _command_prefix(self, mode: str, directory: Path) -> list[str]:
        # ClickHouse must run as the owner of its files. In a rootless container, that is root.
        user = "0:0" if _is_rootless(self._engine) else f"{os.getuid()}:{os.getgid()}"
        return [
            *(self._engine, "run", "--rm", f"--name={self._name}", "--network=host", f"--user={user}"),
            *(f"--volume={directory}:{directory}", f"--workdir={directory}", "--security-opt=label=disable"),
            *("--pids-limit=-1", f"--env={_NO_WATCHDOG}", f"--entrypoint=clickhouse-{mode}", _image(mode)),
        ]


@functools.cache
def find_clickhouse() -> type[Program]:
    """Return the way to run ClickHouse on this machine, and download its images. Raises MissingProgramError."""
    if binary := os.environ.get("TEST_CLICKHOUSE_BINARY"):
        if not (path := shutil.which(binary)):
            raise MissingProgramError(f"TEST_CLICKHOUSE_BINARY is {binary!r}, which is not a program")
        os.environ["TEST_CLICKHOUSE_BINARY"] = str(Path(path).absolute())
        return Program
    engine = _find_engine()
    for image in map(_image, ("server", "keeper")):
        if not _succeeds(engine, "image", "inspect", image) and not _succeeds(engine, "pull", image):
            raise MissingProgramError(f"`{engine} pull {image}` failed")
    return Container


@functools.cache
def _find_engine() -> str:
    for engine in ("docker", "podman"):
        if shutil.which(engine) and _succeeds(engine, "info"):
            return engine
    raise MissingProgramError(
        "a cluster needs Docker or Podman, but neither `docker info` nor `podman info` succeeds; start one of them, "
        "or set TEST_CLICKHOUSE_BINARY to the path of the program `clickhouse`"
    )


@functools.cache
def _is_rootless(engine: str) -> bool:
    information = subprocess.check_output([engine, "info"], text=True, stderr=subprocess.DEVNULL)
    return bool(re.search(r"^\s*rootless(: true)?$", information, re.MULTILINE))


def _image(mode: str) -> str:
    (version,) = set(re.findall(r"clickhouse/clickhouse-server:(\S+)", _COMPOSE_FILE.read_text()))
    return f"docker.io/clickhouse/clickhouse-{mode}:{version}"


def _succeeds(*command: str) -> bool:
    return subprocess.run(command, capture_output=True, check=False).returncode == 0
