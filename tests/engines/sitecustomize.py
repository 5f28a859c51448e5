"""Moves a process to Python 3.14, the last one for which the old engines have builds.

`make test-engines` copies this file beside each old engine, so it runs in every process with one in its PYTHONPATH.
"""

import os
import sys
from pathlib import Path

_ENVIRONMENT = Path(__file__).parent.with_name("python")

if Path(sys.prefix) != _ENVIRONMENT:
    python = str(_ENVIRONMENT / "bin" / "python")
    os.execv(python, [python, *sys.orig_argv[1:]])
