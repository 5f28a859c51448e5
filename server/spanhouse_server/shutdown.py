"""Graceful shutdown of a process, with a time limit.

SIGTERM and Ctrl-C request a shutdown. After a second Ctrl-C, or when the time limit is reached, the process ends at
once. A second SIGTERM is ignored, because supervisors often send one after a Ctrl-C that reached the whole process
group.
"""

import asyncio
import contextlib
import os
import signal
import threading
import time
from collections.abc import Iterator
from types import FrameType

_SIGNALS = (signal.SIGINT, signal.SIGTERM)
_DATA_IS_SAFE = "Acknowledged data is on disk and will be stored after the next start.\n"
_SECOND_CTRL_C = f"Stopping at once. {_DATA_IS_SAFE}"
_TIMEOUT = f"The shutdown took too long. {_DATA_IS_SAFE}"


class Shutdown:
    """The shutdown of this process, which ends at the latest `timeout` seconds after the request."""

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self._loop = asyncio.get_running_loop()
        self._event = asyncio.Event()
        self._deadline: float | None = None
        self.reason = ""

    @property
    def is_requested(self) -> bool:
        return self._deadline is not None

    def request(self, reason: str) -> None:
        """Request the shutdown of this process. May be called from any thread or signal handler."""
        if self._deadline is None:
            self.reason = reason
            self._deadline = time.monotonic() + self._timeout
            watchdog = threading.Timer(self._timeout, _exit_now, (_TIMEOUT, 1))
            watchdog.daemon = True
            watchdog.start()
            self._loop.call_soon_threadsafe(self._event.set)

    async def wait(self) -> None:
        await self._event.wait()

    async def wait_for(self, seconds: float) -> bool:
        """Wait up to `seconds` for a request to shut down, and return whether there is one."""
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._event.wait(), seconds)
        return self._event.is_set()

    def task_seconds(self) -> float:
        """Return how long to wait for a background task. The store may hang, and the collector needs most time."""
        return self.remaining(share=0.05)

    def remaining(self, share: float = 1.0) -> float:
        """Return how many seconds a step of the shutdown may take, as a share of the remaining time.

        0.2 seconds are reserved for the exit of the process.
        """
        if self._deadline is None:
            self.request("failure")
        assert self._deadline is not None  # noqa: S101 - set by request
        return max(0.05, (self._deadline - time.monotonic()) * share - 0.2)


@contextlib.contextmanager
def shutdown_on_signals(timeout: float) -> Iterator[Shutdown]:
    """Request a shutdown on SIGINT or SIGTERM. Works only in the main thread with a running event loop."""
    shutdown = Shutdown(timeout)

    def handle(number: int, frame: FrameType | None) -> None:
        if shutdown.is_requested and number == signal.SIGINT:
            _exit_now(_SECOND_CTRL_C, 128 + number)
        shutdown.request(signal.Signals(number).name)

    previous = {number: signal.signal(number, handle) for number in _SIGNALS}
    try:
        yield shutdown
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def _exit_now(message: str, status: int) -> None:
    os.write(2, message.encode())
    os._exit(status)
