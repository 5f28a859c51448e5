"""The checks `tcp` and `tls`.

Many servers reject a client certificate only after the handshake, so a check without `reads` waits for that. It fails
on a TLS alert. Without `writes`, it also fails if the server closes the connection silently, or greets with an error
such as `421`. After `starttls`, a mail or FTP server must instead accept `QUIT` or `LOGOUT`.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection, parse_endpoint
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.route import connect
from spanhouse_agent.checks.starttls import QUIT_COMMANDS, send_command

_QUOTED_CHARACTERS = 60
_REJECTION_SECONDS = 1
_CLOSING_SECONDS = 1
_REFUSING_GREETING = re.compile(r"(421|5[235]\d)[ -]|\* BYE|-ERR")  # of SMTP and FTP, IMAP, and POP3


async def check_tcp(attempt: Attempt) -> None:
    check = attempt.check
    host, port = parse_endpoint(check.target, 443 if check.type == "tls" else None)
    expected = check.expect.reads.encode()
    has_tls = check.tls or check.type == "tls"
    # After `writes`, the state of the dialogue is unknown.
    quit_command = None if check.writes else QUIT_COMMANDS.get(check.starttls)
    async with connect(attempt, host, port, tls=has_tls) as connection:
        if check.writes or expected:
            attempt.begin("processing")
            await connection.send(check.writes.encode())
        if expected:
            await _read_expected(connection, attempt, expected)
        elif check.client_certificate and quit_command:
            # Postfix rejects a certificate only in its reply to the next command.
            await send_command(connection, attempt, *quit_command)
            quit_command = None
        elif check.client_certificate:
            await _wait_for_rejection(connection, attempt)
        if has_tls:
            with suppress(OSError, Failure):  # The check has succeeded. This only keeps errors out of the server's log.
                async with _optional_wait(attempt, _CLOSING_SECONDS):
                    if quit_command:
                        await send_command(connection, attempt, *quit_command)
                    await connection.shut_down()


async def _read_expected(connection: Connection, attempt: Attempt, expected: bytes) -> None:
    received = b""
    while not received.startswith(expected):
        if not expected.startswith(received):
            start = received.decode(errors="replace")[:_QUOTED_CHARACTERS]
            raise Failure("content", f"the response starts with {start!r}, not with {expected.decode()!r}")
        if not (data := await connection.receive()):
            raise Failure("closed", f"{attempt.peer} closed the connection before it sent {expected.decode()!r}")
        received += data


async def _wait_for_rejection(connection: Connection, attempt: Attempt) -> None:
    """Give the server time to reject the client certificate, which many do only after the handshake."""
    attempt.begin("tls")
    async with _optional_wait(attempt, _REJECTION_SECONDS):
        greeting = (await connection.receive()).decode(errors="replace")
        if attempt.check.writes:  # A reply or the end may be due to the request, so only a TLS alert counts.
            return
        if not greeting:
            raise Failure("closed", f"{attempt.peer} closed the connection after it got the client certificate")
        if _REFUSING_GREETING.match(greeting):
            raise Failure("tls", f"{attempt.peer} refuses the session with {greeting.strip()[:_QUOTED_CHARACTERS]!r}")


@asynccontextmanager
async def _optional_wait(attempt: Attempt, seconds: float) -> AsyncIterator[None]:
    """End a block silently after some time, which does not count as the duration of the attempt."""
    phase = attempt.phase
    attempt.begin(None)
    remaining = attempt.check.timeout_ms / 1000 - attempt.duration
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(min(seconds, remaining / 3)):  # Two waits must end before the timeout.
                yield
    finally:
        attempt.begin(phase)
