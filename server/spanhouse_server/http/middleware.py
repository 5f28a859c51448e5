"""Middleware that answers readiness probes during a shutdown, and that requires certificates or a role."""

from collections.abc import Collection

from spanhouse_access.control import AccessControl
from spanhouse_query.http_api.admission import CLIENT_CERTIFICATE, Audience, Call, admit, origin_of, report_refusals
from spanhouse_query.http_api.problems import Problem, problem_from_error
from spanhouse_storage import StoreError
from starlette.requests import Request
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send

_CERTIFICATE_REQUIRED = Problem(
    403,
    "client-certificate",
    "Client certificate required",
    "this server requires a certificate from an authority in tls_client_ca",
)


class ReadinessMiddleware:
    """Middleware that answers `/readyz` with status 503 after `turn_off`, so that load balancers send no requests."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app
        self._is_off = False

    def turn_off(self) -> None:
        self._is_off = True

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        is_probe = scope["type"] == "http" and scope["path"] == "/readyz"
        app = PlainTextResponse("stopping\n", 503) if self._is_off and is_probe else self._app
        await app(scope, receive, send)


class ClientCertificateMiddleware:
    """Middleware that requires a TLS client certificate, except for `open_paths` and the owner's commands."""

    def __init__(self, app: ASGIApp, access: AccessControl, open_paths: Collection[str]) -> None:
        self._app = app
        self._access = access
        self._open_paths = open_paths

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if (
            scope["state"].get(CLIENT_CERTIFICATE) is not None
            or scope["path"] in self._open_paths
            or self._access.authentication.is_owner(origin_of(self._access, Request(scope)))
        ):
            await self._app(scope, receive, send)
        else:
            await _CERTIFICATE_REQUIRED.response(scope["path"])(scope, receive, send)


class OperatorsMiddleware:
    """Middleware that only passes clients who may read the tenant of Spanhouse itself, except for `open_paths`."""

    def __init__(self, app: ASGIApp, access: AccessControl, open_paths: Collection[str]) -> None:
        self._app = app
        self._access = access
        self._open_paths = open_paths

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        app = self._app
        if self._access.config.is_required and scope["path"] not in self._open_paths:
            call = Call.from_request(self._access, Request(scope))
            try:
                with report_refusals(self._access):
                    await (await admit(self._access, call, Audience.OPERATORS)).record()
            except (Problem, StoreError) as error:
                app = problem_from_error(error, "try again later").response(scope["path"])
        await app(scope, receive, send)
