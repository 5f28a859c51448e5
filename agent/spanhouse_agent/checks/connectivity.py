"""Whether a failure is caused by the agent's own connection to the network."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure

# An agent that waits for timeouts may only talk to a collector when it asks for checks, by default up to 33 s apart.
_MIN_SILENCE_SECONDS = 40
_SILENT_POLL_INTERVALS = 4 / 3
# A reference with a long interval must not hide all failures until its next run.
_REFERENCE_RESULT_SECONDS = 60


class Connectivity:
    """Evidence from reference checks, other checks and collectors. Times are those of the event loop."""

    def __init__(
        self,
        attempt: Callable[[Check], Awaitable[Attempt]],
        seconds_since_collector: Callable[[], float],
        poll_interval: float | None,
    ) -> None:
        self._attempt = attempt
        self._seconds_since_collector = seconds_since_collector
        self._min_silence = max(_MIN_SILENCE_SECONDS, _SILENT_POLL_INTERVALS * (poll_interval or 0))
        self._references: dict[str, Check] = {}
        self._reference_results: dict[str, tuple[Attempt, float]] = {}
        self._last_responses: list[tuple[str, float]] = []
        self._last_test: tuple[float, asyncio.Task[bool]] | None = None

    def update(self, checks: Iterable[Check]) -> None:
        self._references = {check.name: check for check in checks if check.reference}
        results = self._reference_results.items()
        self._reference_results = {
            name: (last, at) for name, (last, at) in results if last.check == self._references.get(name)
        }

    def record(self, attempt: Attempt) -> None:
        name, now = attempt.check.name, asyncio.get_running_loop().time()
        if name in self._references:
            self._reference_results[name] = attempt, now
        if attempt.failure is None or attempt.failure.is_response:
            # Of the last two checks with a response, one is always another check.
            others = [response for response in self._last_responses if response[0] != name]
            self._last_responses = [(name, now), *others[:1]]

    def test_references(self, since: float) -> asyncio.Task[bool]:
        """Return a task whose result is whether all reference checks fail, started not before `since`.

        Their scheduled runs are not enough: after the connection is lost, other checks may be due before them.
        """
        if self._last_test is None or self._last_test[0] < since:
            self._last_test = asyncio.get_running_loop().time(), asyncio.create_task(self._do_references_fail())
        return self._last_test[1]

    async def diagnose(self, check: Check, references_fail: asyncio.Task[bool]) -> Failure | None:
        """Return the reason why a failure of this check says nothing about its target, if there is one."""
        if await asyncio.shield(references_fail):
            return Failure("isolated", "all reference checks of this location fail")
        silence = max(2 * check.interval_ms / 1000, self._min_silence)
        since = asyncio.get_running_loop().time() - silence
        if self._seconds_since_collector() > silence and not any(
            at >= since for name, at in self._last_responses if name != check.name
        ):
            return Failure("isolated", f"no collector and no other target has responded for {silence:g} s")
        return None

    async def _do_references_fail(self) -> bool:
        # When the connection has just returned, a new attempt succeeds although the failure was caused by its loss.
        since = asyncio.get_running_loop().time() - _REFERENCE_RESULT_SECONDS
        last_results = [last for last, at in self._reference_results.values() if at >= since]
        if len(last_results) == len(self._references) and _all_fail(last_results):
            return True
        tasks = [asyncio.ensure_future(self._attempt(check)) for check in self._references.values()]
        try:
            for next_attempt in asyncio.as_completed(tasks):
                if (await next_attempt).failure is None:
                    return False
            return _all_fail([task.result() for task in tasks])
        finally:
            for task in tasks:
                task.cancel()


def _all_fail(attempts: list[Attempt]) -> bool:
    """Return whether no attempt is up and one is down. A reference that the agent cannot run proves nothing."""
    return all(attempt.failure for attempt in attempts) and any(attempt.is_down for attempt in attempts)
