"""Endpoints with which admins manage users."""

from pydantic import BaseModel, Field
from spanhouse_access.roles import Grants
from starlette.responses import Response

from spanhouse_query.access.administration import NameParameters, Roles, administration, format_time
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters
from spanhouse_query.http_api.problems import invalid_body


class UserAnswer(BaseModel):
    """A user who signs in with a password, or whom a proxy or certificate names."""

    name: str
    roles: list[str]
    is_disabled: bool
    has_password: bool = Field(description="False until the user has accepted an invitation.")
    changed_at: str = Field(description="Nanoseconds since 1970.")


class UserList(BaseModel):
    """The users whose roles all lie within the tenants of the admin."""

    users: list[UserAnswer]


class NewUser(Parameters):
    """The name and the roles of a user."""

    name: str
    roles: Roles


class NewUserParameters(Parameters):
    body: NewUser


class UserChange(Parameters):
    """The properties to replace. Disabling a user ends the sessions and invitations."""

    roles: Roles | None = None
    is_disabled: bool | None = None


class UserChangeParameters(NameParameters):
    body: UserChange


class Invitation(BaseModel):
    """A link at which a user sets a password. It works once, within a day."""

    invitation: str = Field(description="The link without the address of the server. It cannot be shown again.")

    @classmethod
    def of(cls, secret: str) -> Invitation:
        # Browsers do not send the fragment, so no log contains it.
        return cls(invitation=f"/sign-in#invitation={secret}")


class EndedSessions(BaseModel):
    """How many sessions have ended."""

    sessions: int


async def list_users(context: RequestContext, parameters: NoParameters) -> UserList:
    users = [
        UserAnswer(
            name=user.name,
            roles=user.grants.texts,
            is_disabled=user.state == "disabled",
            has_password=bool(user.password_hash),
            changed_at=format_time(user.changed_at),
        )
        for user in await administration(context).users()
    ]
    return UserList(users=users)


async def add_user(context: RequestContext, parameters: NewUserParameters) -> Invitation:
    user = parameters.body
    return Invitation.of(await administration(context).add_user(user.name, Grants.parse(user.roles)))


async def change_user(context: RequestContext, parameters: UserChangeParameters) -> Response:
    admin, change = administration(context), parameters.body
    if change.roles is None and change.is_disabled is None:
        raise invalid_body("send roles, is_disabled or both")
    # Roles come first, because they may be refused, and then nothing must have changed.
    if change.roles is not None:
        await admin.set_roles(parameters.name, Grants.parse(change.roles))
    if change.is_disabled is not None:
        await admin.set_disabled(parameters.name, is_disabled=change.is_disabled)
    return Response(status_code=204)


async def delete_user(context: RequestContext, parameters: NameParameters) -> Response:
    await administration(context).delete_user(parameters.name)
    return Response(status_code=204)


async def invite_user(context: RequestContext, parameters: NameParameters) -> Invitation:
    return Invitation.of(await administration(context).invite(parameters.name))


async def sign_out_user(context: RequestContext, parameters: NameParameters) -> EndedSessions:
    return EndedSessions(sessions=await administration(context).sign_out(parameters.name))
