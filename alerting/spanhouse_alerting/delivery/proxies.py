"""The choice of a proxy for a request, and connections through SOCKS 5."""

import socket
from ipaddress import ip_address
from urllib.parse import unquote
from urllib.request import getproxies_environment

from spanhouse_client.proxies import is_direct, matches_no_proxy
from urllib3.util import Url, parse_url

from spanhouse_alerting.delivery.exchange import DeliveryError, Exchange
from spanhouse_alerting.files.connections import PORTS, Connection, check_proxy_url

_NO_LOGIN, _LOGIN = b"\x05\x00", b"\x05\x02"
_IPV4, _NAME, _IPV6 = 1, 3, 4


def address_of(url: Url) -> tuple[str, int]:
    return str(url.host).strip("[]"), url.port or PORTS[str(url.scheme)]


def find_proxy(exchange: Exchange, target: Url, config: Connection) -> Url | None:
    url = exchange.reveal(config.proxy_url)
    if config.proxy_from_environment:
        url = "" if is_direct(target.url) else getproxies_environment().get(str(target.scheme), "")
    if not url or matches_no_proxy(target.url, config.no_proxy):
        return None
    try:
        return parse_url(check_proxy_url(url))
    except ValueError as error:
        raise DeliveryError("the URL of the proxy is not valid", needs_correction=True) from error


def open_socks_tunnel(exchange: Exchange, connection: socket.socket, proxy: Url, host: str, port: int) -> None:
    """Ask a proxy to connect to a host, whose name it resolves (RFC 1928 and RFC 1929)."""

    def receive(size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := connection.recv(size - len(data))):
                raise DeliveryError("the SOCKS proxy closed the connection")
            data += part
        return data

    connection.sendall(b"\x05" + _with_length(b"\x00\x02" if proxy.auth else b"\x00"))
    method = receive(2)
    if method == _LOGIN and proxy.auth:
        username, _, password = map(unquote, proxy.auth.partition(":"))
        exchange.conceal(password)
        connection.sendall(b"\x01" + _with_length(username.encode()) + _with_length(password.encode()))
        is_accepted = receive(2)[1] == 0
    else:
        is_accepted = method == _NO_LOGIN
    if not is_accepted:
        raise DeliveryError("the SOCKS proxy refused the login", needs_correction=True)
    connection.sendall(b"\x05\x01\x00" + _encode_host(host) + port.to_bytes(2))
    _, reply, _, address_type = receive(4)
    if reply:
        raise DeliveryError(f"the SOCKS proxy cannot connect to the recipient (reply {reply})")
    receive(({_IPV4: 4, _IPV6: 16}.get(address_type) or receive(1)[0]) + 2)


def _encode_host(host: str) -> bytes:
    try:
        address = ip_address(host)
    except ValueError:
        return bytes([_NAME]) + _with_length(host.encode())
    return bytes([_IPV4 if address.version == 4 else _IPV6]) + address.packed


def _with_length(data: bytes) -> bytes:
    return bytes([len(data)]) + data
