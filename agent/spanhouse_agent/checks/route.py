"""The route to a target: directly or through an HTTP proxy, with or without TLS."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from functools import partial
from typing import NamedTuple
from urllib.parse import unquote_to_bytes, urlsplit

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection, format_endpoint, open_first, open_stream, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import insert_secrets
from spanhouse_agent.checks.starttls import request_tls
from spanhouse_agent.checks.tls_contexts import tls_context

_STATUS_LINE = re.compile(r"HTTP/1\.\d +(\d{3})\b")
_TUNNEL_NOT_ALLOWED = (403, 405, 501)


class Proxy(NamedTuple):
    host: str
    port: int
    authorization: str

    @property
    def label(self) -> str:
        return f"the proxy {format_endpoint(self.host, self.port)}"


@asynccontextmanager
async def connect(
    attempt: Attempt, host: str, port: int, *, tls: bool, name: str = "", is_foreign: bool = False, tunnel: bool = True
) -> AsyncIterator[Connection]:
    """Go through the phases resolve, connect and tls.

    name: for the certificate, if it is not the host. is_foreign: whether the host gets no client certificate.
    tunnel: false if the caller asks the proxy to forward a request.
    """
    check = attempt.check
    attempt.begin(None)
    context = await tls_context(check, is_anonymous=is_foreign) if tls else None
    attempt.begin("resolve")
    if proxy := parse_proxy(check.proxy):
        attempt.resolver.require_allowed_by_proxy(host)
    next_host, next_port = (proxy.host, proxy.port) if proxy else (host, port)
    attempt.peer = proxy.label if proxy else format_endpoint(host, port)
    addresses = await attempt.resolver.resolve(next_host)
    attempt.begin("connect")
    with closing(Connection(await open_first(addresses, partial(open_stream, port=next_port)))) as connection:
        if proxy and tunnel:
            is_plain_http = check.type == "http" and not tls
            await _open_tunnel(connection, proxy, format_endpoint(host, port), is_plain_http)
        attempt.peer = format_endpoint(host, port) + (" through the proxy" if proxy else "")
        if context:
            attempt.begin("tls")
            if check.starttls:
                await request_tls(connection, attempt)
            await connection.start_tls(context, (name or host).removesuffix("."), attempt)
        yield connection


def parse_proxy(text: str) -> Proxy | None:
    if not text:
        return None
    url = insert_secrets(text)
    try:
        parts = urlsplit(url)
        if parts.scheme == "http" and parts.port and parts.path in ("", "/"):
            return Proxy(*parse_endpoint(parts.netloc.rpartition("@")[2]), basic_authorization(url))
    except (ValueError, Failure):
        pass
    raise Failure("invalid", "the proxy is not a URL such as http://USER:PASSWORD@HOST:PORT")


def basic_authorization(url: str) -> str:
    """Return the value of a header for the user and password of a URL, or nothing."""
    parts = urlsplit(url)
    if parts.username is None:
        return ""
    return "Basic " + b64encode(unquote_to_bytes(f"{parts.username}:{parts.password or ''}")).decode()


def describe_refusal(proxy: Proxy, status: int, expected: str) -> str:
    hint = "; it needs a valid user and password" if status in (401, 407) else ""
    return f"{proxy.label} answers {status} instead of {expected}{hint}"


async def _open_tunnel(connection: Connection, proxy: Proxy, endpoint: str, is_plain_http: bool) -> None:
    authorization = f"Proxy-Authorization: {proxy.authorization}\r\n" if proxy.authorization else ""
    await connection.send(f"CONNECT {endpoint} HTTP/1.1\r\nHost: {endpoint}\r\n{authorization}\r\n".encode())
    if not (line := _STATUS_LINE.match(await connection.read_line())):
        raise Failure("proxy", f"{proxy.label} does not respond like an HTTP proxy")
    status = int(line[1])
    if not 200 <= status < 300:
        message = describe_refusal(proxy, status, f"connecting to {endpoint}")
        if is_plain_http and status in _TUNNEL_NOT_ALLOWED:  # This is the default of most proxies, and no outage.
            raise Failure("unsupported", f"{message}; the header Host needs a tunnel, or write its name in the URL")
        raise Failure("proxy", message)
    while await connection.read_line():
        pass
