"""Results of checks, and the states that follow from them. Times are unix milliseconds."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, NamedTuple, TypeAlias

Outcome: TypeAlias = Literal["up", "down", "unknown"]
State: TypeAlias = Literal["down", "partial", "unknown", "up", "paused"]
"""The states of a check, worst first."""


class Result(NamedTuple):
    """A run of a check by one agent.

    at: when it was due. duration: in seconds. error, message, phase: why and where it failed, or why it is unknown.
    """

    at: int
    location: str
    agent: str
    outcome: Outcome
    duration: float | None = None
    trace_id: str = ""
    error: str = ""
    message: str = ""
    phase: str = ""


class Vote(NamedTuple):
    """What a location says about a check.

    result: the one that decides, if any is fresh. is_faulty: whether it is ignored because of the location's failure.
    """

    state: Outcome
    result: Result | None = None
    is_faulty: bool = False


@dataclass(frozen=True, slots=True)
class CheckState:
    """The state of a check.

    since: when the result was due that caused the state, or when the last result expired; None if unknown.
    locations: the vote of each assigned location, sorted by name.
    """

    state: State
    since: int | None
    locations: Mapping[str, Vote]
