"""A single HTTP request on a connection of an exchange, directly or through a proxy."""

import base64
import logging
import socket
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from urllib.parse import unquote

from urllib3 import BaseHTTPResponse
from urllib3.connection import HTTPConnection, HTTPSConnection, ProxyConfig
from urllib3.util import Url

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange, create_tls_context
from spanhouse_alerting.delivery.proxies import address_of, find_proxy, open_socks_tunnel
from spanhouse_alerting.files.connections import Connection

# This warning quotes the URL, which is the secret of a webhook.
logging.getLogger("urllib3.connection").addFilter(lambda record: "parse headers (url=" not in str(record.msg))


class _Connection(HTTPConnection):
    exchange: Exchange
    socks_proxy: Url | None

    def _new_conn(self) -> socket.socket:
        if self.socks_proxy is None:
            return self.exchange.connect(self.host, self.port)
        self.sock = connection = self.exchange.connect(*address_of(self.socks_proxy))
        open_socks_tunnel(self.exchange, connection, self.socks_proxy, self.host, self.port)
        return connection


class _TlsConnection(_Connection, HTTPSConnection):
    pass


@contextmanager
def open_response(
    exchange: Exchange, config: Connection, method: str, target: Url, headers: Mapping[str, str], content: bytes | None
) -> Iterator[BaseHTTPResponse]:
    """Send a request, and yield the response before its body is read."""
    proxy, socks_proxy = find_proxy(exchange, target, config), None
    if proxy and str(proxy.scheme).startswith("socks"):
        proxy, socks_proxy = None, proxy
    proxy_headers = {"Proxy-Authorization": basic_auth(exchange, unquote(proxy.auth))} if proxy and proxy.auth else {}
    path = target.request_uri
    with closing(_create_connection(target, proxy, config)) as connection:
        connection.exchange, connection.socks_proxy = exchange, socks_proxy
        if proxy and target.scheme == "https":
            for name, values in config.proxy_connect_header.items():
                proxy_headers[name] = ", ".join(map(exchange.reveal, values))
            connection.set_tunnel(*address_of(target), _check(proxy_headers), str(proxy.scheme))
        elif proxy:
            path, headers = f"http://{target.netloc}{path}", {**headers, **proxy_headers}
        headers = _check(headers)
        connection.connect()
        # A server can redirect or refuse a large request, and close the connection before it has read the body.
        with suppress(BrokenPipeError, ConnectionResetError):
            connection.request(method, path, content, headers, preload_content=False)
        with connection.getresponse() as response:
            yield response


def basic_auth(exchange: Exchange, credentials: str) -> str:
    """Return the value of a header for `USER:PASSWORD`."""
    username, _, password = credentials.partition(":")
    encoded = base64.b64encode(f"{username}:{password}".encode()).decode()
    exchange.conceal(encoded, password)
    return f"Basic {encoded}"


def _create_connection(target: Url, proxy: Url | None, config: Connection) -> _Connection:
    first_hop = proxy or target
    if "https" not in (target.scheme, first_hop.scheme):
        return _Connection(*address_of(first_hop))
    context = create_tls_context(config.tls_config)
    return _TlsConnection(
        *address_of(first_hop),
        ssl_context=context,
        server_hostname=config.tls_config.server_name or None,
        proxy_config=ProxyConfig(context, False, None, None),
    )


def _check(headers: Mapping[str, str]) -> Mapping[str, str]:
    for name, value in headers.items():
        # The error of http.client would quote the value, in a form that is not masked.
        if not (value.isascii() and value.isprintable()):
            raise DeliveryError(f"the header {name} contains a line break or is not ASCII", needs_correction=True)
    return headers
