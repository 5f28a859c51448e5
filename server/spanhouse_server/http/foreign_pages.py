"""Protection against web pages of other sites that send requests to this server through a user's browser."""

import ipaddress
import logging
import re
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
_PORT = re.compile(r":[0-9]*$")


class ForeignPageMiddleware:
    """Middleware that rejects requests from web pages of other sites.

    It rejects DNS rebinding: a page points its own host name to an address of this server or of a tunnel to it, and
    the browser then sends this name. It also rejects cross-site requests for `data_paths`, which cannot read the
    responses but cause work.

    hosts: names of this server. reject: function that creates the response from a request and a reason.
    lacks_login: tells whether a path has data that everybody who can connect may read.
    """

    def __init__(
        self,
        app: ASGIApp,
        hosts: HostNames,
        reject: Callable[[Request, str], Response],
        data_paths: tuple[str, ...] = (),
        lacks_login: Callable[[str], bool] = lambda _: False,
    ) -> None:
        self._app = app
        self._hosts = hosts
        self._reject = reject
        self._data_paths = data_paths
        self._lacks_login = lacks_login

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if reason := self._check_host(scope) or self._check_site(scope):
            _log_once(reason)
            await self._reject(Request(scope), reason)(scope, receive, send)
        else:
            await self._app(scope, receive, send)

    def _check_host(self, scope: Scope) -> str | None:
        """Return the reason to reject a request because of its host name, or None to accept it."""
        for host in self._list_suspects(scope):
            if (name := _PORT.sub("", host.strip())) not in self._hosts:
                return (
                    f"{name:.253} is not a known name of this server, and could belong to a web page of another site "
                    "(DNS rebinding). If it is a name of this server or its proxy, add it to the option `hosts`, or "
                    "set `public_url`"
                )
        return None

    def _list_suspects(self, scope: Scope) -> list[str]:
        """Return the hosts in a request that must be known.

        Browsers accept no certificate for another name, and cannot use Unix sockets. Where there is nothing to read
        without a login, only a direct request from this machine is checked, so that proxies need no configuration.
        """
        if scope["scheme"] == "https" or scope["client"] is None:
            return []
        headers = Headers(scope=scope)
        host = headers.get("host", "")
        if self._lacks_login(scope["path"]):
            return [host, *",".join(headers.getlist("x-forwarded-host")).split(",")]
        return [host] if host.endswith(f":{scope['server'][1]}") and _is_loopback(scope["client"][0]) else []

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
