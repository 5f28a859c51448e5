"""The result of a comparison, for the API and for `spanhouse diff`."""

from typing import Literal

from pydantic import Field

from spanhouse_query.http_api.answers import Answer

type StepChangeType = Literal["added", "more", "less", "removed", "changed", "moved", "slower", "failing"]


class StepChange(Answer):
    """A step that differs in the requests of one name."""

    type: StepChangeType = Field(
        description="added, more, less, removed: how often it runs. changed: it was rewritten, and runs equally often. "
        "moved: other requests run it instead. slower: each call takes longer. failing: it newly fails."
    )
    target: str = Field(description="The database, host or queue, or an empty text.")
    text: str = Field(description="The statement, route or name, without values.")
    previous: str | None = Field(default=None, description="For changed: the earlier text.")
    note: str = Field(description="The change in a few words.")
    before: float = Field(description="Calls in a request of the baseline.")
    after: float = Field(description="Calls in an affected request.")
    affected: int = Field(description="Requests that show the change.")
    added_ns: int = Field(description="Additional time of its calls in such a request; negative if less.")
    is_allowed: bool = Field(default=False, description="Whether it matches a pattern of `allow`.")


class RequestChange(Answer):
    """The requests of one service and name, if they differ or exceed a limit."""

    service: str = Field(description="Name of the service.")
    request: str = Field(description="The name of the requests.")
    type: Literal["more", "less", "same", "new", "removed"] = Field(
        description="more: some run more steps. less: some run fewer, and none more. same: neither. new, removed: only "
        "one side has such requests."
    )
    text: str = Field(description="The change in a few words.")
    requests_before: int = Field(description="Examined requests of the baseline.")
    requests_after: int = Field(description="Examined requests of the second side.")
    affected: int = Field(description="Requests that show the change.")
    steps_before: float = Field(description="Calls in a request of the baseline.")
    steps_after: float = Field(description="Calls in an affected request.")
    common: dict[str, str] = Field(description="Attributes that the affected requests have, and the others lack.")
    steps: list[StepChange] = Field(description="Added calls first, and then by their added time.")
    violations: list[str] = Field(description="Why these requests fail the gate; empty if they pass.")
    example: str | None = Field(description="Id of a trace with an affected request.")
    baseline_example: str | None = Field(description="Id of a trace of the baseline.")


class ComparedSide(Answer):
    """What was examined of one side."""

    requests: int
    calls: int
    is_sample: bool = Field(description="Whether there are more requests than these.")


class Diff(Answer):
    """How the requests of two sets of traces differ in their steps."""

    verdict: Literal["passed", "failed", "no_data"] = Field(
        description="failed: a request has a violation. no_data: the sides have no name of a request in common."
    )
    summary: str = Field(description="The result in a few sentences.")
    changes: list[RequestChange] = Field(description="Those with violations first, and then those with more steps.")
    compared: int = Field(description="Names of requests that both sides have.")
    before: ComparedSide
    after: ComparedSide
