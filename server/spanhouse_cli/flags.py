"""Command-line flags for Spanhouse's configuration options."""

from __future__ import annotations

import functools
from collections.abc import Callable, Collection, Iterable
from pathlib import Path
from typing import Any

import click
from spanhouse_server.configuration.loading import load
from spanhouse_server.configuration.options import Option
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.configuration.sources import CONFIG_VARIABLE
from spanhouse_server.errors import ConfigurationError

from spanhouse_cli.errors import InvalidConfiguration

CONFIG_HELP = f"YAML file with options; environment variables and flags override it.  [env: {CONFIG_VARIABLE}]"


class GroupedCommand(click.Command):
    """A click command whose help lists its own flags, and then those of configuration options in groups."""

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        sections: dict[str, list[tuple[str, str]]] = {"Options": []}
        for parameter in self.get_params(ctx):
            if isinstance(parameter, click.Option) and (record := parameter.get_help_record(ctx)):
                sections.setdefault(getattr(parameter, "group", "Options"), []).append(record)
        for title, records in sections.items():
            with formatter.section(title):
                formatter.write_dl(records, col_max=26)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        _write_examples(formatter, [self])


class CommandGroup(click.Group):
    """A group of click commands whose help ends with examples of all its commands."""

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        _write_examples(formatter, self.commands.values())


def _write_examples(formatter: click.HelpFormatter, commands: Iterable[click.Command]) -> None:
    with formatter.section("Examples"):
        for command in commands:
            formatter.write("".join(f"  {line}\n" for line in (command.epilog or "").strip().splitlines()))


class OptionFlag(click.Option):
    def __init__(self, option: Option, *, is_repeatable: bool = False) -> None:
        super().__init__(
            [f"{option.flag}/{option.flag_for('false')}" if option.is_switch else option.flag],
            metavar=None if option.is_switch else option.type.metavar,
            type=bool if option.is_switch else str,
            default=None,
            multiple=is_repeatable,
            help=f"{option.description}  [env: {option.env}; default: {option.default or 'none'}]",
        )
        self.group = option.group


def with_configuration(
    *, only: Collection[str] = tuple(OPTIONS), exclude: Collection[str] = (), repeatable: str | None = None
) -> Callable[..., Any]:
    """Return a decorator for click commands that adds `--config` and flags for the options in `only` but not `exclude`.

    The command gets the loaded configuration as its first argument. If the flag of the option `repeatable` is given
    several times, it gets a further configuration for each further value.
    """
    names = [name for name in only if name not in exclude and OPTIONS[name].has_flag]

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def command(config: Path | None, **values: Any) -> Any:
            variants = [{repeatable: value} for value in values.pop(repeatable)] if repeatable else []
            flags = {name: _to_text(values.pop(name, None)) for name in names}
            try:
                configurations = [load(flags | variant, config) for variant in variants or [{}]]
            except ConfigurationError as error:
                raise InvalidConfiguration(f"invalid configuration\n\n{error}") from error
            return function(*configurations, **values)

        parameters = [OptionFlag(OPTIONS[name], is_repeatable=name == repeatable) for name in names]
        command.__click_params__ = [*reversed(parameters), *getattr(command, "__click_params__", [])]  # type: ignore[attr-defined]  # where click's decorators keep them
        return click.option("--config", type=click.Path(path_type=Path), metavar="FILE", help=CONFIG_HELP)(command)

    return decorate


def _to_text(value: str | bool | None) -> str | None:
    return str(value).lower() if isinstance(value, bool) else value
