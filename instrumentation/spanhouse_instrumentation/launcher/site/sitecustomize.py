"""Start of telemetry in programs that `spanhouse-run` runs.

Python imports this module before the program, because `spanhouse-run` puts its directory in PYTHONPATH.
"""

import os
import stat
import sys
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from pathlib import Path

_DIRECTORY = str(Path(__file__).parent)


def _run_sitecustomize_of_program() -> None:
    """Import the program's own `sitecustomize` module, which this module of the same name hides."""
    spec = PathFinder.find_spec("sitecustomize", [directory for directory in sys.path if directory != _DIRECTORY])
    if spec is not None and spec.loader is not None:
        sys.modules["sitecustomize"] = module = module_from_spec(spec)
        spec.loader.exec_module(module)


def _is_stderr_captured() -> bool:
    """Return whether the program has started this process with a pipe, and may take any output there for an error."""
    try:
        status = os.fstat(2)
    except OSError:
        return True
    inode = str(status.st_ino)
    return stat.S_ISFIFO(status.st_mode) and os.environ.get("_SPANHOUSE_RUN_STDERR", inode) != inode


def _begin() -> None:
    try:
        from spanhouse_instrumentation.startup.begin import begin
    except ImportError as error:
        if _is_stderr_captured():
            return
        advice = "install spanhouse-instrumentation for this Python, or activate the environment that has it"
        print(f"spanhouse-run: {sys.executable} runs without instrumentation ({error}): {advice}", file=sys.stderr)
    else:
        begin()


try:
    _run_sitecustomize_of_program()
finally:
    _begin()
