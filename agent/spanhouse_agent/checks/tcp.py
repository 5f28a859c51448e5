"""The checks `tcp` and `tls`."""

from __future__ import annotations

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import connect, parse_endpoint
from spanhouse_agent.checks.failure import Failure

_QUOTED_CHARACTERS = 60


async def check_tcp(attempt: Attempt) -> None:
    check = attempt.check
    host, port = parse_endpoint(check.target, 443 if check.type == "tls" else None)
    expected = check.expect.reads.encode()
    async with connect(attempt, host, port, tls=check.tls or check.type == "tls") as connection:
        if check.writes or expected:
            attempt.begin("processing")
            await connection.send(check.writes.encode())
        received = b""
        while not received.startswith(expected):
            if not expected.startswith(received):
                start = received.decode(errors="replace")[:_QUOTED_CHARACTERS]
                raise Failure("content", f"the response starts with {start!r}, not with {check.expect.reads!r}")
            if not (data := await connection.receive()):
                raise Failure("closed", f"{attempt.peer} closed the connection before it sent {check.expect.reads!r}")
            received += data
