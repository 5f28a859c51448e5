"""One attempt to run a check, and what it has measured."""

from __future__ import annotations

import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.resolver import Resolver

Phase: TypeAlias = Literal["resolve", "connect", "tls", "processing", "transfer"]


@dataclass(slots=True)
class Attempt:
    """One try of a check, with its measurements and its failure.

    phases: their durations in seconds, summed over redirects.
    phase: the current one, at the end the last one.
    peer: the host or address that the attempt has reached last.
    certificate_expiry: unix seconds.
    steps: those that have begun, each with the seconds since the start of the attempt.
    """

    check: Check
    resolver: Resolver
    traceparent: str = ""
    max_bytes: int | None = None  # of an HTTP response, instead of the limit of checks
    phases: dict[Phase, float] = field(default_factory=dict)
    phase: Phase | None = None
    peer: str = ""
    status: int | None = None
    certificate_expiry: float | None = None
    lag: int | None = None
    failure: Failure | None = None
    steps: list[tuple[float, Attempt]] = field(default_factory=list)
    _phase_start: float = 0

    @property
    def duration(self) -> float:
        return sum(self.phases.values())

    @property
    def is_down(self) -> bool:
        return self.failure is not None and not self.failure.is_unknown

    def begin(self, phase: Phase | None) -> None:
        """End the current phase and start another. The time without a phase is the agent's own, and is not counted."""
        now = time.perf_counter()
        if self.phase:
            self.phases[self.phase] = self.phases.get(self.phase, 0) + now - self._phase_start
        self.phase, self._phase_start = phase, now

    def note_expiries(self, expiries: Iterable[float | None]) -> None:
        times = [at for at in (*expiries, self.certificate_expiry) if at is not None]
        self.certificate_expiry = min(times, default=None)

    def include(self, step: Attempt) -> None:
        """Add the measurements of a step that has ended."""
        step.begin(step.phase)
        for phase, seconds in step.phases.items():
            self.phases[phase] = self.phases.get(phase, 0) + seconds
        self.peer, self.status = step.peer, step.status
        self.note_expiries([step.certificate_expiry])
        self.begin(step.phase)
