"""Endpoints that show the primary, and make another member the primary."""

from functools import partial
from typing import TYPE_CHECKING

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Endpoint, Parameters, conflict, not_found
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_monitors.primary.answers import MemberAnswer, PrimaryAnswer, Role

if TYPE_CHECKING:
    from spanhouse_monitors.primary.group import Group


class HandoverBody(Parameters):
    """The next primary."""

    to: str = Field(description="Name of a member.")


class HandoverParameters(Parameters):
    body: HandoverBody


class PrimaryApi:
    def __init__(self, group: Group | None) -> None:
        self._group = group

    async def get_primary(self, context: RequestContext, parameters: Parameters) -> PrimaryAnswer:
        if self._group is not None:
            return _describe(self._group)
        return PrimaryAnswer(state="single", member=None, primary=None, epoch=None, since=None, majority=1, members=[])

    async def hand_over(self, context: RequestContext, parameters: HandoverParameters) -> PrimaryAnswer:
        if self._group is None:
            raise conflict("this instance has no `members`, so there is nobody to hand over to")
        answer, name = _describe(self._group), parameters.body.to
        members = {member.name: member for member in answer.members}
        if name not in members:
            raise not_found(f"there is no member {name!r}; there are: {', '.join(members)}", allowed=list(members))
        if members[name].role == "witness":
            raise conflict(f"{name} is a witness, which cannot send notifications")
        if not members[name].voting:
            raise conflict(f"{name} does not respond, or has started less than 15 seconds ago")
        if answer.primary is None:
            raise conflict("there is no primary that could hand over; an election needs a majority of the members")
        if sum(member.voting for member in answer.members) < answer.majority:
            raise conflict(f"fewer than {answer.majority} members vote, so {name} could not be elected")
        self._group.hand_over(name)
        return answer


def _describe(group: Group) -> PrimaryAnswer:
    election, now, unix_now = group.election, group.uptime(), group.clock()
    primary = election.primary(now)

    def to_unix(uptime: float) -> int:
        return unix_now - round((now - uptime) * 1000)

    def describe_member(name: str, url: str) -> MemberAnswer:
        status, last = election.status_of(name, now), election.replies.get(name)
        report = group.replication.local if name == group.name else group.replication.reports.get(name)
        role: Role = "unknown" if status is None else "witness" if status.is_witness else "standby"
        return MemberAnswer(
            name=name,
            url=url,
            role="primary" if primary and primary.name == name else role,
            reachable=status is not None,
            voting=status is not None and status.is_voting,
            votes_for=status.votes_for if status else None,
            last_seen=unix_now if name == group.name else to_unix(last[0]) if last else None,
            error=group.error_of(name) or (report.error if report else None) or None,
            version=str(report.version) if report and report.version.epoch else None,
        )

    return PrimaryAnswer(
        state="no primary" if primary is None else "primary" if primary.name == group.name else "standby",
        member=group.name,
        primary=primary.name if primary else None,
        epoch=primary.epoch if primary else None,
        since=to_unix(primary.since if primary else group.changed_at),
        majority=election.majority,
        members=[describe_member(name, url) for name, url in group.members.items()],
        read_only_because=group.replication.refusal(now),
    )


_HANDOVER = "Begin a handover to another member, which takes about seven seconds"
_endpoint = partial(Endpoint, is_query=False)
ENDPOINTS = [
    _endpoint("GET /primary", PrimaryApi.get_primary, "The primary, and the members that elect it", Action.READ),
    _endpoint("POST /primary", PrimaryApi.hand_over, _HANDOVER, Action.HAND_OVER),
]
