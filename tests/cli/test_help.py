import pkgutil
import re
import subprocess
import sys
from importlib import import_module
from importlib.metadata import version

import click
import pytest
from click.testing import CliRunner
from spanhouse_cli import commands
from spanhouse_cli.flags import COMMON_SERVER_OPTIONS
from spanhouse_cli.main import main
from spanhouse_server.configuration.settings import OPTIONS


def commands_below(group, *path):
    for name, command in group.commands.items():
        yield (*path, name), command
        if isinstance(command, click.Group):
            yield from commands_below(command, *path, name)


# The agent has its own help.
COMMANDS = {" ".join(path): command for path, command in commands_below(main) if path != ("agent",)}


def help_text(command, flag="--help", width=78):
    """Return the help. Click leaves two of 80 columns empty."""
    result = CliRunner().invoke(main, [*command.split(), flag], prog_name="spanhouse", terminal_width=width)
    assert result.exit_code == 0
    return result.output


def flags_of(command):
    return {flag for parameter in COMMANDS[command].params for flag in parameter.opts if flag.startswith("--")}


def listed_flags(text):
    return set(re.findall(r"^  (?:-[a-z], )?(--[a-z-]+)", text.partition("Options:")[2], re.MULTILINE)) - {"--help"}


def test_every_command_is_listed_under_exactly_one_task():
    modules = [import_module(f"{commands.__name__}.{info.name}") for info in pkgutil.iter_modules(commands.__path__)]
    defined = {value for module in modules for value in vars(module).values() if isinstance(value, click.Command)}
    subcommands = {command for path, command in commands_below(main) if len(path) > 1}

    sections = help_text("", "--help-all").partition("Get started:\n")[2]
    names = re.findall(r"^  ([a-z-]+)", sections, re.MULTILINE)

    assert names[:2] == ["up", "demo"]
    assert sorted(names) == sorted(command.name for command in defined - subcommands)


def test_descriptions_of_commands_are_complete_and_fit_one_line():
    descriptions = re.findall(r"^  [a-z][a-z-]+  +(.+)", help_text("", "--help-all"), re.MULTILINE)
    assert len(descriptions) == len(main.commands)
    assert [text for text in descriptions if not re.search(r"[^.]\.$", text)] == []


def test_common_commands_fit_one_screen():
    text = help_text("")
    assert len(text.splitlines()) <= 24
    assert {"up", "services", "traces", "trace", "logs"} <= set(re.findall(r"^  ([a-z]+)  ", text, re.MULTILINE))
    assert "`spanhouse --help-all`" in text


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ("stauts", "Did you mean `spanhouse status`?"),
        ("lgos", "Did you mean `spanhouse logs`?"),
        ("dashboard", "Did you mean `spanhouse dashboards`?"),
        ("Serv", "Did you mean `spanhouse services`?"),
        ("tail", "Did you mean `spanhouse logs --follow`?"),
        ("users lsit", "Did you mean `spanhouse users list`?"),
        ("boards", "`spanhouse --help-all` lists all commands."),
        ("servers-of", "`spanhouse --help-all` lists all commands."),
        ("users reset", "`spanhouse users --help` lists all commands."),
    ],
)
def test_only_likely_commands_are_suggested(arguments, advice):
    result = CliRunner().invoke(main, arguments.split(), prog_name="spanhouse")
    assert (result.exit_code, result.output.endswith(f"'. {advice}\n")) == (2, True)


def test_query_with_a_statement_points_to_sql():
    result = CliRunner().invoke(main, ["query", "select 1"])
    assert (result.exit_code, "`spanhouse sql`" in result.output) == (2, True)


def test_help_of_every_command_has_at_most_80_lines():
    lengths = {command: len(help_text(command).splitlines()) for command in COMMANDS}
    assert {command: length for command, length in lengths.items() if length > 80} == {}


@pytest.mark.parametrize("command", COMMANDS)
def test_help_lists_all_flags_or_ends_with_the_command_that_does(command):
    text = help_text(command)
    if listed_flags(text) != flags_of(command):
        assert text.endswith(f"run `spanhouse {command} --help-all`.\n")
        text = help_text(command, "--help-all")
    assert listed_flags(text) == flags_of(command)


def test_short_help_explains_the_flags_of_its_examples():
    for name, command in COMMANDS.items():
        example_flags = set(re.findall(r"--[a-z-]+", command.epilog or "")) & flags_of(name)
        assert example_flags <= listed_flags(help_text(name)), name


def test_short_help_has_the_common_options_with_first_sentence_and_default():
    text = help_text("up", "-h", width=200)
    common_flags = {OPTIONS[name].flag for name in COMMON_SERVER_OPTIONS}
    assert listed_flags(text) == {*common_flags, "--config", "--help-all"}
    assert "  How long spans are stored.  [default: 7d]\n" in text


def test_full_help_needs_no_arguments_or_valid_configuration():
    result = CliRunner().invoke(main, ["restore", "--config", "missing.yaml", "--help-all"])
    assert (result.exit_code, "--retention-days" in result.output) == (0, True)


def test_flag_that_short_help_omits_is_accepted_suggested_and_completed():
    assert "--query-timeout" not in help_text("config")

    accepted = CliRunner().invoke(main, ["config", "--query-timeout", "31s"])
    assert re.search(r"^query_timeout +31s", accepted.output, re.MULTILINE)

    misspelt = CliRunner().invoke(main, ["config", "--query-timeuot", "31s"])
    assert (misspelt.exit_code, "--query-timeout" in misspelt.output) == (2, True)

    line = "spanhouse config --help-all --query-ti"
    variables = {"_SPANHOUSE_COMPLETE": "bash_complete", "COMP_WORDS": line, "COMP_CWORD": "3"}
    assert CliRunner().invoke(main, prog_name="spanhouse", env=variables).output == "plain,--query-timeout\n"


@pytest.mark.parametrize("command", ["up", "config"])
def test_full_help_has_every_option_with_its_variable_and_default(command):
    text = " ".join(help_text(command, "--help-all", width=200).split())
    for option in OPTIONS.values():
        if option.has_flag:
            assert option.flag in text
            assert f"[env: {option.env}; default: {option.default or 'none'}]" in text


@pytest.mark.parametrize(
    ("command", "flags", "missing_flags"),
    [
        ("collector", ["--data-dir", "--store", "--max-body", "--otlp-grpc"], ["--query-timeout", "--engine-memory"]),
        ("query", ["--http", "--store", "--query-timeout"], ["--data-dir", "--otlp-grpc", "--max-body"]),
        ("migrate", ["--data-dir", "--store", "--check"], ["--http", "--query-timeout"]),
        ("status", ["--data-dir", "--http", "--json"], ["--store", "--otlp-grpc"]),
        ("demo", ["--up", "--data-dir", "--http", "--journeys", "--rate"], ["--max-body"]),
    ],
)
def test_commands_have_only_flags_that_they_use(command, flags, missing_flags):
    assert set(flags) <= flags_of(command)
    assert flags_of(command).isdisjoint(missing_flags)


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_has_examples(command):
    assert f"spanhouse {command}" in help_text(command).partition("Examples:\n")[2]


def test_password_has_no_flag():
    result = CliRunner().invoke(main, ["up", "--store-password", "hunter2"])
    assert result.exit_code == 2
    assert "--store-password-file" in result.output


def test_similar_flag_is_suggested():
    result = CliRunner().invoke(main, ["up", "--data-dri", "x"])
    assert (result.exit_code, "--data-dir" in result.output) == (2, True)


def test_version_is_printed():
    assert CliRunner().invoke(main, ["--version"]).output == f"spanhouse {version('spanhouse')}\n"


def test_help_does_not_import_heavy_packages():
    program = (
        "import sys\nfrom click.testing import CliRunner\nfrom spanhouse_cli.main import main\n"
        "CliRunner().invoke(main, ['up', '--help'])\n"
        "heavy = ('chdb', 'clickhouse_connect', 'grpc', 'numpy', 'pydantic', 'uvicorn', 'yaml')\n"
        "print([name for name in heavy if name in sys.modules])"
    )
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, text=True).stdout == "[]\n"


@pytest.mark.parametrize(("command", "spelling"), [("analyze", "analyse"), ("alerts analyse", "alerts analyze")])
def test_both_spellings_name_the_same_command(command, spelling):
    assert help_text(spelling) == help_text(command)
