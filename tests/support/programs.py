"""Optional programs, such as Graphviz, nginx and Prometheus.

Tests run with a PATH that has only basic tools. A test that uses another program without `require_program` therefore
fails on every machine, and not only on those that lack the program.
"""

import atexit
import functools
import os
import shlex
import shutil
import tempfile
from pathlib import Path

import pytest

_BASIC_TOOLS = "awk cat cp date env gzip ln make mkdir rm sed sh sleep split sync tail tar touch uname"
NOT_INSTALLED = ": not installed (.ci/install names the packages)"  # follows the name of a program

# Processes that the test session starts inherit the reduced PATH, so the original is in a variable of its own.
MACHINE_PATH = os.environ.get("TEST_MACHINE_PATH") or os.environ.get("PATH", os.defpath)


def reduce_path():
    """Remove all programs but the basic tools from the PATH of this process."""
    directory = _create_directory()
    for name in _BASIC_TOOLS.split():
        if path := _which(name):
            (directory / name).symlink_to(path)
    os.environ |= {"PATH": str(directory), "TEST_MACHINE_PATH": MACHINE_PATH}


def require_program(name):
    """Return the path of a program. Skip the test if it is missing, or fail with TEST_PROGRAMS=required."""
    return find_program(name) or skip_or_fail(name + NOT_INSTALLED)


def find_program(name):
    """Return the path of a program, or None. The program itself runs with the complete PATH, as scripts need it."""
    path = _which(name)
    return path and _create_launcher(path)


def skip_or_fail(problem):
    """Skip a test for which this machine lacks something, or fail with TEST_PROGRAMS=required."""
    if os.environ.get("TEST_PROGRAMS") == "required":
        pytest.fail(problem)
    pytest.skip(problem)


def _which(name):
    path = shutil.which(name, path=MACHINE_PATH)
    return path and str(Path(path).absolute())


@functools.cache
def _create_launcher(program):
    launcher = _create_directory() / Path(program).name
    launcher.write_text(f'#!/bin/sh\nexport PATH={shlex.quote(MACHINE_PATH)}\nexec {shlex.quote(program)} "$@"\n')
    launcher.chmod(0o755)
    return str(launcher)


def _create_directory():
    directory = Path(tempfile.mkdtemp(prefix="spanhouse-programs-"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return directory
