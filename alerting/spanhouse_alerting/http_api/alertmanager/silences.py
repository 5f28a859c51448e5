"""Endpoints that list, create, change and expire silences."""

import uuid
from dataclasses import replace
from typing import Literal, Self

from pydantic import Field, RootModel, model_validator
from spanhouse_query.interface.endpoints import Parameters, conflict, invalid_body, not_found
from spanhouse_query.interface.tenant_data import RequestContext
from starlette.responses import Response

from spanhouse_alerting.http_api.alertmanager.adapter import LabelSet, Message, PostedTime, Time
from spanhouse_alerting.http_api.alerts import MatchersText
from spanhouse_alerting.records.matchers import Matcher, Operator, matches, parse_matchers
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.routing.silence_index import SilenceIndex
from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.shared_changes import next_version

MAX_SILENCES = 10_000
"""The most silences of a tenant that have not expired."""
MAX_ANNOTATIONS_SIZE = 65_536
"""The most characters in the annotations of a silence."""

_OPERATORS: dict[tuple[bool, bool], Operator] = {
    (True, False): "=",
    (False, False): "!=",
    (True, True): "=~",
    (False, True): "!~",
}


class SilenceMatcher(Message, from_attributes=True):
    """A condition on one label."""

    name: str = Field(max_length=1000)
    value: str = Field(max_length=10_000)
    is_regex: bool = False
    is_equal: bool = True

    @property
    def matcher(self) -> Matcher:
        return Matcher(self.name, _OPERATORS[self.is_equal, self.is_regex], self.value)

    @model_validator(mode="after")
    def _check_matcher(self) -> Self:
        _ = self.matcher
        return self


class PostableSilence(Message):
    """A new silence, or a change of the silence with the id."""

    id: str | None = None
    matchers: list[SilenceMatcher] = Field(min_length=1, max_length=100)
    starts_at: PostedTime = Field(default_factory=int, description="The default is now.")
    ends_at: PostedTime
    created_by: str = Field("", max_length=200)
    comment: str = Field("", max_length=10_000)
    annotations: LabelSet = Field(default_factory=dict)


class SilenceStatus(Message):
    """Whether a silence applies."""

    state: Literal["active", "pending", "expired"]


class GettableSilence(Message):
    """A silence."""

    id: str
    matchers: list[SilenceMatcher]
    starts_at: Time
    ends_at: Time
    updated_at: Time
    created_by: str
    comment: str
    annotations: dict[str, str]
    status: SilenceStatus


class GettableSilences(RootModel[list[GettableSilence]]):
    """Active and pending silences, the next to change first, and then those that expired in the last five days."""


class SilenceId(Message):
    """The id of a silence. A change gives it a new id if it would otherwise alter the past."""

    silence_id: str = Field(serialization_alias="silenceID")


class SilencesParameters(Parameters):
    filter: list[MatchersText] = Field([], description="Matchers that a silence must have.")
    active: bool = Field(True, description="Whether to include the silences with this state.")
    pending: bool = True
    expired: bool = True


class SilenceParameters(Parameters):
    id: str


class PostSilenceParameters(Parameters):
    body: PostableSilence


async def list_silences(
    alerting: Alerting, context: RequestContext, parameters: SilencesParameters
) -> GettableSilences:
    now = alerting.clock()
    required = {matcher for text in parameters.filter for matcher in parse_matchers(text)}
    silences = alerting.state(context.reader.tenant)[Silence].values()
    includes = {"active": parameters.active, "pending": parameters.pending, "expired": parameters.expired}
    selected = [
        silence for silence in silences if includes[silence.status(now)] and required.issubset(silence.matchers)
    ]
    selected.sort(key=lambda silence: _silence_order(silence, now))
    return GettableSilences([_gettable(silence, now) for silence in selected])


async def get_silence(alerting: Alerting, context: RequestContext, parameters: SilenceParameters) -> GettableSilence:
    return _gettable(_find(alerting, context.reader.tenant, parameters.id), alerting.clock())


async def post_silence(alerting: Alerting, context: RequestContext, parameters: PostSilenceParameters) -> SilenceId:
    tenant, now, body = context.reader.tenant, alerting.clock(), parameters.body
    if alerting.config(tenant).settings.alertmanagers:
        raise conflict("the servers in `alertmanagers` send the notifications; create the silence there")
    matchers = tuple(matcher.matcher for matcher in body.matchers)
    # As in Alertmanager, a matcher such as env!="test" is enough.
    if all(matcher.is_equal for matcher in matchers) and matches(matchers, {}):
        raise invalid_body("matchers: at least one matcher must not match the empty string")
    if body.ends_at <= max(now, body.starts_at):
        raise invalid_body("endsAt: the end must be in the future, and after the start")
    if sum(len(name) + len(text) for name, text in body.annotations.items()) > MAX_ANNOTATIONS_SIZE:
        raise invalid_body(f"annotations: they have more than {MAX_ANNOTATIONS_SIZE:,} characters")
    silence = Silence(
        id=str(uuid.uuid4()),
        matchers=matchers,
        starts_at=max(now, body.starts_at),
        ends_at=body.ends_at,
        updated_at=now,
        created_by=context.identity.name or body.created_by,
        comment=body.comment,
        annotations=body.annotations,
    )
    previous = _find(alerting, tenant, body.id) if body.id else None
    if previous and previous.status(now) != "expired":
        records = _change(previous, silence, now)
    elif SilenceIndex.at(alerting.state(tenant), now).unexpired >= MAX_SILENCES:
        raise conflict(f"a tenant can have at most {MAX_SILENCES:,} silences; expire some")
    else:
        records = [silence]
    await alerting.write(tenant, records)
    return SilenceId(silence_id=records[0].id)


async def expire_silence(alerting: Alerting, context: RequestContext, parameters: SilenceParameters) -> Response:
    tenant, now = context.reader.tenant, alerting.clock()
    silence = _find(alerting, tenant, parameters.id)
    if silence.status(now) != "expired":
        await alerting.write(tenant, [_expire(silence, now)])
    return Response()


def _find(alerting: Alerting, tenant: str, silence_id: str) -> Silence:
    silence = alerting.state(tenant)[Silence].get(silence_id)
    if silence is None:
        raise not_found(f"there is no silence {silence_id!r:.100}")
    return silence


def _change(previous: Silence, silence: Silence, now: int) -> list[Silence]:
    """Return the changed silence, and the previous one as expired if it cannot keep its id."""
    has_begun = previous.status(now) == "active"
    if silence.matchers != previous.matchers or (has_begun and silence.starts_at > now):
        return [silence, _expire(previous, now)]
    starts_at = previous.starts_at if has_begun else silence.starts_at
    return [replace(silence, id=previous.id, starts_at=starts_at, updated_at=next_version(previous, now))]


def _expire(silence: Silence, now: int) -> Silence:
    return replace(silence, starts_at=min(silence.starts_at, now), ends_at=now, updated_at=next_version(silence, now))


def _silence_order(silence: Silence, now: int) -> tuple[int, int]:
    orders = {"active": (0, silence.ends_at), "pending": (1, silence.starts_at), "expired": (2, -silence.ends_at)}
    return orders[silence.status(now)]


def _gettable(silence: Silence, now: int) -> GettableSilence:
    return GettableSilence(
        id=silence.id,
        matchers=[SilenceMatcher.model_validate(matcher) for matcher in silence.matchers],
        starts_at=silence.starts_at,
        ends_at=silence.ends_at,
        updated_at=silence.updated_at,
        created_by=silence.created_by,
        comment=silence.comment,
        annotations=dict(silence.annotations),
        status=SilenceStatus(state=silence.status(now)),
    )
