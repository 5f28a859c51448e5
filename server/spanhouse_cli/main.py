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
from spanhouse_cli.commands.dashboards import dashboards
from spanhouse_cli.commands.delete import delete
from spanhouse_cli.commands.demo import demo
from spanhouse_cli.commands.diff import diff
from spanhouse_cli.commands.explain import explain
from spanhouse_cli.commands.export import export
from spanhouse_cli.commands.keys import keys
from spanhouse_cli.commands.logs import logs
from spanhouse_cli.commands.mcp import mcp
from spanhouse_cli.commands.migrate import migrate
from spanhouse_cli.commands.primary import primary, witness
from spanhouse_cli.commands.promote import promote
from spanhouse_cli.commands.quarantine import quarantine
from spanhouse_cli.commands.send_logs import send_logs
from spanhouse_cli.commands.servers import collector, query, up
from spanhouse_cli.commands.services import services
from spanhouse_cli.commands.shards import shards
from spanhouse_cli.commands.sql import sql
from spanhouse_cli.commands.status import status
from spanhouse_cli.commands.tokens import tokens
from spanhouse_cli.commands.trace import trace
from spanhouse_cli.commands.traces import traces
from spanhouse_cli.commands.users import users
from spanhouse_cli.commands.verify import verify
from spanhouse_cli.errors import CommandError, InvalidConfiguration
from spanhouse_cli.flags import HELP_ALL, CommandGroup, is_short_help

# A command exists only through this table, so the help cannot miss it.
COMMANDS_BY_TASK = {
    "Get started": (up, demo, status, config),
    "Send data": (send_logs, agent),
    "Read data": (services, traces, trace, logs, analyze, sql, export),
    "Investigate": (explain, diff, mcp),
    "Monitor": (alerts, checks, nodes, dashboards),
    "Manage access": (users, tokens, keys, audit, compliance),
    "Maintain data": (backup, restore, verify, delete, quarantine),
    "Run on several machines": (collector, query, promote, migrate, shards, primary, witness),
}
# `--help` shows these on one screen, which has room for twelve.
COMMON_COMMANDS = (up, demo, status, *COMMANDS_BY_TASK["Read data"], explain, diff)
# What other programs call the same task.
_SUGGESTIONS = {
    **dict.fromkeys(("start", "run", "serve", "server"), "up"),
    **dict.fromkeys(("search", "spans"), "traces"),
    "errors": "traces 'status = error'",
    "tail": "logs --follow",
    "hosts": "nodes",
    "incidents": "alerts list",
    "apply": "dashboards apply",
    "help": "--help",
    "version": "--version",
}
_OTHER_SPELLINGS = {"analyse": "analyze", "analyze": "analyse"}


class Commands(CommandGroup):
    """A group that lists commands by task, and shows expected errors without a stack trace."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        sections = {"Common commands": COMMON_COMMANDS} if is_short_help(ctx) else COMMANDS_BY_TASK
        if not is_short_help(ctx):
            click.Command.format_options(self, ctx, formatter)
        name_width = max(map(len, self.commands))
        for title, commands in sections.items():
            rows = [(f"{command.name:{name_width}}", command.get_short_help_str(limit=80)) for command in commands]
            with formatter.section(title):
                formatter.write_dl(rows)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        formatter.write("\n")
        if is_short_help(ctx):
            formatter.write(f"For all {len(self.commands)} commands, run `{ctx.command_path} --help-all`.\n")
        formatter.write(f"For the options and examples of a command, run `{ctx.command_path} COMMAND --help`.")

    def suggest(self, word: str) -> list[str]:
        return [_SUGGESTIONS[word]] if word in _SUGGESTIONS else super().suggest(word)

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
    params=[HELP_ALL],
    context_settings={
        "help_option_names": ["-h", "--help"],
        # Click applies this to the name of a command only if there is none with that name.
        "token_normalize_func": lambda name: _OTHER_SPELLINGS.get(name, name),
    },
)
@click.version_option(package_name="spanhouse", message="spanhouse %(version)s")
def main() -> None:
    """Store and explore OpenTelemetry's traces, logs and metrics, on ClickHouse.

    After `spanhouse up`, applications send OTLP to 127.0.0.1:4317 (gRPC) or 127.0.0.1:4318 (HTTP), and
    http://127.0.0.1:8080 shows their services.
    """
