"""Response models of `/api/v1/primary`."""

from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Time

type Role = Literal["primary", "standby", "witness", "unknown"]


class MemberAnswer(Answer):
    """A member, as the answering instance sees it."""

    name: str
    url: str
    role: Role = Field(description="`unknown` if it is not reachable.")
    reachable: bool = Field(description="Whether it has responded in the last 15 seconds.")
    voting: bool = Field(description="Whether it is reachable and votes. It does not in its first 15 seconds.")
    votes_for: str | None
    last_seen: Time | None
    error: str | None = Field(description="Why the last request to it failed, for example because its list differs.")
    version: str | None = Field(
        default=None, description="Of its checks, rules, SLOs and receivers, as EPOCH.NUMBER. Null if none is known."
    )


class PrimaryAnswer(Answer):
    """Which instance sends notifications."""

    state: Literal["single", "primary", "standby", "no primary"] = Field(
        description="Of the answering instance. `single`: it has no `members`, and sends notifications itself."
    )
    member: str | None = Field(description="Name of the answering instance.")
    primary: str | None
    epoch: int | None = Field(description="Number of the election that the primary has won.")
    since: Time | None = Field(description="Since when this member is primary, or since when there is none.")
    majority: int = Field(description="Number of votes that a primary needs.")
    members: list[MemberAnswer] = Field(description="In failover order.")
    read_only_because: str | None = Field(
        default=None, description="Why this member cannot change checks, rules, SLOs and receivers now."
    )
