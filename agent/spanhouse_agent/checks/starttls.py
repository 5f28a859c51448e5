"""The dialogues after which a server begins TLS on a plain connection, and those that end the session."""

from __future__ import annotations

import re

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection
from spanhouse_agent.checks.failure import Failure

_QUOTED_CHARACTERS = 100
_LAST_NUMBERED_LINE = r"(?!\d{3}-)"
# What to send, a pattern for the last line of the reply, and how that line must begin.
_DIALOGUES = {
    "smtp": [
        ("", _LAST_NUMBERED_LINE, "220"),
        ("EHLO spanhouse-agent.invalid\r\n", _LAST_NUMBERED_LINE, "250"),
        ("STARTTLS\r\n", _LAST_NUMBERED_LINE, "220"),
    ],
    "imap": [("", "", "* OK"), ("a STARTTLS\r\n", r"(?!\* )", "A OK")],
    "pop3": [("", "", "+OK"), ("STLS\r\n", "", "+OK")],
    "ftp": [("", r"\d{3}(?!-)", "220"), ("AUTH TLS\r\n", r"\d{3}(?!-)", "234")],
}
QUIT_COMMANDS = {
    "smtp": ("QUIT\r\n", _LAST_NUMBERED_LINE, "2"),
    "imap": ("b LOGOUT\r\n", r"(?!\* )", "B OK"),
    "pop3": ("QUIT\r\n", "", "+OK"),
    "ftp": ("QUIT\r\n", r"\d{3}(?!-)", "2"),
}
_POSTGRES_SSL_REQUEST = (8).to_bytes(4) + (80_877_103).to_bytes(4)


async def request_tls(connection: Connection, attempt: Attempt) -> None:
    protocol = attempt.check.starttls
    if protocol == "postgres":
        await connection.send(_POSTGRES_SSL_REQUEST)
        if await connection.read_exactly(1) != b"S":
            raise Failure("tls", f"{attempt.peer} does not offer TLS for PostgreSQL")
        return
    if protocol not in _DIALOGUES:
        raise Failure("unsupported", f"this version of the agent has no STARTTLS for {protocol!r}")
    for command, last_line, success in _DIALOGUES[protocol]:
        await send_command(connection, attempt, command, last_line, success)


async def send_command(connection: Connection, attempt: Attempt, command: str, last_line: str, success: str) -> None:
    """Raise a Failure unless the server accepts a command. An empty one reads the greeting."""
    await connection.send(command.encode())
    while not re.match(last_line, line := await connection.read_line()):
        pass
    if not line.upper().startswith(success):
        reply, protocol = repr(line[:_QUOTED_CHARACTERS]), attempt.check.starttls
        if command:
            raise Failure("tls", f"{attempt.peer} answers {command.strip()} with {reply}")
        raise Failure("protocol", f"{attempt.peer} greets with {reply}, not like a ready {protocol.upper()} server")
