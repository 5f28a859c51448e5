"""HTTP servers (uvicorn) on sockets that are opened before the servers start."""

import asyncio
import contextlib
import socket
import ssl
from collections.abc import Callable, Generator, Iterable
from urllib.parse import unquote

import uvicorn
from spanhouse_collector.transports import unix_socket
from spanhouse_runtime.background import stop_tasks
from starlette.types import ASGIApp, Receive, Scope, Send

from spanhouse_server.configuration.address import Address, Addresses, UnixAddress
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.errors import ServerError
from spanhouse_server.http.protocol import HttpProtocol, ServerState

_BACKLOG = 2048
# Longer than the export intervals of SDKs (5 to 60 s) and the idle timeouts of load balancers (up to 600 s): a server
# that closes first can break a request that the client is just sending.
_KEEP_ALIVE_SECONDS = 620


def listen(option: str, address: Address | UnixAddress) -> socket.socket:
    """Open a listening socket. Raises ServerError, which names the configuration option, if this is not possible.

    The socket listens at once, because two processes can bind the same address until one of them listens.
    """
    try:
        if isinstance(address, UnixAddress):
            return unix_socket.listen(address.path, _BACKLOG)
        return _listen_on_tcp(address)
    except OSError as error:
        hint = "" if isinstance(address, UnixAddress) else "; port 0 selects a free one"
        raise ServerError(
            f"cannot listen on {address} ({option}): {error.strerror or error}. Choose another address with "
            f"{OPTIONS[option].flag} or {OPTIONS[option].env}{hint}"
        ) from error


def _listen_on_tcp(address: Address) -> socket.socket:
    family, kind, protocol, _, socket_address = socket.getaddrinfo(
        address.host, address.port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
    )[0]
    listener = socket.socket(family, kind, protocol)
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    try:
        listener.bind(socket_address)
        listener.listen(_BACKLOG)
    except OSError:
        listener.close()
        raise
    return listener


def closer(address: Address | UnixAddress, listener: socket.socket) -> Callable[[], None]:
    """Return a function that closes a listening socket, and deletes its file if it is a Unix socket."""
    if not isinstance(address, UnixAddress):
        return listener.close
    remove_file = unix_socket.remover(address.path)

    def close() -> None:
        listener.close()
        remove_file()

    return close


def require_available(option: str, address: Address | UnixAddress) -> None:
    """Raise ServerError if a gRPC server could not listen on an address, because its own errors are less clear."""
    closer(address, listen(option, address))()


def bound_address(address: Address | UnixAddress, listener: socket.socket) -> Address | UnixAddress:
    """Return the address of a listening socket. It has the actual port if the configured port is 0."""
    return address if isinstance(address, UnixAddress) else Address(address.host, listener.getsockname()[1])


class Listeners:
    """The listening sockets of an option, which `stack` closes. `addresses` has their actual ports."""

    def __init__(
        self, option: str, addresses: Iterable[Address | UnixAddress], stack: contextlib.AsyncExitStack
    ) -> None:
        self._sockets: dict[Address | UnixAddress, socket.socket] = {}
        for address in addresses:
            listener = listen(option, address)
            stack.callback(closer(address, listener))
            self._sockets[bound_address(address, listener)] = listener
        self.addresses = Addresses(self._sockets)

    async def serve(self, servers: HttpServers, app: ASGIApp, tls: ssl.SSLContext | None) -> None:
        """Start a server on each socket. Unix sockets never use TLS."""
        for address, listener in self._sockets.items():
            await servers.start(app, listener, tls if isinstance(address, Address) else None)


class _Server(uvicorn.Server):
    """A uvicorn server that sets the event `is_started`, runs until `must_stop`, and does not handle signals."""

    server_state: ServerState

    def __init__(self, config: uvicorn.Config) -> None:
        super().__init__(config)
        self.server_state = ServerState()
        self.is_started = asyncio.Event()
        self.must_stop = asyncio.Event()

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        self.is_started.set()

    async def main_loop(self) -> None:
        """Wait for the end. Uvicorn's own loop wakes up ten times a second, to check for it and to update the date."""
        await self.must_stop.wait()

    @contextlib.contextmanager
    def capture_signals(self) -> Generator[None]:
        yield


class _PathMiddleware:
    """Middleware that removes slashes from the end of URL paths, and repeated slashes from the start.

    Exporters append `/v1/traces` to endpoints that end with a slash. Redirects would not help: some clients follow them
    with GET, and behind a proxy they would lead from https to http.
    """

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        path = b"/" + scope["raw_path"].strip(b"/")
        if path != scope["raw_path"]:
            scope = {**scope, "raw_path": path, "path": unquote(path.decode("ascii"))}
        await self._app(scope, receive, send)


class HttpServers:
    """HTTP servers that are started one by one and stopped together."""

    def __init__(self) -> None:
        self._servers: list[_Server] = []
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self, app: ASGIApp, listener: socket.socket, tls: ssl.SSLContext | None = None) -> None:
        """Start an HTTP server, and return once it accepts connections. Raises the error that prevents the start."""
        config = uvicorn.Config(
            _PathMiddleware(app),
            http=HttpProtocol,
            ssl_context_factory=None if tls is None else lambda _, __: tls,
            lifespan="off",
            ws="none",
            log_config=None,
            access_log=False,
            server_header=False,
            proxy_headers=False,
            backlog=_BACKLOG,
            timeout_keep_alive=_KEEP_ALIVE_SECONDS,
            timeout_graceful_shutdown=3,
        )
        server = _Server(config)
        serving = asyncio.create_task(server.serve(sockets=[listener]))
        self._servers.append(server)
        self._tasks.append(serving)
        startup = asyncio.create_task(server.is_started.wait())
        await asyncio.wait((serving, startup), return_when=asyncio.FIRST_COMPLETED)
        if not startup.done():
            await stop_tasks(startup)
            await serving
            raise ServerError("an HTTP server ended during its start")

    async def wait(self) -> None:
        """Wait until one of the HTTP servers fails, and raise its error."""
        done, _ = await asyncio.wait(self._tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            await task

    def drain(self) -> None:
        """Close each HTTP connection after its next response, so that clients reconnect to other instances."""
        for server in self._servers:
            server.server_state.is_draining = True
            for connection in server.server_state.connections:
                if isinstance(connection, HttpProtocol):
                    connection.drain()

    async def stop(self) -> None:
        """Stop all HTTP servers. New connections are rejected, and running requests get about a second to finish."""
        for server in self._servers:
            server.must_stop.set()
        if self._tasks:
            await asyncio.wait(self._tasks)
