"""Short stacks, which tell the program's own code from that of libraries."""

from __future__ import annotations

import os
import re
import sys
import sysconfig
from contextlib import suppress
from functools import lru_cache
from pathlib import PurePath
from typing import NamedTuple

from spanhouse_instrumentation.profiling.frames import Position

_MAX_FRAMES = 16
_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_SCRIPTS = sysconfig.get_path("scripts")
_INSTALLED_FILE = re.compile(r".*/(?:site|dist)-packages/(.+)")
_TELEMETRY_FILES = ("spanhouse_instrumentation/", "opentelemetry/", "wrapt/")
_SEPARATORS = re.compile(r"[;\r\n]")


class Frame(NamedTuple):
    """A line in a function, or a marker such as `[garbage collection]`, which has no file."""

    function: str
    file: str = ""
    line: int = 0
    is_own: bool = False

    def __str__(self) -> str:
        if not self.file:
            return self.function
        prefix = "" if self.is_own else "~"
        return _SEPARATORS.sub("_", f"{prefix}{self.function} ({self.file}:{self.line})")


Stack = tuple[Frame, ...]  # from the outermost frame to the innermost


def shorten(positions: list[Position], own_packages: tuple[str, ...]) -> Stack:
    """Keep the program's own frames, the library function that the last of them called, and the innermost frame."""
    own_frames: list[Frame] = []
    library_frames: list[Frame] = []
    for code, line in positions:
        file, is_own = _classify(code.co_filename, own_packages)
        frame = Frame(getattr(code, "co_qualname", code.co_name), file, line or 0, is_own)
        if file.startswith(_TELEMETRY_FILES):
            continue
        if file == "asyncio/events.py" and code.co_name == "_run":
            own_frames, library_frames = [], []  # what started the event loop is no part of a request
        elif is_own:
            own_frames.append(frame)
            library_frames = []
        else:
            library_frames.append(frame)
    if not own_frames:
        return tuple(library_frames[-3:])
    del library_frames[1:-1]
    return (*own_frames, *library_frames)[-_MAX_FRAMES:]


@lru_cache(maxsize=4096)
def _classify(filename: str, own_packages: tuple[str, ...]) -> tuple[str, bool]:
    """Return the name of a file without the directories of this machine, and whether it is the program's own code."""
    if filename.startswith("<"):  # generated code
        return filename, False
    path = PurePath(os.path.normpath(filename))
    if match := _INSTALLED_FILE.fullmatch(path.as_posix()):
        module = match[1].replace("/", ".")
        return match[1], any(module.startswith(f"{package}.") for package in own_packages)
    for directory in (_STANDARD_LIBRARY, _SCRIPTS):
        if path.is_relative_to(directory):
            return path.relative_to(directory).as_posix(), False
    if not path.anchor and ".." not in path.parts:  # as uWSGI's --wsgi-file and `runpy` leave it
        return path.as_posix(), True
    names = [path.relative_to(root).as_posix() for root in _import_roots() if path.is_relative_to(root)]
    return min(names, key=len, default=path.name), True


def _import_roots() -> list[PurePath]:
    roots = []
    for entry in sys.path:
        # Imports also skip entries that are not text, and relative ones if the working directory was deleted.
        with suppress(OSError, TypeError):
            roots.append(PurePath(os.path.abspath(entry)))  # noqa: PTH100 - file names keep their symbolic links
    return roots
