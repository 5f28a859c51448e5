"""The scheduler, which runs each assigned check when it is due and reports the result."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.connectivity import Connectivity
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.lateness import MAX_LATENESS_MS, LatenessMonitor
from spanhouse_agent.checks.probe import Probe, probe
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.run import Run, unsampled_traceparent
from spanhouse_agent.checks.targets import Targets
from spanhouse_agent.telemetry import Emit

logger = logging.getLogger(__name__)

_RETRY_SECONDS = 2
_EDITED_INTERVAL_MS = 30_000
# The clock may be corrected, or the host suspended, while a check waits.
_LONGEST_SLEEP_SECONDS = 30


class Scheduler:
    """Runs each assigned check at its interval, and emits the results.

    clock: corrected unix nanoseconds. on_result: gets the check and the failure of each run.
    Raises ValueError if one of the `targets` is invalid.
    """

    def __init__(
        self,
        *,
        location: str,
        targets: Sequence[str],
        emit: Emit,
        clock: Callable[[], int],
        seconds_since_collector: Callable[[], float],
        poll_interval: float | None = None,
        probe: Probe = probe,
        on_result: Callable[[Check, Failure | None], None] = lambda *_: None,
    ) -> None:
        self._location = location
        self._resolver = Resolver(Targets(targets))
        self._emit = emit
        self._clock = clock
        self._probe = probe
        self._on_result = on_result
        self._lateness = LatenessMonitor(clock)
        self._connectivity = Connectivity(self._attempt_reference, seconds_since_collector, poll_interval)
        self._checks: dict[str, Check] = {}
        self._has_changed = asyncio.Event()
        self._running: set[str] = set()
        self._edited: set[str] = set()  # until their next run

    def update(self, checks: Sequence[Mapping[str, Any]]) -> None:
        """Replace the checks. Runs that are in progress are completed."""
        previous, self._checks = self._checks, {}
        for document in checks:
            try:
                check = Check.parse(document)
            except ValueError as error:
                logger.warning("cannot schedule the check %r: %s; ignoring it", document.get("name"), error)
            else:
                self._checks[check.name] = check
                if previous.get(check.name, check).fingerprint != check.fingerprint:
                    self._edited.add(check.name)
        self._connectivity.update(self._checks.values())
        self._has_changed.set()

    async def run(self) -> None:
        """Run the checks until the task is cancelled."""
        timers: dict[str, tuple[Check, asyncio.Task[None]]] = {}
        async with asyncio.TaskGroup() as tasks:
            while True:
                self._has_changed.clear()
                for name in [name for name, (check, _) in timers.items() if check != self._checks.get(name)]:
                    timers.pop(name)[1].cancel()
                for name, check in self._checks.items():
                    if name not in timers:
                        timers[name] = check, tasks.create_task(self._repeat(check, tasks))
                await self._has_changed.wait()

    async def _repeat(self, check: Check, tasks: asyncio.TaskGroup) -> None:
        due = self._next_due(check, self._clock())
        while True:
            await asyncio.sleep(min((due - self._clock()) / 1e9, _LONGEST_SLEEP_SECONDS))
            now = self._clock()
            # After a long pause, the result would not describe the time that it is dated with.
            if due <= now < self._next_due(check, due) and check.name not in self._running:
                self._running.add(check.name)
                self._edited.discard(check.name)
                tasks.create_task(self._run_once(Run(check, self._location, due)))
            due = self._next_due(check, now)

    def _next_due(self, check: Check, now: int) -> int:
        if check.name in self._edited:  # its state is unknown, which should not last for a long interval
            check = replace(check, interval_ms=min(check.interval_ms, _EDITED_INTERVAL_MS))
        return check.next_due(now)

    async def _run_once(self, run: Run) -> None:
        try:
            end = await self._decide(run)
            self._emit(*run.report(end))
            self._on_result(run.check, run.failure)
        except Exception:
            logger.exception("cannot report the result of the check %r; continuing with its next run", run.check.name)
        finally:
            self._running.remove(run.check.name)

    async def _decide(self, run: Run) -> int:
        """Make the attempts of a run, set its failure, and return the time at which the last attempt ended."""
        attempt, was_late = await self._attempt(run)
        if not attempt.is_down:
            self._connectivity.record(attempt)
            return self._clock()
        failed_at = asyncio.get_running_loop().time()
        await asyncio.sleep(_RETRY_SECONDS)
        references_fail = self._connectivity.test_references(since=failed_at)
        attempt, is_late = await self._attempt(run)
        self._connectivity.record(attempt)
        end = self._clock()
        if attempt.is_down:
            late = Failure("late", f"the agent ran more than {MAX_LATENESS_MS} ms late")
            doubt = late if was_late or is_late else await self._connectivity.diagnose(run.check, references_fail)
            if doubt:
                run.failure = Failure(doubt.type, f"{doubt} ({attempt.failure})")
        return end

    async def _attempt(self, run: Run) -> tuple[Attempt, bool]:
        """Add an attempt to a run. Return it, and whether the event loop was late meanwhile."""
        attempt = Attempt(run.check, self._resolver, run.next_traceparent())
        run.attempts.append((self._clock(), attempt))
        with self._lateness.watch() as is_late:
            await self._probe(attempt)
            run.failure = attempt.failure
            return attempt, is_late()

    async def _attempt_reference(self, check: Check) -> Attempt:
        attempt = Attempt(check, self._resolver, unsampled_traceparent())
        await self._probe(attempt)
        return attempt
