"""Errors that end a command of `spanhouse` with a message instead of a stack trace."""

from pathlib import Path

import click
from spanhouse_server.terminal import escape_control_characters


class CommandError(click.ClickException):
    """Error that ends a command with a message and exit code 1."""

    def format_message(self) -> str:
        return escape_control_characters(self.message, keep_newlines=True)


class InvalidConfiguration(CommandError):
    """Error for invalid configuration options or command-line arguments. Ends the command with exit code 2."""

    exit_code = 2


class InvalidRequest(CommandError):
    """The server rejects the content of a request. detail: its reason, without the URL."""

    def __init__(self, message: str, detail: str) -> None:
        super().__init__(message)
        self.detail = detail


class Conflict(CommandError):
    """The server cannot do something in its current state."""


class NotAllowed(CommandError):
    """Error for a request that lacks credentials or a role."""


def not_running(data_dir: Path, address_flag: str) -> CommandError:
    """Return the error for a data directory without a running server. address_flag: flag that the message suggests."""
    return CommandError(
        f"no Spanhouse runs on {data_dir}: there is no spanhouse.json in it. Start one with `spanhouse up --data-dir "
        f"{data_dir}`, or give the address of another one with {address_flag}"
    )
