"""What users of a release rely on: commands, options, routes, metrics and Python names, as one JSON document.

`python -m tests.compatibility.interface` prints that of the checkout, and `make release` records it as TAG.json.
"""

import inspect
import json
import os
import re
import subprocess
import sys
import tempfile
from dataclasses import is_dataclass
from functools import cache
from importlib import import_module
from importlib.metadata import entry_points
from pathlib import Path

import click
from pydantic import BaseModel
from spanhouse_agent.command.options import OPTIONS as AGENT_OPTIONS
from spanhouse_cli.main import main

from tests.support.command import running_server

# Their exports are recorded with members and arguments.
PACKAGES = (
    "spanhouse_alerting.analysis",
    "spanhouse_calls",
    "spanhouse_client",
    "spanhouse_collector",
    "spanhouse_demo",
    "spanhouse_instrumentation.measuring",
    "spanhouse_instrumentation.peers",
    "spanhouse_query",
    "spanhouse_storage",
)
# The same for names that plug-ins import or that the documentation shows.
NAMES = (
    "spanhouse_alerting.delivery.exchange.DeliveryError",
    "spanhouse_alerting.delivery.message.Message",
    "spanhouse_alerting.files.integrations.Integration",
    "spanhouse_instrumentation.privacy.logs.CensoringLogProcessor",
)
# Of the packages below these, only the exported names are recorded.
PARENT_PACKAGES = ("spanhouse_alerting", "spanhouse_collector", "spanhouse_query", "spanhouse_storage")


def interface():
    """Return the names of the public interface by category."""
    with (
        tempfile.TemporaryDirectory() as folder,
        running_server("up", Path(folder) / "data") as running,
    ):
        described = json.loads(running.get("/openapi.json")[1])
        metrics = running.get("/metrics")[1].decode()
    return {
        "commands": sorted(_commands(main, "spanhouse")),
        "options": sorted(_options()),
        "spanhouse-run": sorted(_flags("spanhouse-run") | _documented_variables()),
        "spanhouse-agent": sorted(_flags("spanhouse-agent") | _agent_commands() | set(AGENT_OPTIONS)),
        "entry points": sorted(_entry_points()),
        "routes": sorted(_routes(described)),
        "metrics": sorted(re.findall(r"^# TYPE (spanhouse\S+ \S+)", metrics, re.MULTILINE)),
        "python": sorted(set(_python_names())),
    }


def _commands(command, path):
    yield path
    for parameter in command.params:
        for name in (*parameter.opts, *parameter.secondary_opts):
            yield f"{path} {name}"
    if isinstance(command, click.Group):
        for name, below in command.commands.items():
            yield from _commands(below, f"{path} {name}")


def _options():
    output = subprocess.run([sys.executable, "-m", "spanhouse_cli", "config"], capture_output=True, text=True).stdout
    for line in output.splitlines()[1:]:
        if re.match(r"[a-z]", line):
            yield line.split()[0]


@cache
def _help(program):
    path = Path(sys.executable).with_name(program)
    environment = {**os.environ, "COLUMNS": "200"}
    return subprocess.run([path, "--help"], capture_output=True, text=True, env=environment).stdout


def _flags(program):
    listed = " ".join(line for line in _help(program).splitlines() if line.startswith("  -"))
    return set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", listed))


def _agent_commands():
    return set(re.search(r"^  \{(\S+)\}", _help("spanhouse-agent"), re.MULTILINE)[1].split(","))


def _entry_points():
    installed = entry_points()
    for group in installed.groups:
        for entry_point in installed.select(group=group):
            if entry_point.module.startswith("spanhouse_"):
                yield f"{group} {entry_point.name}"


def _documented_variables():
    """Environment variables of instrumented programs."""
    texts = [page.read_text() for page in Path("docs").rglob("instrumentation*.md")]
    return {name for text in texts for name in re.findall(r"`(SPANHOUSE_OTEL_[A-Z_]+[A-Z])`", text)}


def _routes(described):
    for path, methods in described["paths"].items():
        for method, operation in methods.items():
            yield f"{method.upper()} {path}"
            for parameter in operation.get("parameters", ()):
                yield f"{method.upper()} {path} {parameter['in']} {parameter['name']}"


def _python_names():
    for path in (*NAMES, *(name for package in PACKAGES for name in _exports(package))):
        module, _, name = path.rpartition(".")
        value = getattr(import_module(module), name)
        yield from _arguments(path, value)
        if inspect.isclass(value):
            yield from _members(path, value)
    for parent in PARENT_PACKAGES:
        directory = Path(import_module(parent).__file__).parent
        for file in directory.glob("*/**/__init__.py"):
            yield from _exports(".".join(file.parent.relative_to(directory.parent).parts))


def _exports(package):
    module = import_module(package)
    public = getattr(module, "__all__", None) or [
        name for name, value in vars(module).items() if getattr(value, "__module__", "") == package and name[0] != "_"
    ]
    return [f"{package}.{name}" for name in public]


def _members(path, own):
    if is_dataclass(own):
        yield from (f"{path}.{field}" for field in own.__dataclass_fields__ if field[0] != "_")
    foreign_base = BaseModel if issubclass(own, BaseModel) else Exception
    for name in dir(own):
        if name[0] != "_" and name not in dir(foreign_base):
            yield from _arguments(f"{path}.{name}", getattr(own, name, None))


def _arguments(path, value):
    yield path
    if callable(value):
        try:
            parameters = inspect.signature(value).parameters
        except (TypeError, ValueError):
            return
        for name in parameters:
            if name != "self":
                yield f"{path}({name})"


if __name__ == "__main__":
    json.dump(interface(), sys.stdout, indent=1)
    print()
