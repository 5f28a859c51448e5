"""The requests of agents to the address for OTLP over HTTP."""

import secrets
from collections.abc import Awaitable, Callable, Mapping
from typing import TYPE_CHECKING

from spanhouse_collector import Collector
from spanhouse_collector.admission.authentication import AUTHORIZATION, EnrolledAgent
from spanhouse_collector.errors import Forbidden, RequestError, Unauthenticated
from spanhouse_collector.transports.otlp_http import JSON, error_response, peer_of
from spanhouse_monitors.assignment.assignments import Assignments
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send

if TYPE_CHECKING:
    from spanhouse_monitors.primary.group import Group

type Handler = Callable[[Request], Awaitable[Response]]


class RoutesMiddleware:
    """Middleware that answers some requests itself. routes: their handlers by method and path."""

    def __init__(self, app: ASGIApp, routes: Mapping[tuple[str, str], Handler]) -> None:
        self._app = app
        self._routes = routes

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        handler = self._routes.get((scope["method"], scope["path"]))
        app = await handler(Request(scope, receive)) if handler else self._app
        await app(scope, receive, send)


class RequiredKeyMiddleware:
    """Middleware that only passes requests with one API key."""

    def __init__(self, app: ASGIApp, key: str) -> None:
        self._app = app
        self._authorization = f"Bearer {key}".encode()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        authorization = dict(scope["headers"]).get(AUTHORIZATION.encode(), b"")
        if secrets.compare_digest(authorization, self._authorization):
            await self._app(scope, receive, send)
        else:
            await error_response(Unauthenticated("only the local agent may use this port"), JSON)(scope, receive, send)


def checks_handler(collector: Collector, assignments: Assignments, group: Group | None, *, is_local: bool) -> Handler:
    """Return the handler of `GET /checks`. Agents authenticate as they do for their data.

    Any sender can name any agent, so only enrolled agents and the local one get secrets.
    is_local: whether only the local agent can reach this handler.
    """

    async def get_checks(request: Request) -> Response:
        peer = peer_of(request.scope)
        try:
            admission = await collector.authenticator.admit_agent(request.headers, peer)
            if admission and admission.agent:
                _require_own_host(request, admission.agent)
                tenant, is_trusted = admission.tenant, True
            else:
                tenant, is_trusted = await collector.authenticator.admit(request.headers, peer), is_local
            return await assignments.respond(request, tenant, group, is_trusted=is_trusted)
        except RequestError as error:
            return error_response(error, JSON)

    return get_checks


def _require_own_host(request: Request, agent: EnrolledAgent) -> None:
    host = agent.permit.host
    for name, value in {"agent": host.id, "location": host.location, "region": host.region, "zone": host.zone}.items():
        if (request.query_params.getlist(name) or [""]) != [value]:
            agent.record_refusal()
            raise Forbidden(f"an enrolled agent gets only its own checks: {name} must be {value!r}")
