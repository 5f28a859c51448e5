"""A single HTTP request on a connection of an exchange, directly or through a proxy."""

import base64
import socket
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from functools import partial
from typing import Any
from urllib.parse import unquote

from spanhouse_client.proxies import matches_no_proxy
from spanhouse_runtime.http_client import InvalidProxy, create_client, describe_failure, proxy_from_environment
lazy import httpx2

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, create_tls_context
from spanhouse_alerting.files.connections import Connection

_REFUSED_PROXY_LOGIN = ("407", "Invalid username/password")  # by HTTP and by SOCKS


@contextmanager
def open_response(
    exchange: Exchange, config: Connection, method: str, url: httpx2.URL, headers: Mapping[str, str], body: bytes | None
) -> Iterator[httpx2.Response]:
    """Send a request, and yield the response before its body is read. Raises DeliveryError."""
    tunnel_headers = config.proxy_connect_header if url.scheme == "https" else {}
    proxy_headers = {name: ", ".join(map(exchange.reveal, values)) for name, values in tunnel_headers.items()}
    try:
        with create_client(
            str(url),
            tls=partial(create_tls_context, config.tls_config),
            proxy=find_proxy(exchange, str(url), config),
            proxy_headers=check_headers(proxy_headers),
        ) as client:
            request = client.build_request(method, url.copy_with(userinfo=b""), content=body, headers=headers)
            with closing(_send(exchange, client, request, config.tls_config.server_name)) as response:
                yield response
    except InvalidProxy as error:
        raise DeliveryError(str(error), needs_correction=True) from None
    except httpx2.HTTPError as error:
        if exchange.is_expired:
            raise TimeoutError from None
        is_refused = isinstance(error, httpx2.ProxyError) and str(error).startswith(_REFUSED_PROXY_LOGIN)
        raise DeliveryError(f"{type(error).__name__}: {describe_failure(error)}", needs_correction=is_refused) from None


def find_proxy(exchange: Exchange, url: str, config: Connection) -> str:
    """Return the URL of the proxy for a request, or an empty text."""
    proxy = proxy_from_environment(url) if config.proxy_from_environment else exchange.reveal(config.proxy_url)
    if credentials := proxy.split("://", 1)[-1].rpartition("@")[0]:
        basic_auth(exchange, unquote(credentials))  # masks them
    return "" if matches_no_proxy(url, config.no_proxy) else proxy


def basic_auth(exchange: Exchange, credentials: str) -> str:
    """Return the value of a header for `USER:PASSWORD`."""
    username, _, password = credentials.partition(":")
    encoded = base64.b64encode(f"{username}:{password}".encode()).decode()
    exchange.conceal(encoded, password)
    return f"Basic {encoded}"


def check_headers(headers: Mapping[str, str]) -> httpx2.Headers:
    """Return headers without spaces around their values. Raises DeliveryError, which quotes no value."""
    checked = httpx2.Headers()
    for name, value in headers.items():
        if not (value.isascii() and value.isprintable()):
            raise DeliveryError(f"the header {name} contains a line break or is not ASCII", needs_correction=True)
        checked[name] = value.strip()
    return checked


def _send(exchange: Exchange, client: httpx2.Client, request: httpx2.Request, server_name: str) -> httpx2.Response:
    """Send a request to the first address of its host that accepts a connection.

    The URL gets the address that the exchange has checked, so the name is not resolved again. The header `Host` and TLS
    keep the name.
    """
    host = request.url.raw_host.decode()
    connection: socket.socket | None = None

    def adopt_connection(event: str, details: Mapping[str, Any]) -> None:
        nonlocal connection
        if event.endswith(".connect_tcp.complete"):
            connection = exchange.adopt(details["return_value"].get_extra_info("socket"))
        elif connection and event == "socks.setup_socks5_connection.failed":
            connection.close()  # the library leaves it open

    def send_to(address: str, connect_seconds: float) -> httpx2.Response:
        timeout = httpx2.Timeout(None, connect=connect_seconds).as_dict()
        request.url = request.url.copy_with(host=address)
        request.extensions = {"sni_hostname": server_name or host, "timeout": timeout, "trace": adopt_connection}
        return client.send(request, stream=True)

    *others, last = exchange.resolve(host)
    for address in others:
        try:
            return send_to(address, exchange.seconds_per_address)
        except httpx2.TransportError:
            if connection:
                raise
    return send_to(last, exchange.seconds)
