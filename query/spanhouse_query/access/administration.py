"""What the endpoints for admins have in common."""

from typing import Annotated

from pydantic import Field
from spanhouse_access.administration import Administration

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Parameters

Roles = Annotated[
    list[str],
    Field(max_length=1000, description="viewer, editor, admin or sender; with @TENANT for one tenant, else for all."),
]


class NameParameters(Parameters):
    name: str = Field(description="Letter case does not matter.")


def administration(context: RequestContext) -> Administration:
    return Administration(context.access.directory, context.identity)


def format_time(unix_milliseconds: int) -> str:
    return str(unix_milliseconds * 1_000_000)
