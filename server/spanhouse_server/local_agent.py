"""The agent that `spanhouse up` starts for checks from its own machine."""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path

from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.checks.trial import AGENT_COMMAND, LOCAL_LOCATION
from spanhouse_runtime.background import start_task, stop_tasks
from spanhouse_storage.tenant import DEFAULT_TENANT

logger = logging.getLogger("spanhouse")

_POLL_SECONDS = 2.0
_RESTART_SECONDS = 10.0


class LocalAgent:
    """Runs the agent as a child process, from the moment at which a check may run in the location `local`.

    directory: for its key, its id and undelivered data. open_port: function that starts a server for the agent, and
    returns its URL and a key. saves_checks: whether the agent may write its checks, with their secrets, to a file.
    """

    def __init__(
        self,
        catalogue: Catalogue,
        directory: Path,
        open_port: Callable[[], Awaitable[tuple[str, str]]],
        *,
        saves_checks: bool = True,
    ) -> None:
        self._catalogue = catalogue
        self._directory = directory
        self._open_port = open_port
        self._saves_checks = saves_checks
        self._task: asyncio.Task[None] | None = None
        self._process: asyncio.subprocess.Process | None = None

    def start(self) -> None:
        self._task = start_task(self._run(), "local-agent")

    async def stop(self, seconds: float) -> None:
        """Stop the agent, which then delivers its last data. Kill it if that takes more than some seconds."""
        if self._task is not None:
            await stop_tasks(self._task)
        if self._process is None:
            return
        with suppress(ProcessLookupError, TimeoutError):
            self._process.terminate()
            await asyncio.wait_for(self._process.wait(), seconds)
        with suppress(ProcessLookupError):
            self._process.kill()
        await self._process.wait()

    async def _run(self) -> None:
        while not self._has_checks():  # noqa: ASYNC110 - the catalogue is polled too
            await asyncio.sleep(_POLL_SECONDS)
        if find_spec("spanhouse_agent") is None:
            logger.warning("no checks run on this machine, because the package spanhouse-agent is not installed")
            return
        try:
            await self._keep_running(*await self._open_port())
        except OSError as error:
            logger.error("cannot start the local agent: %s", error)

    def _has_checks(self) -> bool:
        checks = (check for check in self._catalogue.of(DEFAULT_TENANT).values() if not check.schedule)
        return any(not check.paused and (not check.locations or LOCAL_LOCATION in check.locations) for check in checks)

    async def _keep_running(self, url: str, key: str) -> None:
        flags = {
            "collector": url,
            "key-file": self._write_key(key),
            "location": LOCAL_LOCATION,
            "data-dir": self._directory,
        }
        if not self._saves_checks:
            flags["save-checks"] = "no"
        while True:
            # The agent ends when the pipe closes, so also after a kill of this process. Ctrl-C must not reach it
            # directly, or its end would look like a crash.
            self._process = await asyncio.create_subprocess_exec(
                *AGENT_COMMAND,
                "--stop-with-stdin",
                "--started-by-server",
                *(f"--{name}={value}" for name, value in flags.items()),
                stdin=asyncio.subprocess.PIPE,
                start_new_session=True,
            )
            logger.info("started the local agent", extra={"pid": self._process.pid})
            code = await self._process.wait()
            logger.error("the local agent ended with code %d; starting it again in %d s", code, _RESTART_SECONDS)
            await asyncio.sleep(_RESTART_SECONDS)

    def _write_key(self, key: str) -> Path:
        self._directory.mkdir(mode=0o700, exist_ok=True)
        path = self._directory / "key"
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            file.write(key)
        return path
