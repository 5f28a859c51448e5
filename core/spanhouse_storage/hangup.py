"""Ending the wait for an HTTP response from another thread, by closing the connection."""

import socket
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar

from urllib3 import HTTPConnectionPool, HTTPResponse, HTTPSConnectionPool
from urllib3.connection import HTTPConnection, HTTPSConnection

_hangups: ContextVar[tuple[Hangup, ...]] = ContextVar("hangups", default=())


class Hangup:
    """A context manager, within which any thread can interrupt requests through `POOL_CLASSES` with `trigger`."""

    def __init__(self) -> None:
        self.is_triggered = False
        self._lock = threading.Lock()
        self._socket: socket.socket | None = None

    def __enter__(self) -> None:
        self._token = _hangups.set((*_hangups.get(), self))

    def __exit__(self, *_: object) -> None:
        _hangups.reset(self._token)

    @property
    def is_waiting(self) -> bool:
        """Whether a request was sent, and its response has not begun."""
        return self._socket is not None

    def trigger(self) -> None:
        """Interrupt the current request, and all later ones."""
        with self._lock, suppress(OSError):
            self.is_triggered = True
            if self._socket is not None:
                # The method of SSLSocket would remove the TLS state that the other thread is using.
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    @contextmanager
    def waiting_on(self, connection: socket.socket) -> Iterator[None]:
        with self._lock:
            self._socket = connection
        try:
            if self.is_triggered:
                self.trigger()
            yield
        finally:
            with self._lock:
                self._socket = None


def has_hung_up() -> bool:
    """Return whether the calling thread is within a Hangup that was triggered."""
    return any(hangup.is_triggered for hangup in _hangups.get())


class InterruptibleConnection(HTTPConnection):
    def getresponse(self) -> HTTPResponse:  # type: ignore[override]
        with ExitStack() as stack:
            for hangup in _hangups.get():
                stack.enter_context(hangup.waiting_on(self.sock))
            return super().getresponse()


class InterruptibleTlsConnection(InterruptibleConnection, HTTPSConnection):
    pass


class ConnectionPool(HTTPConnectionPool):
    ConnectionCls = InterruptibleConnection


class TlsConnectionPool(HTTPSConnectionPool):
    ConnectionCls = InterruptibleTlsConnection


POOL_CLASSES = {"http": ConnectionPool, "https": TlsConnectionPool}
