"""The entry point of the command-line program `spanhouse`."""

import errno
from typing import Any

import click
from spanhouse_server.errors import ConfigurationError, ServerError

from spanhouse_cli.commands.alerts import alerts
from spanhouse_cli.commands.analyze import analyze
from spanhouse_cli.commands.audit import audit
from spanhouse_cli.commands.backup import backup, restore
from spanhouse_cli.commands.checks import agent, checks, nodes
from spanhouse_cli.commands.compliance import compliance
from spanhouse_cli.commands.config import config
from spanhouse_cli.commands.delete import delete
from spanhouse_cli.commands.demo import demo
from spanhouse_cli.commands.diff import diff
from spanhouse_cli.commands.explain import explain
from spanhouse_cli.commands.keys import keys
from spanhouse_cli.commands.logs import logs
from spanhouse_cli.commands.mcp import mcp
from spanhouse_cli.commands.migrate import migrate
from spanhouse_cli.commands.primary import primary, witness
from spanhouse_cli.commands.promote import promote
from spanhouse_cli.commands.quarantine import quarantine
from spanhouse_cli.commands.send_logs import send_logs
from spanhouse_cli.commands.servers import collector, query, up
from spanhouse_cli.commands.shards import shards
from spanhouse_cli.commands.status import status
from spanhouse_cli.commands.tokens import tokens
from spanhouse_cli.commands.users import users
from spanhouse_cli.commands.verify import verify
from spanhouse_cli.errors import CommandError, InvalidConfiguration

# A command exists only through this table, so the help cannot miss it.
COMMANDS_BY_TASK = {
    "Get started": (up, demo, status, config),
    "Send data": (send_logs, agent),
    "Investigate": (explain, diff, analyze, logs, mcp),
    "Monitor": (alerts, checks, nodes),
    "Manage access": (users, tokens, keys, audit, compliance),
    "Maintain data": (backup, restore, verify, delete, quarantine),
    "Run on several machines": (collector, query, promote, migrate, shards, primary, witness),
}
_OTHER_SPELLINGS = {"analyse": "analyze", "analyze": "analyse"}


class Commands(click.Group):
    """A group that lists commands by task, and shows expected errors without a stack trace."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        name_width = max(map(len, self.commands))
        for task, commands in COMMANDS_BY_TASK.items():
            rows = [(f"{command.name:{name_width}}", command.get_short_help_str(limit=80)) for command in commands]
            with formatter.section(task):
                formatter.write_dl(rows)
        formatter.write(f"\nFor the options and examples of a command, run `{ctx.command_path} COMMAND --help`.")

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except ConfigurationError as error:
            raise InvalidConfiguration(str(error)) from error
        except ServerError as error:
            raise CommandError(str(error)) from error
        except OSError as error:
            if error.errno == errno.EPIPE:  # click handles this
                raise
            message = f"cannot use {error.filename}: {error.strerror}" if error.filename else str(error)
            raise CommandError(message) from error


@click.group(
    cls=Commands,
    commands=[command for commands in COMMANDS_BY_TASK.values() for command in commands],
    context_settings={
        "help_option_names": ["-h", "--help"],
        # Click applies this to the name of a command only if there is none with that name.
        "token_normalize_func": lambda name: _OTHER_SPELLINGS.get(name, name),
    },
)
@click.version_option(package_name="spanhouse", message="spanhouse %(version)s")
def main() -> None:
    """Store and explore the traces, logs and metrics of OpenTelemetry, on ClickHouse.

    `spanhouse up` starts everything. Applications send OTLP to 127.0.0.1:4317 (gRPC) or 127.0.0.1:4318 (HTTP), and
    http://127.0.0.1:8080 shows their services.
    """
