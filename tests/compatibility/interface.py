"""What the manual shows: commands, options, routes, metrics and Python names, as one JSON document.

`python -m tests.compatibility.interface` prints that of the checkout, and `make release` saves it as interface.json.
"""

import inspect
import json
import os
import re
import subprocess
import sys
import tempfile
from functools import cache
from importlib import import_module
from importlib.metadata import entry_points
from pathlib import Path

import click
from annotationlib import Format
from spanhouse_agent.command.options import OPTIONS as AGENT_OPTIONS
from spanhouse_cli.main import main

from tests.support.command import running_server

# The modules that the manual tells users to import.
MODULES = (
    "spanhouse_alerting.analysis",
    "spanhouse_alerting.delivery.exchange",
    "spanhouse_alerting.delivery.http",
    "spanhouse_alerting.delivery.message",
    "spanhouse_alerting.files.integrations",
    "spanhouse_client",
    "spanhouse_instrumentation.measuring",
    "spanhouse_instrumentation.peers",
    "spanhouse_instrumentation.privacy.logs",
    "spanhouse_instrumentation.privacy.setup",
    "spanhouse_instrumentation.settings",
)
# The manual shows the members of these results without naming their classes.
RESULT_CLASSES = {"Arrival", "ClockOffset", "Rows", "TemporarySpanhouse", "Trace"}
CHAPTERS = ("start", "guides", "operate", "reference")
# The manual links to it as the example of a plug-in.
EXAMPLE_RECEIVER = "spanhouse_alerting.receivers.teams"


def interface():
    """Return the names that the checkout offers, by category. The manual shows only some of its Python names."""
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
        "python": sorted({name for module in MODULES for name in _python_names(module)}),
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


def select_shown_names():
    """Return the Python names whose parts all occur in the code of the pages that name their module.

    `spanhouse_client.Spanhouse.traces(limit)` needs the words `Spanhouse`, `traces` and `limit`.
    """
    pages = [page.read_text("utf-8") for chapter in CHAPTERS for page in Path("docs", chapter).rglob("*.md")]
    samples = [" ".join(re.findall(r"```.*?```|`.*?`", page, re.DOTALL)) for page in pages]
    samples.append(inspect.getsource(import_module(EXAMPLE_RECEIVER)))
    names = set()
    for module in MODULES:
        words = {word for code in samples if module in code for word in re.findall(r"\w+", code)}
        for name in _python_names(module):
            if (words | RESULT_CLASSES).issuperset(re.findall(r"\w+", name.removeprefix(module))):
                names.add(name)
    return sorted(names)


def _python_names(module):
    """Yield the exports of a module, with their members and arguments."""
    members = vars(import_module(module))
    defined = (name for name, value in members.items() if getattr(value, "__module__", "") == module)
    for name in members.get("__all__") or (name for name in defined if name[0] != "_"):
        yield from _arguments(f"{module}.{name}", members[name])
        if inspect.isclass(members[name]):
            yield from _members(f"{module}.{name}", members[name])


def _members(path, cls):
    for base in cls.__mro__:
        if base.__module__.startswith("spanhouse_"):
            for name in (*vars(base), *inspect.get_annotations(base, format=Format.STRING)):
                if name[0] != "_":
                    yield from _arguments(f"{path}.{name}", getattr(cls, name, None))


def _arguments(path, value):
    yield path
    if callable(value):
        try:
            parameters = inspect.signature(value, annotation_format=Format.STRING).parameters
        except (TypeError, ValueError):
            return
        for name in parameters:
            if name != "self":
                yield f"{path}({name})"


if __name__ == "__main__":
    json.dump(interface() | {"python": select_shown_names()}, sys.stdout, indent=1)
    print()
