"""Run a benchmark by its name: python -m benchmarks NAME [ARGUMENT ...]"""

from __future__ import annotations

import os
import sys
from pathlib import Path

_DIRECTORY = Path(__file__).parent
_MAIN_GUARD = '\nif __name__ == "__main__":'
# Benchmarks start these programs, which measure nothing themselves.
_CHILD_PROGRAMS = {"peer.engine_server", "store_contents"}


def find_benchmarks(directory: Path = _DIRECTORY) -> dict[str, str]:
    """Return the module of each benchmark by its name, which is the module's path without the prefix `bench_`."""
    modules = {}
    for path in _find_programs(directory):
        module = ".".join(path.relative_to(directory).with_suffix("").parts)
        if module not in _CHILD_PROGRAMS:
            modules[module.removeprefix("bench_")] = f"benchmarks.{module}"
    return modules


def _find_programs(directory: Path) -> list[Path]:
    """Return the modules and packages that `python -m` can run. Importing them to find out would take seconds."""
    programs = []
    for path in directory.glob("[a-z]*"):
        if (path / "__main__.py").exists():
            programs.append(path)  # other programs in this package are parts of its benchmark
        elif path.is_dir():
            programs += _find_programs(path)
        elif path.suffix == ".py" and _MAIN_GUARD in path.read_text("utf-8"):
            programs.append(path)
    return programs


def main() -> None:
    """Replace this process by the benchmark that the first argument names."""
    modules = find_benchmarks()
    choices = f"Set NAME to one of: {' '.join(sorted(modules))}"
    if not sys.argv[1:]:
        sys.exit(f"{__doc__}\n{choices}")
    name, *arguments = sys.argv[1:]
    if name not in modules:
        sys.exit(f'Unknown benchmark "{name}". {choices}')
    os.execv(sys.executable, [sys.executable, "-m", modules[name], *arguments])


if __name__ == "__main__":
    main()
