"""Export of the last telemetry data when a process exits, within a time limit."""

from __future__ import annotations

import _thread
import time
from collections.abc import Callable

from spanhouse_instrumentation.errors import suppress_errors

# Exports everything within this number of seconds.
Flush = Callable[[float], object]

# For a flush after earlier ones have used up the time: enough to store spans on disk.
MIN_TIMEOUT = 0.1
# A flush this long after the previous one belongs to another exit: a program may stop one server and start the next.
EXIT_DURATION = 30.0


class ExitFlush:
    """A function that exports the remaining telemetry data, with one time limit for the whole exit of a process.

    An exit often exports several times: when the server stops, for its signal, and in `atexit`. Each export reduces
    the time of the next. Calls return in time even if the export does not, because it runs in a thread of its own: a
    signal handler may have interrupted a thread that holds a lock for which the export waits.
    """

    def __init__(self, flush: Callable[[float], None], timeout: float) -> None:
        self._flush = flush
        self._timeout = timeout
        self.reset()

    def reset(self) -> None:
        """Forget earlier calls in a forked child process, where their threads do not exist."""
        self._remaining = self._timeout
        self._last_flush = time.monotonic()
        self._callbacks: dict[int, Callable[[], None] | None] = {}  # by calling thread

    def __call__(self, callback: Callable[[], None] | None = None) -> None:
        """Export the remaining telemetry data, and then call `callback`.

        If a signal handler interrupts a call with another one, the inner call returns immediately, and the outer one
        calls its callback. So a second signal, which many supervisors send, does not interrupt the first export.
        """
        thread = _thread.get_ident()
        if thread in self._callbacks:
            self._callbacks[thread] = callback
            return
        self._callbacks[thread] = callback
        try:
            self._run()
        finally:
            last_callback = self._callbacks.pop(thread)
        if last_callback is not None:
            last_callback()

    def _run(self) -> None:
        start = time.monotonic()
        if start - self._last_flush > EXIT_DURATION:
            self._remaining = self._timeout
        timeout = max(self._remaining, MIN_TIMEOUT)
        # Not imported by name, because gevent may replace both functions at any time.
        completion_lock = _thread.allocate_lock()
        completion_lock.acquire()

        def run() -> None:
            try:
                self._flush_safely(timeout)
            finally:
                completion_lock.release()

        try:
            _thread.start_new_thread(run, ())
        except RuntimeError:  # Python 3.12.0 and 3.12.1 start no thread after the main thread has ended
            run()
        completion_lock.acquire(timeout=timeout)
        self._last_flush = time.monotonic()
        self._remaining -= self._last_flush - start

    @suppress_errors(default=None)
    def _flush_safely(self, timeout: float) -> None:
        self._flush(timeout)
