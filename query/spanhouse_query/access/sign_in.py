"""Endpoints that sign in and out, and set passwords."""

import logging
from functools import lru_cache

from pydantic import BaseModel, Field
from spanhouse_access.sessions import Session
from starlette.responses import Response

from spanhouse_query.access.session_cookie import set_session_cookie
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters
from spanhouse_query.http_api.problems import invalid_body

logger = logging.getLogger("spanhouse")


class SignInBody(Parameters):
    """A name with its password, or an API token."""

    name: str = Field("", max_length=1000)
    password: str = Field("", repr=False)
    token: str = Field("", repr=False)


class SignInParameters(Parameters):
    body: SignInBody


class InvitationBody(Parameters):
    """The secret from the link of an invitation."""

    invitation: str = Field(repr=False)


class InvitationParameters(Parameters):
    body: InvitationBody


class Invited(BaseModel):
    """The user whom an invitation is for."""

    name: str


class PasswordBody(Parameters):
    """A new password, with an invitation or with the current password of the user who is signed in."""

    password: str = Field(repr=False)
    invitation: str = Field("", repr=False)
    current_password: str = Field("", repr=False)


class PasswordParameters(Parameters):
    body: PasswordBody


async def sign_in(context: RequestContext, parameters: SignInParameters) -> Response:
    body, sessions, address = parameters.body, context.access.sessions, context.origin.address
    if body.token and not (body.name or body.password):
        return _start(context, await sessions.sign_in_with_token(body.token.strip(), address))
    if body.name and body.password and not body.token:
        return _start(context, await sessions.sign_in(body.name, body.password, address))
    raise invalid_body("send either name and password, or token")


async def sign_out(context: RequestContext, parameters: NoParameters) -> Response:
    await context.access.sessions.sign_out(context.identity)
    return set_session_cookie(Response(status_code=204), context.origin, None)


async def show_invitation(context: RequestContext, parameters: InvitationParameters) -> Invited:
    return Invited(name=(await context.access.sessions.find_invited(parameters.body.invitation.strip())).name)


async def set_password(context: RequestContext, parameters: PasswordParameters) -> Response:
    body, sessions = parameters.body, context.access.sessions
    if bool(body.invitation) == bool(body.current_password):
        raise invalid_body("send either invitation or current_password")
    if body.invitation:
        session = await sessions.accept_invitation(body.invitation.strip(), body.password, context.origin.address)
    else:
        session = await sessions.change_password(context.identity, body.current_password, body.password)
    return _start(context, session)


def _start(context: RequestContext, session: Session) -> Response:
    if not context.origin.is_encrypted:
        _warn_once(context.origin.address)
    return set_session_cookie(Response(status_code=204), context.origin, session)


@lru_cache(maxsize=100)
def _warn_once(address: str) -> None:
    logger.warning(
        "%s has signed in over plain HTTP, so others in the network can read the password or token; set tls_cert, or "
        "public_url behind a proxy with https",
        address,
    )
