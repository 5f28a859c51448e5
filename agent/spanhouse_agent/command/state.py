"""The state of the agent for the page of its host. Texts travel in exemplars, so that they begin no series."""

from __future__ import annotations

import asyncio
import platform
from collections.abc import Callable, Sequence

from spanhouse_agent.assignment.poller import Poller
from spanhouse_agent.checks.readiness import Readiness
from spanhouse_agent.command.reports import OpenSeries
from spanhouse_agent.telemetry import Attributes, Emit, Exemplar, Metric, Point

_ERRORS = Metric("spanhouse.agent.errors", "{error}", "Problems with collectors, enrolment and scrape targets.")
_CHECK_READY = Metric("spanhouse.agent.check.ready", "", "Whether the agent can run a check that it has received.")
_CHANGE_SECONDS = 5.0


class StateReporter:
    """Reports the runtime, the last synchronization, the errors, and the readiness of each check."""

    def __init__(self, poller: Poller, readiness: Readiness, emit: Emit, clock: Callable[[], int]) -> None:
        self._poller = poller
        self._readiness = readiness
        self._emit = emit
        self._clock = clock
        self._series = OpenSeries()
        self._problems: Sequence[str] = ()
        self._errors = 0
        self._last_error: Attributes = {}
        self._reported: object = None

    def count_errors(self, problems: Sequence[str]) -> None:
        """Count the present problems that are new. One that lasts counts once, however often the agent retries."""
        if new_problems := [problem for problem in problems if problem not in self._problems]:
            self._errors += len(new_problems)
            self._last_error = {"error.message": new_problems[0], "error.time": self._clock()}
        self._problems = problems

    def report(self) -> None:
        """Emit the state. Call it with each regular report, so that both share a request."""
        self._reported, now = self._summarize(), self._clock()
        self._emit(self._series.replace(self._points(now), now), ())

    async def report_changes(self) -> None:
        while True:
            await asyncio.sleep(_CHANGE_SECONDS)
            if self._summarize() != self._reported:
                self.report()

    def end_series(self) -> None:
        self._emit(self._series.replace([], self._clock()), ())

    def _summarize(self) -> object:
        return self._errors, bool(self._poller.synchronized_at), dict(self._readiness.checks)

    def _points(self, now: int) -> list[Point]:
        details: Attributes = {
            "runtime": f"{platform.python_implementation()} {platform.python_version()}",
            "platform": f"{platform.system()} {platform.release()} ({platform.machine()})",
            "sync.time": self._poller.synchronized_at,
            **self._last_error,
        }
        points = [Point(_ERRORS, now, self._errors, exemplar=Exemplar(details))]
        for name, (digest, problem) in self._readiness.checks.items():
            exemplar = Exemplar({"check.digest": digest, "error.message": problem})
            points.append(Point(_CHECK_READY, now, float(not problem), {"check.name": name}, exemplar=exemplar))
        return points
