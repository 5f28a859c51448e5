"""Functions that run the HTTP servers of the demo shop's services, each on a free port of this machine."""

import asyncio
import logging
import socket
from typing import TYPE_CHECKING

import uvicorn
from werkzeug.serving import make_server

from spanhouse_demo import lifeline
from spanhouse_demo.fault import DELAY_SECONDS, NETWORK_DELAY
from spanhouse_demo.rundir import this_instance, this_run

if TYPE_CHECKING:
    from flask import Flask
    from starlette.types import ASGIApp, Receive, Scope, Send

LOOPBACK = "127.0.0.1"
# Longer than the 5 s for which HTTPX reuses an idle connection, so that no request meets one that is being closed.
_KEEP_ALIVE_SECONDS = 75


def serve_wsgi(app: Flask) -> None:
    """Run a WSGI application as a service of the demo shop until SIGTERM."""
    lifeline.handle_shutdown()
    logging.basicConfig(level=logging.INFO)
    server = make_server(LOOPBACK, 0, app, threaded=True)
    this_run().announce(this_instance(), f"{LOOPBACK}:{server.server_port}")
    server.serve_forever()


def serve_asgi(app: ASGIApp) -> None:
    """Run an ASGI application as a service of the demo shop until SIGTERM."""
    lifeline.handle_shutdown()
    config = uvicorn.Config(app, log_level="info", timeout_keep_alive=_KEEP_ALIVE_SECONDS, timeout_graceful_shutdown=1)
    server = _AnnouncedServer(config)
    with socket.create_server((LOOPBACK, 0)) as listener:
        asyncio.run(server.serve(sockets=[listener]))


def with_network_delay(app: ASGIApp) -> ASGIApp:
    """Return an application that holds requests back during a network delay, before their server span begins."""

    async def delayed_app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http" and NETWORK_DELAY.is_active:
            await asyncio.sleep(DELAY_SECONDS)
        await app(scope, receive, send)

    return delayed_app


class _AnnouncedServer(uvicorn.Server):
    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        if sockets and self.started:
            this_run().announce(this_instance(), f"{LOOPBACK}:{sockets[0].getsockname()[1]}")
