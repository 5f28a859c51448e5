"""The HTTP clients with which the server and its commands call other servers.

They follow no redirects, and use only the proxy that they are given. The library is imported with the first client.
"""

import logging
import os
from collections.abc import Callable, Mapping
from contextlib import aclosing
from typing import Any
lazy import ssl
lazy from urllib.request import getproxies_environment

lazy import httpx2
lazy from spanhouse_client.proxies import is_direct

type TlsFactory = Callable[[], ssl.SSLContext]

_HEADERS = {"User-Agent": "Spanhouse", "Accept-Encoding": "identity"}

# Their messages quote URLs, headers and the passwords of proxies.
for _library in ("httpx2", "httpcore2"):
    logging.getLogger(_library).setLevel(logging.WARNING)


class InvalidProxy(ValueError):
    """Raised for the URL of a proxy. The message does not quote it, because it can contain a password."""


class ResponseTooLarge(Exception):
    """Raised if a body exceeds its limit."""


def create_client(
    url: str,
    *,
    tls: TlsFactory | None = None,
    proxy: str = "",
    proxy_headers: Mapping[str, str] | None = None,
    local_address: str | None = None,
) -> httpx2.Client:
    """Return a client for the server of a URL. Raises InvalidProxy, and the errors of `tls`.

    tls: only called if the server or the proxy needs it. By default, the system's certificate authorities are trusted.
    """
    transport = httpx2.HTTPTransport(local_address=local_address, **_transport_options(url, tls, proxy, proxy_headers))
    return httpx2.Client(transport=transport, headers=_HEADERS)


def create_async_client(url: str, *, tls: TlsFactory | None = None, proxy: str = "") -> httpx2.AsyncClient:
    """Return a client as in `create_client`. It has no time limit, so use it within one."""
    transport = httpx2.AsyncHTTPTransport(**_transport_options(url, tls, proxy))
    return httpx2.AsyncClient(transport=transport, headers=_HEADERS, timeout=None)


async def fetch(client: httpx2.AsyncClient, method: str, url: str, max_bytes: int, **request: Any) -> tuple[int, bytes]:
    """Return the status and the decompressed body of a response. Raises httpx2.HTTPError and ResponseTooLarge."""
    body = bytearray()
    async with client.stream(method, url, **request) as response, aclosing(response.aiter_bytes()) as chunks:
        async for chunk in chunks:
            body += chunk
            if len(body) > max_bytes:
                raise ResponseTooLarge
    return response.status_code, bytes(body)


def proxy_from_environment(url: str, scheme: str = "") -> str:
    """Return the proxy for a URL, or an empty text. scheme: selects the variable instead of the scheme of the URL."""
    return "" if is_direct(url) else getproxies_environment().get(scheme or url.partition(":")[0].lower(), "")


def describe_failure(error: Exception) -> str:
    """Return why a request has failed, such as `Connection refused`. The library's errors can quote secrets."""
    if isinstance(error, httpx2.LocalProtocolError):
        return "the request has an invalid header"
    if isinstance(error, httpx2.RemoteProtocolError):
        return "the response is incomplete or not HTTP"
    cause: BaseException | None = error if isinstance(error, httpx2.NetworkError) else None
    while cause and not (isinstance(cause, OSError) and cause.errno):
        cause = cause.__cause__ or cause.__context__
    if isinstance(cause, ConnectionError) and cause.errno:
        return os.strerror(cause.errno)  # asyncio replaces this text with the address
    return getattr(cause, "strerror", "") or str(error) or type(error).__name__


def _transport_options(
    url: str, tls: TlsFactory | None, proxy_url: str, proxy_headers: Mapping[str, str] | None = None
) -> dict[str, Any]:
    try:
        address = proxy_url if "://" in proxy_url else f"http://{proxy_url}"
        proxy = httpx2.Proxy(address, headers=proxy_headers) if proxy_url else None
    except httpx2.InvalidURL, ValueError:
        raise InvalidProxy("the URL of the proxy is not valid") from None
    # Loading certificates takes longer than most requests. The context for plain HTTP trusts nobody.
    has_tls_proxy = proxy is not None and proxy.url.scheme == "https"
    uses_tls = has_tls_proxy or url.lower().startswith("https:")
    context = (tls or ssl.create_default_context)() if uses_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if proxy and has_tls_proxy:
        proxy.ssl_context = context
    # An idle connection stays open until the server closes it.
    return {"verify": context, "proxy": proxy, "limits": httpx2.Limits(keepalive_expiry=None)}
