"""Command-line flags for Spanhouse's configuration options."""

import functools
import os
from collections.abc import Callable, Collection, Iterable, Mapping
from difflib import get_close_matches
from pathlib import Path
from typing import Any

import click
from spanhouse_server.configuration.loading import load
from spanhouse_server.configuration.options import Option
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.configuration.sources import CONFIG_VARIABLE, TOKEN_VARIABLE, URL_VARIABLE
from spanhouse_server.configuration.span_roles import SPAN_ROLES
from spanhouse_server.errors import ConfigurationError

from spanhouse_cli.errors import InvalidConfiguration
from spanhouse_cli.server_url import CommandConfiguration, parse_url

CONFIG_HELP = f"YAML file with options; environment variables and flags override it.  [env: {CONFIG_VARIABLE}]"
_SELECTING_VARIABLES = ("SPANHOUSE_DATA_DIR", "SPANHOUSE_HTTP", "SPANHOUSE_STORE")
_URL_HELP = f"A Spanhouse on another machine. Its API token is in {TOKEN_VARIABLE}.  [env: {URL_VARIABLE}]"
# What `--help` shows of the commands that have many options.
COMMON_STORE_OPTIONS = ("data_dir", "http", "store", "store_user", "store_password_file", "store_database")
COMMON_SERVER_OPTIONS = (
    *COMMON_STORE_OPTIONS,
    *("otlp_grpc", "otlp_http", "access", "sender_access", "tls_cert", "tls_key"),
    *("retention_spans", "retention_logs", "max_data_size", "alerting_file", "log_level"),
)
# Less similar names mislead: `dashboards` and `shards` have 0.75.
_MIN_SIMILARITY = 0.8


def _show_full_help(ctx: click.Context, _flag: click.Parameter, is_set: bool) -> None:
    if is_set and not ctx.resilient_parsing:
        ctx.meta["help_all"] = True
        click.echo(ctx.get_help())
        ctx.exit()


HELP_ALL = click.Option(
    ["--help-all"],
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_show_full_help,
    help="Show the full help.",
)


def is_short_help(ctx: click.Context) -> bool:
    return HELP_ALL in ctx.command.params and not ctx.meta.get("help_all")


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
        if is_short_help(ctx):
            formatter.write(f"\nFor all options in detail, run `{ctx.command_path} --help-all`.")


class CommandGroup(click.Group):
    """A group of click commands whose help ends with examples of all its commands."""

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        try:
            return super().resolve_command(ctx, args)
        except click.NoSuchCommand:
            names = " or ".join(f"`{ctx.command_path} {name}`" for name in self.suggest(args[0].lower()))
            listing = f"`{ctx.command_path} {'--help' if ctx.parent else '--help-all'}` lists all commands."
            advice = f"Did you mean {names}?" if names else listing
            raise click.UsageError(f"No such command {args[0]!r}. {advice}", ctx) from None

    def suggest(self, word: str) -> list[str]:
        """Return the commands that begin with a word, or of which it is a misspelling."""
        similar = get_close_matches(word, self.commands, cutoff=_MIN_SIMILARITY)
        others = [name for name in self.commands if name.startswith(word) or sorted(name) == sorted(word)]
        return list(dict.fromkeys([*similar, *others]))[:3] if word else []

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
        if record and is_short_help(ctx):
            return (record[0], self.summary) if self.is_common else None
        return record


def with_time_range(function: Callable[..., None]) -> Callable[..., None]:
    """Add the flags `--from`, `--to` and `--environment`."""
    start = click.option("--from", "from_", metavar="TIME", help="Start of the time range.  [default: now-1h]")
    end = click.option("--to", metavar="TIME", help="End of the time range.  [default: now]")
    environment = click.option("--environment", metavar="NAME", help="Only this environment.  [default: all]")
    return start(end(environment(function)))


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
                configurations = [load(flags | variant, config) for variant in variants or [{}]]
            except ConfigurationError as error:
                raise InvalidConfiguration(f"invalid configuration\n\n{error}") from error
            return function(
                *(CommandConfiguration(c.settings, c.origins, c.file, url) for c in configurations), **values
            )

        parameters = [
            OptionFlag(OPTIONS[name], is_common=name in common, is_repeatable=name == repeatable) for name in names
        ]
        help_flags = [HELP_ALL] if common else []
        if takes_url:
            click.option("--url", metavar="URL", help=_URL_HELP)(command)
        own_parameters = getattr(command, "__click_params__", [])
        command.__click_params__ = [*help_flags, *reversed(parameters), *own_parameters]  # type: ignore[attr-defined]  # where click's decorators keep them, last first
        return click.option("--config", type=click.Path(path_type=Path), metavar="FILE", help=CONFIG_HELP)(command)

    return decorate


def _select_url(url_flag: str | None, flags: Mapping[str, str | None], config: Path | None) -> str:
    """Return the URL in the flag, or else that in the environment unless other flags select a Spanhouse."""
    selectors = [option for name, option in OPTIONS.items() if name in ("data_dir", "http") or name.startswith("store")]
    other_flags = [option.flag for option in selectors if flags.get(option.name) is not None]
    if url_flag is not None and other_flags:
        raise click.UsageError(f"a URL cannot be combined with {other_flags[0]}")
    if url_flag is None and (other_flags or config or not os.environ.get(URL_VARIABLE)):
        return ""
    other_variables = [name for name in (*_SELECTING_VARIABLES, CONFIG_VARIABLE) if os.environ.get(name)]
    if url_flag is None and other_variables:
        raise InvalidConfiguration(
            f"both {URL_VARIABLE} and {other_variables[0]} select a Spanhouse; choose one with --url or --data-dir"
        )
    try:
        return parse_url(os.environ[URL_VARIABLE] if url_flag is None else url_flag)
    except ValueError as error:
        raise InvalidConfiguration(f"{URL_VARIABLE if url_flag is None else '--url'}: {error}") from None


def _to_text(value: str | bool | tuple[str, ...] | None) -> str | None:
    if isinstance(value, tuple):  # the rules of a repeated flag add up
        return ",".join(value) or None
    return str(value).lower() if isinstance(value, bool) else value
