"""Detection of the program that this process runs, from its command line."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import PurePath

_APPLICATION = re.compile(r"[A-Za-z_][\w.]*:[A-Za-z_][\w.]*(\(.*\))?")
_MODULE = re.compile(r"[A-Za-z_]\w*(\.[A-Za-z_]\w*)*")
_APPLICATION_OPTIONS = ("-A", "--app", "--application")
# Their values can look like an application: `gunicorn.conf.py`, `unix:shop.sock`, `Server:shop`.
_OTHER_OPTIONS = frozenset(
    {
        *("-b", "--bind", "--insecure-bind", "--quic-bind", "-c", "--config", "--log-config", "-n", "--name"),
        *("--dirty-app", "--header", "--http", "--loop"),
        *("--reload-exclude", "--reload-extra-file", "--reload-include"),
    }
)
# Their own names say nothing about the service, because they run the application in one of their arguments.
_SERVERS = frozenset(
    {
        *("bottle", "chainlit", "cheroot", "daphne", "django", "django-admin", "fastapi", "flask", "gradio", "granian"),
        *("gunicorn", "hypercorn", "litestar", "panel", "pserve", "pyuwsgi", "quart", "sanic", "scrapy", "streamlit"),
        *("twistd", "uvicorn", "uwsgi", "waitress", "waitress-serve"),
    }
)
_WORKERS = frozenset({"arq", "dramatiq", "dramatiq-gevent", "huey_consumer", "rq", "rqworker", "saq", "taskiq"})
# Their arguments are commands, queues or configuration files, which can look like modules.
_WITH_COMMANDS = frozenset(
    {"celery", "django", "django-admin", "flask", "litestar", "pserve", "quart", "rq", "rqworker", "scrapy", "twistd"}
)
# Their argument is an object, as in `arq shop.tasks.WorkerSettings`.
_WITH_DOTTED_OBJECT = frozenset({"arq", "huey_consumer", "saq"})
# uWSGI has hundreds of options, so only these count.
_UWSGI_OPTIONS = ("-w", "--module", "--wsgi", "--wsgi-file", "--file", "--mount")
_CELERY_ROLES = frozenset({"beat", "events", "flower", "worker"})
_COMMANDS = frozenset({"dev", "run", "serve", "worker"})


@dataclass(frozen=True, slots=True)
class Program:
    """The module or the file that a process runs; both are empty if the command line does not tell."""

    module: str = ""
    path: str = ""
    runner: str = ""  # the server or worker that runs the program, such as `gunicorn`
    role: str = ""  # of a process of a job queue, such as `worker` or `beat`


def parse_command_line(arguments: Sequence[str]) -> Program:
    """Return the program that a Python command line runs, which begins with the interpreter as in `sys.orig_argv`."""
    if arguments and PurePath(arguments[0]).name.startswith("uwsgi"):  # it embeds Python
        return _resolve_runner(Program(path="uwsgi"), arguments[1:])
    position = 1
    while position < len(arguments) and arguments[position].startswith("-"):
        option = arguments[position]
        position += 1
        if option in ("-X", "-W"):
            position += 1
        elif option[1:2] in ("-", "X", "W"):
            continue
        elif option == "-" or "c" in option:
            return Program()
        elif "m" in option:
            module = option.partition("m")[2] or "".join(arguments[position : position + 1])
            return _resolve_runner(Program(module=module), arguments[position + 1 :])
    if position >= len(arguments):
        return Program()
    return _resolve_runner(Program(path=arguments[position]), arguments[position + 1 :])


def _resolve_runner(program: Program, arguments: Sequence[str]) -> Program:
    """Return the application that a server or worker such as `gunicorn` runs, and any other program unchanged."""
    name = program.module.partition(".")[0] or PurePath(program.path).stem
    if name == "celery":
        role = next((argument for argument in arguments if argument in _CELERY_ROLES), "")
    elif name in _WORKERS:
        role = "worker"  # otherwise it would be one service with the web application that sends the jobs
    elif name in _SERVERS or (_is_command(program) and _names_web_application(arguments)):
        role = ""
    else:
        return program

    application = _find_application_of(name, arguments).partition(":")[0]
    if application.endswith((".py", ".wsgi")):
        return Program(path=application, runner=name, role=role)
    return Program(module=application, runner=name, role=role)


def _is_command(program: Program) -> bool:
    return not program.path.endswith(".py")


def _names_web_application(arguments: Sequence[str]) -> bool:
    """Return whether an argument such as `shop:app` reveals an unknown command as a runner."""
    return _find_application(arguments).endswith((":app", ":application"))


def _find_application_of(runner: str, arguments: Sequence[str]) -> str:
    if runner in ("uwsgi", "pyuwsgi"):
        return _find_option(arguments, _UWSGI_OPTIONS).rpartition("=")[2]  # a mount is `/path=shop:app`
    if runner in _WITH_COMMANDS:
        return _find_option(arguments, _APPLICATION_OPTIONS)
    application = _find_option(arguments, _APPLICATION_OPTIONS) or _find_application(arguments)
    if runner in _WITH_DOTTED_OBJECT:
        return application.rpartition(".")[0]
    return application


def _find_option(arguments: Sequence[str], names: Sequence[str]) -> str:
    for previous, argument in zip(("", *arguments), arguments, strict=False):
        option, _, value = argument.partition("=")
        if option in names and value:
            return value
        if previous in names:
            return argument
    return ""


def _find_application(arguments: Sequence[str]) -> str:
    for previous, argument in zip(("", *arguments), arguments, strict=False):
        if previous in _OTHER_OPTIONS or argument.startswith("-"):
            continue
        is_dotted_module = "." in argument and _is_module(argument, previous)
        if is_dotted_module or argument.endswith(".py") or _APPLICATION.fullmatch(argument):
            return argument
    # A plain word can be the first or the last argument. Between options, it could be a further value of one.
    last, previous = (*reversed(arguments), "", "")[:2]
    if arguments and arguments[0] in _COMMANDS:
        return ""
    if arguments and _is_module(arguments[0], ""):
        return arguments[0]
    return last if _is_module(last, previous) and last not in _COMMANDS else ""


def _is_module(argument: str, previous: str) -> bool:
    """Return whether a command-line argument can be the name of a module, and not the value of the option before."""
    is_option_value = previous.startswith("-") and "=" not in previous
    return not is_option_value and _MODULE.fullmatch(argument) is not None
