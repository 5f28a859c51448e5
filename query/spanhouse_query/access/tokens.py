"""Endpoints with which admins manage API tokens."""

from typing import Annotated

from pydantic import BaseModel, Field, ValidatorFunctionWrapHandler, WrapValidator
from spanhouse_access.roles import Grants
from spanhouse_access.tokens import NEVER
from spanhouse_runtime.units import SECOND_NS
from starlette.responses import Response

from spanhouse_query.access.administration import NameParameters, Roles, administration, format_time
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, NoParameters, Parameters
from spanhouse_query.http_api.problems import invalid_body


def _parse_lifetime(value: object, parse_duration: ValidatorFunctionWrapHandler) -> object:
    try:
        return parse_duration(value)
    except ValueError:
        raise ValueError("use a duration such as 12h or 365d; leave it out for a token that does not expire") from None


class TokenAnswer(BaseModel):
    """An API token without its secret. Times are nanoseconds since 1970."""

    name: str
    roles: list[str]
    created_by: str
    created_at: str
    expires_at: str | None = Field(description="Null if the token is valid until it is revoked.")
    last_used: str | None = Field(description="Updated once an hour; null if the token was never used.")


class TokenList(BaseModel):
    """The tokens whose roles all lie within the tenants of the admin. Expired ones are listed for 30 days."""

    tokens: list[TokenAnswer]


class NewToken(Parameters):
    """The name, the roles and the lifetime of an API token."""

    name: str
    roles: Roles
    expires: Annotated[Duration, WrapValidator(_parse_lifetime)] | None = Field(
        None, description="How long the token is valid; by default until it is revoked."
    )


class NewTokenParameters(Parameters):
    body: NewToken


class TokenSecret(BaseModel):
    """The secret of a new API token. It cannot be shown again."""

    token: str


async def list_tokens(context: RequestContext, parameters: NoParameters) -> TokenList:
    tokens = [
        TokenAnswer(
            name=token.name,
            roles=token.grants.texts,
            created_by=token.created_by,
            created_at=format_time(token.created_at),
            expires_at=format_time(token.expires_at) if token.expires_at < NEVER else None,
            last_used=format_time(token.last_used) if token.last_used else None,
        )
        for token in await administration(context).tokens()
    ]
    return TokenList(tokens=tokens)


async def add_token(context: RequestContext, parameters: NewTokenParameters) -> TokenSecret:
    token = parameters.body
    if token.expires == 0:
        raise invalid_body("expires must be longer than 0; leave it out for a token that does not expire")
    seconds = None if token.expires is None else token.expires / SECOND_NS
    return TokenSecret(token=await administration(context).add_token(token.name, Grants.parse(token.roles), seconds))


async def revoke_token(context: RequestContext, parameters: NameParameters) -> Response:
    await administration(context).revoke_token(parameters.name)
    return Response(status_code=204)
