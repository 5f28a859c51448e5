"""Connections to targets.

They use sockets directly. The transports of asyncio resolve names themselves, cost more CPU time, and discard the
certificates of a failed handshake.
"""

from __future__ import annotations

import asyncio
import errno
import socket
import ssl
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, TypeAlias, TypeVar
from urllib.parse import urlsplit

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.targets import Address, ascii_name, parse_address

T = TypeVar("T")
Opener: TypeAlias = Callable[[Address], Awaitable[socket.socket]]

MAX_RESPONSE_BYTES = 1024 * 1024
_MAX_DIALOGUE_BYTES = 16 * 1024
_NEXT_ADDRESS_SECONDS = 0.25  # RFC 8305
_CONNECTING = getattr(errno, "WSAEWOULDBLOCK", errno.EINPROGRESS)  # Windows has a code of its own
_NO_IPV6 = frozenset({errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL, errno.ENETUNREACH})


class Connection:
    def __init__(self, sock: socket.socket) -> None:
        self._socket = sock
        self._dialogue_bytes = 0

    async def send(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[await self._complete(partial(self._socket.send, rest), is_write=True) :]

    async def receive(self, limit: int = 64 * 1024) -> bytes:
        """Return the next bytes, or none at the end of the stream."""
        return await self._complete(partial(self._socket.recv, limit))

    async def read_exactly(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := await self.receive(size - len(data))):
                raise ConnectionResetError
            data += part
        return data

    async def read_line(self) -> str:
        """Return a line of a short dialogue. What follows stays unread, because it may belong to another protocol."""
        line = bytearray()
        while not line.endswith(b"\n"):
            line += await self.read_exactly(1)
            self._dialogue_bytes += 1
            if self._dialogue_bytes > _MAX_DIALOGUE_BYTES:
                raise Failure("protocol", "the greeting and the replies of the server are larger than 16 KiB")
        return line.decode(errors="replace").rstrip("\r\n")

    async def start_tls(self, context: ssl.SSLContext, name: str, attempt: Attempt) -> None:
        """Run the handshake, and record when the certificates expire, even if they are rejected."""
        sock = self._socket = context.wrap_socket(self._socket, server_hostname=name, do_handshake_on_connect=False)
        try:
            await self._complete(sock.do_handshake)
        finally:
            attempt.note_expiries(_expiries(sock))

    async def shut_down(self) -> None:
        """End the stream, and wait until the server does. Closing a socket with unread data resets the connection."""
        self._send_close_notify()
        self._socket.shutdown(socket.SHUT_WR)
        remaining = MAX_RESPONSE_BYTES
        while remaining > 0 and (data := await self.receive()):
            remaining -= len(data)

    def close(self) -> None:
        self._send_close_notify()
        self._socket.close()

    def _send_close_notify(self) -> None:
        if isinstance(self._socket, ssl.SSLSocket):
            with suppress(OSError, ValueError):  # The server has not replied yet, or TLS has already ended.
                self._socket.unwrap()

    async def _complete(self, operation: Callable[[], T], *, is_write: bool = False) -> T:
        while True:
            try:
                return operation()
            except BlockingIOError:
                await wait_until_ready(self._socket, is_write)
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as error:
                await wait_until_ready(self._socket, isinstance(error, ssl.SSLWantWriteError))


async def open_first(addresses: Sequence[Address], open_socket: Opener) -> socket.socket:
    """Return the socket of the first address that responds. Try the next when one fails or is slow."""
    if len(addresses) == 1:
        return await _open(addresses[0], open_socket)
    waiting = list(addresses)
    tasks: set[asyncio.Task[socket.socket]] = set()
    errors: list[BaseException] = []
    try:
        while waiting or tasks:
            if waiting:
                tasks.add(asyncio.create_task(_open(waiting.pop(0), open_socket)))
            patience = _NEXT_ADDRESS_SECONDS if waiting else None
            done, _ = await asyncio.wait(tasks, timeout=patience, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                tasks.remove(task)
                if (error := task.exception()) is None:
                    return task.result()
                errors.append(error)
    finally:
        for task in tasks:
            if not task.cancel() and task.exception() is None:
                task.result().close()
    # An agent without IPv6 can still decide by the other addresses.
    raise min(errors, key=lambda error: isinstance(error, Failure) and error.type == "unsupported")


@lru_cache(maxsize=1024)  # Each HTTP request needs the result several times.
def parse_endpoint(text: str, default_port: int | None = None) -> tuple[str, int]:
    """Return the host and port of HOST:PORT or [ADDRESS]:PORT."""
    try:
        parts = urlsplit(f"//[{text}]" if ":" in text and parse_address(text) else f"//{text}")
        host, port = parts.hostname, parts.port or default_port
    except ValueError:
        host = port = None
    if not host or port is None:
        raise Failure("invalid", f"{text!r} is not a valid host and port")
    return ascii_name(host), port


def format_endpoint(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def socket_address(address: Address, port: int) -> tuple[Any, ...]:
    host, _, zone = str(address).partition("%")
    return (host, port, 0, int(zone) if zone.isdigit() else socket.if_nametoindex(zone)) if zone else (host, port)


async def _open(address: Address, open_socket: Opener) -> socket.socket:
    try:
        return await open_socket(address)
    except OSError as error:
        if address.version == 6 and error.errno in _NO_IPV6:
            raise Failure("unsupported", f"the agent's host has no IPv6 route to {address}") from None
        raise


async def open_stream(address: Address, port: int) -> socket.socket:
    sock = socket.socket(socket.AF_INET if address.version == 4 else socket.AF_INET6)
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        code = sock.connect_ex(socket_address(address, port))
        if code == _CONNECTING:
            await wait_until_ready(sock, is_write=True)
            code = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if code:
            raise OSError(code, "cannot connect")
    except BaseException:
        sock.close()
        raise
    return sock


async def wait_until_ready(sock: socket.socket, is_write: bool) -> None:
    loop, is_ready = asyncio.get_running_loop(), asyncio.Event()
    add, remove = (loop.add_writer, loop.remove_writer) if is_write else (loop.add_reader, loop.remove_reader)
    add(sock.fileno(), is_ready.set)
    try:
        await is_ready.wait()
    finally:
        remove(sock.fileno())


def _expiries(sock: ssl.SSLSocket) -> list[float]:
    """Return when each certificate on the way to an authority expires. Servers also send others, which do not matter.

    OpenSSL builds this chain as far as it can, even if it rejects the chain or `verify` is off.
    """
    # The public methods exist only from Python 3.13, and return certificates that the standard library cannot parse.
    session = sock._sslobj  # type: ignore[attr-defined]
    if session is None:  # The connection was reset before the handshake.
        return []
    chain = session.get_verified_chain() or session.get_unverified_chain()
    return [ssl.cert_time_to_seconds(certificate.get_info()["notAfter"]) for certificate in chain or ()]
