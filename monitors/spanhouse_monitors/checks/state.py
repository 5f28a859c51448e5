"""Results of checks, and the states that follow from them. Times are unix milliseconds."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple

type Outcome = Literal["up", "down", "unknown"]
type State = Literal["down", "partial", "unknown", "up", "paused"]
"""The states of a check, worst first."""


class Run(NamedTuple):
    """A run of a check. agent: the id of its resource. at: when it was due."""

    check: str
    location: str
    agent: int
    at: int


class Result(NamedTuple):
    """The outcome of a run. is_outdated: whether the agent ran another definition than the present one."""

    outcome: Outcome
    is_outdated: bool


class Details(NamedTuple):
    """What is known about a run. duration: in seconds. error, message, phase: why and where it was not up."""

    duration: float | None = None
    trace_id: str | None = None
    error: str | None = None
    message: str | None = None
    phase: str | None = None


OUTDATED = Details(error="outdated", message="the check has changed, and no agent has run its present definition yet")


class Vote(NamedTuple):
    """What a location says about a check.

    run: the one that decides, if any is fresh. is_faulty: whether it is ignored because the location itself fails.
    details: of the run, if they need not be read. next_due: when the next run of a heartbeat's job is due.
    """

    state: Outcome
    run: Run | None = None
    is_faulty: bool = False
    details: Details | None = None
    next_due: int | None = None


@dataclass(frozen=True, slots=True)
class CheckState:
    """The state of a check.

    since: when the result was due that caused the state, or when a result expired; None if there never was one.
    locations: the vote of each assigned location, sorted by name.
    """

    state: State
    since: int | None
    locations: Mapping[str, Vote]

    @property
    def is_outdated(self) -> bool:
        """Whether the state is unknown, and a location has only run another definition."""
        return self.state == "unknown" and any(vote.details == OUTDATED for vote in self.locations.values())


class Checkpoint(NamedTuple):
    """The end of the last recorded minute, and each check's state at that time with its start."""

    at: int
    states: Mapping[str, tuple[State, int | None]]
