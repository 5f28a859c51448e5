"""Protection against web pages of other sites that send requests to this server through a user's browser."""

import ipaddress
import logging
from collections.abc import Callable
from functools import lru_cache

from spanhouse_collector.errors import Forbidden
from spanhouse_collector.transports.otlp_http import error_response
from spanhouse_query.http_api.problems import Problem
from starlette.datastructures import Headers
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import ASGIApp, Receive, Scope, Send

from spanhouse_server.http.host_names import HostNames

logger = logging.getLogger("spanhouse")

DATA_PATHS = ("/alertmanager/", "/api/", "/loki/", "/prometheus/", "/tempo/")


class ForeignPageMiddleware:
    """Middleware that rejects requests from web pages of other sites.

    It rejects DNS rebinding: a page points its own host name to 127.0.0.1, and the browser then sends this name with
    the port of this server. It also rejects cross-site requests for `data_paths`, which cannot read the responses but
    cause work.

    hosts: names of this server. reject: function that creates the response from a request and a reason.
    """

    def __init__(
        self,
        app: ASGIApp,
        hosts: HostNames,
        reject: Callable[[Request, str], Response],
        data_paths: tuple[str, ...] = (),
    ) -> None:
        self._app = app
        self._hosts = hosts
        self._reject = reject
        self._data_paths = data_paths

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if reason := self._check_host(scope) or self._check_site(scope):
            _log_once(reason)
            await self._reject(Request(scope), reason)(scope, receive, send)
        else:
            await self._app(scope, receive, send)

    def _check_host(self, scope: Scope) -> str | None:
        """Return the reason to reject a request because of its `Host` header, or None to accept it.

        Only unencrypted requests from this machine that name this server's port are checked. Others are safe: browsers
        accept no certificate for another name, proxies send their own port or none, and Unix sockets have no client
        address.
        """
        if scope["scheme"] == "https" or scope["client"] is None or not _is_loopback(scope["client"][0]):
            return None
        name, _, port = Headers(scope=scope).get("host", "").rpartition(":")
        if port != str(scope["server"][1]) or name in self._hosts:
            return None
        return (
            f"{name:.253} is not a known name of this server, and could belong to a web page of another site (DNS "
            "rebinding). If it is a name of this server, add it to the option `hosts`"
        )

    def _check_site(self, scope: Scope) -> str | None:
        """Return the reason to reject a request of another site's page. Links that a user follows are accepted."""
        if not scope["path"].startswith(self._data_paths):
            return None
        headers = Headers(scope=scope)
        if headers.get("sec-fetch-site") != "cross-site" or headers.get("sec-fetch-user") == "?1":
            return None
        return "web pages of other sites cannot read data"


def reject_query(request: Request, reason: str) -> Response:
    """Return a 403 response in the error format of the query API. reason: explanation for the client."""
    return Problem(403, "foreign-page", "Request of a foreign page", reason).response(request.url.path)


def reject_export(request: Request, reason: str) -> Response:
    """Return a 403 response in the error format of OTLP/HTTP. reason: explanation for the client."""
    return error_response(Forbidden(reason), request.headers.get("content-type", ""))


@lru_cache(maxsize=1000)
def _is_loopback(address: str) -> bool:
    ip = ipaddress.ip_address(address.partition("%")[0])
    return (getattr(ip, "ipv4_mapped", None) or ip).is_loopback


@lru_cache(maxsize=100)
def _log_once(reason: str) -> None:
    logger.warning("rejected a request: %s", reason)
