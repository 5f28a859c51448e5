"""Service names for programs without OTEL_SERVICE_NAME, guessed from the application or its directory."""

from __future__ import annotations

import re
from collections.abc import Mapping
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from spanhouse_instrumentation.resource.command_line import Program

# Common names of modules and directories, which do not identify a service.
_GENERIC_NAMES = re.compile(
    "__init__|__main__|app|application|asgi|celery|celery_app|index|main|manage|run|serve|server|settings|start|tasks|"
    "wsgi|backend|bin|code|config|core|home|mysite|opt|project|root|scripts|src|srv|tmp|usr",
    re.IGNORECASE,
)
_DJANGO_SETTINGS = re.compile(r"""DJANGO_SETTINGS_MODULE["'],\s*["']([\w.]+)["']""")
_APPLICATION_VARIABLES = ("FLASK_APP", "QUART_APP", "LITESTAR_APP", "UWSGI_MODULE", "DJANGO_SETTINGS_MODULE")
_MAX_DIRECTORIES = 3


def guess_service_name(program: Program, environment: Mapping[str, str], directory: Path) -> str:
    """Guess the service name of a program that was started in a directory; return an empty string if in doubt."""
    if not (program.module or program.path or program.runner):
        return ""
    name = _guess_application_name(program, environment, directory)
    return f"{name}-{program.role}" if name and program.role else name


def working_directory() -> Path:
    """Return the working directory, or a path without a name if it was deleted."""
    try:
        return Path.cwd()
    except OSError:
        return Path()


def _guess_application_name(program: Program, environment: Mapping[str, str], directory: Path) -> str:
    if program.path:
        path = directory / program.path
        if path.name == "manage.py" and (project := _find_django_project(path, environment)):
            return project
        return _strip_generic_names(path.stem) or _directory_name(path.parent) or path.stem
    module = program.module or _find_configured_module(environment)
    # The role is added to the name anyway. Celery's services keep the names under which they have stored data.
    if program.role and program.runner != "celery":
        module = re.sub(r"(?:^|\.)(?:workers?|jobs|actors)$", "", module)
    return _strip_generic_names(module) or _directory_name(directory) or module or program.runner


def _find_configured_module(environment: Mapping[str, str]) -> str:
    application = next(filter(None, map(environment.get, _APPLICATION_VARIABLES)), "")
    return application.partition(":")[0].removesuffix(".py").partition(".settings")[0]


def _strip_generic_names(module: str) -> str:
    """Remove generic parts such as `main` from the end of a dotted module name."""
    parts = module.split(".")
    while parts and _GENERIC_NAMES.fullmatch(parts[-1]):
        parts.pop()
    return ".".join(parts)


def _directory_name(directory: Path) -> str:
    """Return the name of a directory, or of a close parent if it is generic like `src`, or else an empty string."""
    for path in (directory, *directory.parents)[:_MAX_DIRECTORIES]:
        if path == Path.home():
            break
        if path.name and not _GENERIC_NAMES.fullmatch(path.name):
            return path.name
    return ""


def _find_django_project(manage_py: Path, environment: Mapping[str, str]) -> str:
    settings = environment.get("DJANGO_SETTINGS_MODULE", "")
    if not settings:
        try:
            match = _DJANGO_SETTINGS.search(manage_py.read_text("utf-8", errors="replace"))
        except OSError:
            return ""
        settings = match[1] if match else ""
    return _strip_generic_names(settings.partition(".settings")[0])


def find_version(program: Program) -> str:
    """Return the version of the installed package that contains a program, or an empty string."""
    try:
        return version(program.module.partition(".")[0]) if program.module else ""
    except (PackageNotFoundError, FileNotFoundError):  # the second for the remains of a removal, in Python 3.15
        return ""
