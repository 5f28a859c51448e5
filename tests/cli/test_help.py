import subprocess
import sys
from importlib.metadata import version

import pytest
from click.testing import CliRunner
from spanhouse_cli.main import main
from spanhouse_server.configuration.settings import OPTIONS

COMMANDS = [
    *("up", "demo", "status", "explain", "analyze", "logs", "send-logs", "alerts", "checks", "nodes", "primary"),
    *("users", "tokens", "audit", "backup", "restore", "verify", "delete", "mcp"),
    *("config", "migrate", "promote", "shards", "keys", "quarantine", "collector", "query", "agent", "witness"),
]


def help_text(*command):
    result = CliRunner().invoke(main, [*command, "--help"], terminal_width=200)
    assert result.exit_code == 0
    return result.output


def test_commands_are_listed_in_order_of_use():
    assert [line.split()[0] for line in help_text().partition("Commands:\n")[2].splitlines()] == COMMANDS


def test_descriptions_of_commands_are_complete():
    assert "..." not in CliRunner().invoke(main, ["--help"], terminal_width=80).output.partition("Commands:\n")[2]


@pytest.mark.parametrize("command", ["up", "config"])
def test_help_has_every_option_with_its_variable_and_default(command):
    text = " ".join(help_text(command).split())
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
    words = help_text(command).split()
    assert [flag for flag in flags if flag not in words] == []
    assert [flag for flag in missing_flags if flag in words] == []


@pytest.mark.parametrize("command", [name for name in COMMANDS if name != "agent"])  # the agent has its own help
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
