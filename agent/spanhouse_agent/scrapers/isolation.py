"""Calls that may fail or hang without affecting one another."""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import Future, wait
from typing import Generic, TypeVar

logger = logging.getLogger(__name__)

T = TypeVar("T")


class IsolatedCalls(Generic[T]):
    """Runs each function in a thread of its own. A function that hangs is not called again until it has returned.

    subject: what the names of the functions refer to, for the log.
    """

    def __init__(self, subject: str, timeout: float) -> None:
        self._subject = subject
        self._timeout = timeout
        self._hanging: dict[str, Future[T]] = {}
        self._failing: set[str] = set()

    def run(self, functions: Mapping[str, Callable[[], T]]) -> dict[str, T]:
        """Return the results of the functions that succeed in time. Log the others when they begin to fail."""
        self._hanging = {name: future for name, future in self._hanging.items() if not future.done()}
        futures = {name: _start(function) for name, function in functions.items() if name not in self._hanging}
        finished, _ = wait(futures.values(), self._timeout)
        results = {}
        for name, future in futures.items():
            if future not in finished:
                self._hanging[name] = future
                self._warn(name, f"no response within {self._timeout:g} s")
            elif error := future.exception():
                self._warn(name, f"{type(error).__name__}: {error}")
            else:
                results[name] = future.result()
        self._failing = (self._failing | functions.keys()) - results.keys()
        return results

    def _warn(self, name: str, cause: str) -> None:
        if name not in self._failing:
            logger.warning("cannot read %s %s: %s; leaving it out until it recovers", self._subject, name, cause)


def _start(function: Callable[[], T]) -> Future[T]:
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)

    # The threads of an executor would keep the process from exiting while one of them hangs.
    threading.Thread(target=run, name="scraper", daemon=True).start()
    return future
