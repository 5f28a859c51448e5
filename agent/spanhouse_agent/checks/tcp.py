"""The checks `tcp` and `tls`."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.route import connect

_QUOTED_CHARACTERS = 60
_REJECTION_SECONDS = 1


async def check_tcp(attempt: Attempt) -> None:
    check = attempt.check
    host, port = parse_endpoint(check.target, 443 if check.type == "tls" else None)
    expected = check.expect.reads.encode()
    async with connect(attempt, host, port, tls=check.tls or check.type == "tls") as connection:
        if check.writes or expected:
            attempt.begin("processing")
            await connection.send(check.writes.encode())
        if check.client_certificate and not expected:
            await _wait_for_rejection(connection, attempt)
        received = b""
        while not received.startswith(expected):
            if not expected.startswith(received):
                start = received.decode(errors="replace")[:_QUOTED_CHARACTERS]
                raise Failure("content", f"the response starts with {start!r}, not with {check.expect.reads!r}")
            if not (data := await connection.receive()):
                raise Failure("closed", f"{attempt.peer} closed the connection before it sent {check.expect.reads!r}")
            received += data


async def _wait_for_rejection(connection: Connection, attempt: Attempt) -> None:
    """Give the server time to reject the client certificate, which in TLS 1.3 it does after the handshake."""
    seconds = min(_REJECTION_SECONDS, (attempt.check.timeout_ms / 1000 - attempt.duration) / 2)
    attempt.begin(None)
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await connection.receive()
    finally:
        attempt.begin("tls")
