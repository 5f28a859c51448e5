"""Response models for checks. Instants are strings of nanoseconds since 1970, durations are nanoseconds."""

from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, ListMeta, Time

from spanhouse_monitors.checks.state import Outcome, State


class LocationAnswer(Answer):
    """A result of a check in one location."""

    location: str = Field(description="Name of the location.")
    state: Outcome = Field(description="The outcome of the run.")
    faulty: bool = Field(description="Whether the result counts as unknown, because all checks of the location fail.")
    at: Time | None = Field(description="When the run was due; null if the location has no fresh result.")
    duration_ns: int | None = Field(description="How long the run took.")
    error: str | None = Field(description="Type of the error, such as timeout.")
    message: str | None = Field(description="The error in words, or that no agent has this location.")
    phase: str | None = Field(description="The phase that failed.")
    trace_id: str | None = Field(description="Id of the run's trace.")


class Durations(Answer):
    """Durations of the latest results of the locations that are up."""

    avg: int = Field(description="The mean duration.")
    min: int = Field(description="The shortest duration.")
    max: int = Field(description="The longest duration.")


class Uptime(Answer):
    """Time up or partial, divided by the time with a known state: 0 to 1, or null if no state is known."""

    day: float | None = Field(serialization_alias="1d")
    month: float | None = Field(serialization_alias="30d")


class CheckSummary(Answer):
    """A check and its current state."""

    name: str = Field(description="Name of the check.")
    type: str = Field(description="Its type, such as http or tcp.")
    target: str = Field(description="What it checks.")
    service: str | None = Field(description="The service whose health it counts for.")
    source: Literal["file", "api"] = Field(description="Where it is defined.")
    paused: bool = Field(description="Whether it is paused.")
    interval_ns: int = Field(description="Time between two runs.")
    public: bool = Field(description="Whether the status page shows the check.")
    grace_ns: int | None = Field(description="How late the job of a heartbeat may report.")
    time_zone: str | None = Field(description="Time zone of a heartbeat's cron expression.")
    next_due: Time | None = Field(description="When the next run of a heartbeat is due; null after a missed deadline.")
    labels: dict[str, str] = Field(description="The labels of its definition.")
    state: State = Field(description="The state on which its locations agree.")
    since: Time | None = Field(description="Start of the state; null if the check is paused or has never run.")
    locations_total: int = Field(description="Number of its locations.")
    locations_up: int = Field(description="Number of locations in which it is up.")
    duration_ns: Durations | None = Field(description="Null if no location has a duration.")
    locations: list[LocationAnswer] = Field(description="The latest result of each location.")


class CheckAnswer(CheckSummary):
    """A check with its current state and its past."""

    uptime: Uptime
    certificate_expires: Time | None = Field(description="The earliest expiry that a location reports.")
    timeline: list[State | None] = Field(
        description="The worst known state in each step of the last day, oldest first; null if nothing is recorded."
    )


class ChecksMeta(ListMeta):
    """What applies to all checks of the tenant."""

    counts: dict[State, int] = Field(description="Number of checks in each state, before filters.")
    locations: list[str] = Field(description="Locations that have agents or that checks name.")
    error: str | None = Field(description="Why the checks file is invalid. Its last valid version stays in force.")
    may_write: bool = Field(description="Whether this client may change checks.")
    may_pause: bool = Field(description="Whether this client may pause and resume checks.")
    primary: str | None = Field(
        description="The member that sends notifications; null without `members` or a majority."
    )
    epoch: int | None = Field(description="Number of the election that the primary has won.")
    timeline_from: Time
    timeline_step_ns: int


class ChecksAnswer(Answer):
    """Checks, worst first."""

    checks: list[CheckAnswer]
    meta: ChecksMeta


class StateShares(Answer):
    """The share of each step in each state, 0 to 1; null if nothing is recorded."""

    up: list[float | None]
    partial: list[float | None]
    down: list[float | None]
    unknown: list[float | None]


class LocationSeries(Answer):
    """Means of the results of a location in each step; null if there are none."""

    location: str
    success: list[float | None] = Field(description="Share of the runs that were up.")
    duration_ns: list[int | None]
    phases_ns: dict[str, list[int | None]] = Field(description="Durations of the phases of HTTP checks.")


class CheckDetails(Answer):
    """A check with its history in a time range."""

    check: CheckAnswer
    times: list[Time] = Field(description="Start of each step.")
    step_ns: int
    history: StateShares
    uptime: float | None = Field(description="Uptime in the time range.")
    series: list[LocationSeries]
    failures: list[LocationAnswer] = Field(description="The latest failed runs in the time range, newest first.")
    meta: ChecksMeta
