"""Command-line flags for Spanhouse's configuration options."""

import functools
import os
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path
from typing import Any

import click
from spanhouse_server.configuration.loading import load
from spanhouse_server.configuration.options import Option
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.configuration.sources import CONFIG_VARIABLE, TOKEN_VARIABLE
from spanhouse_server.configuration.span_roles import SPAN_ROLES
from spanhouse_server.errors import ConfigurationError

from spanhouse_cli.errors import InvalidConfiguration
from spanhouse_cli.server_url import URL_VARIABLE, CommandConfiguration, option_variables, parse_url

CONFIG_HELP = f"YAML file with options; environment variables and flags override it.  [env: {CONFIG_VARIABLE}]"
_URL_HELP = f"A Spanhouse on another machine. Its API token is in {TOKEN_VARIABLE}.  [env: {URL_VARIABLE}]"
# What `--help` shows of the commands that have many options.
COMMON_STORE_OPTIONS = ("data_dir", "http", "store", "store_user", "store_password_file", "store_database")
COMMON_SERVER_OPTIONS = (
    *COMMON_STORE_OPTIONS,
    *("otlp_grpc", "otlp_http", "access", "sender_access", "tls_cert", "tls_key"),
    *("retention_spans", "retention_logs", "max_data_size", "alerting_file", "log_level"),
)


def _show_full_help(ctx: click.Context, _flag: click.Parameter, is_set: bool) -> None:
    if is_set and not ctx.resilient_parsing:
        ctx.meta["help_all"] = True
        click.echo(ctx.get_help())
        ctx.exit()


_HELP_ALL = click.Option(
    ["--help-all"], is_flag=True, is_eager=True, expose_value=False, callback=_show_full_help, help="Show all options."
)


def _is_short_help(ctx: click.Context) -> bool:
    return _HELP_ALL in ctx.command.params and not ctx.meta.get("help_all")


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
        if _is_short_help(ctx):
            formatter.write(f"\nFor all options in detail, run `{ctx.command_path} --help-all`.")


class CommandGroup(click.Group):
    """A group of click commands whose help ends with examples of all its commands."""

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        _write_examples(formatter, self.commands.values())


def _write_examples(formatter: click.HelpFormatter, commands: Iterable[click.Command]) -> None:
    with formatter.section("Examples"):
        for command in commands:
            formatter.write("".join(f"  {line}\n" for line in (command.epilog or "").strip().splitlines()))


class OptionFlag(click.Option):
    def __init__(self, option: Option, *, is_common: bool, is_repeatable: bool) -> None:
        super().__init__(
            [f"{option.flag}/{option.flag_for('false')}" if option.is_switch else option.flag],
            metavar=None if option.is_switch else option.type.metavar,
            type=bool if option.is_switch else str,
            default=None,
            multiple=is_repeatable or option.type is SPAN_ROLES,
            help=f"{option.description}  [env: {option.env}; default: {option.default or 'none'}]",
        )
        self.group = option.group
        self.is_common = is_common
        first_sentence = option.description.partition(". ")[0].removesuffix(".")
        self.summary = f"{first_sentence}.  [default: {option.default}]" if option.default else f"{first_sentence}."

    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        # Not `hidden`, because the shell does not complete hidden flags.
        record = super().get_help_record(ctx)
        if record and _is_short_help(ctx):
            return (record[0], self.summary) if self.is_common else None
        return record


def with_configuration(
    *,
    only: Collection[str] = tuple(OPTIONS),
    exclude: Collection[str] = (),
    common: Collection[str] = (),
    repeatable: str | None = None,
    takes_url: bool = False,
) -> Callable[..., Any]:
    """Return a decorator for click commands that adds `--config` and flags for the options in `only` but not `exclude`.

    The command gets the loaded configuration as its first argument. If the flag of the option `repeatable` is given
    several times, it gets a further configuration for each further value. With `common`, `--help` shows only these
    options with their first sentence, and `--help-all` shows all. takes_url: whether to add `--url`.
    """
    names = [name for name in only if name not in exclude and OPTIONS[name].has_flag]

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(function)
        def command(config: Path | None, **values: Any) -> Any:
            variants = [{repeatable: value} for value in values.pop(repeatable)] if repeatable else []
            flags = {name: _to_text(values.pop(name, None)) for name in names}
            if takes_url and "://" in (flags["http"] or "") and values["url"] is None:
                values["url"], flags["http"] = flags["http"], None
            url = _select_url(values.pop("url"), flags, config) if takes_url else ""
            try:
                configurations = [load(flags | variant, config, option_variables()) for variant in variants or [{}]]
            except ConfigurationError as error:
                raise InvalidConfiguration(f"invalid configuration\n\n{error}") from error
            return function(*(CommandConfiguration(c.settings, c.origins, c.file, url) for c in configurations), **values)

        parameters = [
            OptionFlag(OPTIONS[name], is_common=name in common, is_repeatable=name == repeatable) for name in names
        ]
        help_flags = [_HELP_ALL] if common else []
        if takes_url:
            click.option("--url", metavar="URL", help=_URL_HELP)(command)
        own_parameters = getattr(command, "__click_params__", [])
        command.__click_params__ = [*help_flags, *reversed(parameters), *own_parameters]  # type: ignore[attr-defined]  # where click's decorators keep them, last first
        return click.option("--config", type=click.Path(path_type=Path), metavar="FILE", help=CONFIG_HELP)(command)

    return decorate


def _select_url(url_flag: str | None, flags: Mapping[str, str | None], config: Path | None) -> str:
    """Return the URL in the flag, or else that in the environment unless other flags select a Spanhouse."""
    other_flags = [OPTIONS[name].flag for name in ("data_dir", "http", "store") if flags.get(name) is not None]
    if url_flag is not None and other_flags:
        raise click.UsageError(f"a URL cannot be combined with {other_flags[0]}")
    if url_flag is None and (other_flags or config or not os.environ.get(URL_VARIABLE)):
        return ""
    try:
        return parse_url(os.environ[URL_VARIABLE] if url_flag is None else url_flag)
    except ValueError as error:
        raise InvalidConfiguration(f"{URL_VARIABLE if url_flag is None else '--url'}: {error}") from None


def _to_text(value: str | bool | tuple[str, ...] | None) -> str | None:
    if isinstance(value, tuple):  # the rules of a repeated flag add up
        return ",".join(value) or None
    return str(value).lower() if isinstance(value, bool) else value
