"""Which files are the program's own code, and which belong to libraries."""

from __future__ import annotations

import os
import re
import sys
import sysconfig
from contextlib import suppress
from functools import lru_cache
from pathlib import PurePath
from typing import NamedTuple

_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
_SCRIPTS = sysconfig.get_path("scripts")
_THIS_PACKAGE = PurePath(__file__).parent
_INSTALLED_FILE = re.compile(r".*/(?:site|dist)-packages/(.+)")


class SourceFile(NamedTuple):
    """name: without the directories of this machine."""

    name: str
    is_own: bool


@lru_cache(maxsize=4096)
def is_own_file(filename: str, own_packages: tuple[str, ...]) -> bool:
    """Return `is_own`, without the cost of a name for the thousand files of libraries that a program loads."""
    is_library = not own_packages and ("/site-packages/" in filename or filename.startswith(f"{_STANDARD_LIBRARY}/"))
    return not (is_library and ".." not in filename) and classify_file(filename, own_packages).is_own


@lru_cache(maxsize=4096)
def classify_file(filename: str, own_packages: tuple[str, ...]) -> SourceFile:
    """All files are the program's own, except for those of Python and of installed packages that are not listed."""
    if filename.startswith("<"):  # generated code
        return SourceFile(filename, is_own=False)
    path = PurePath(os.path.normpath(filename))
    if match := _INSTALLED_FILE.fullmatch(path.as_posix()):
        module = match[1].replace("/", ".")
        return SourceFile(match[1], any(module.startswith(f"{package}.") for package in own_packages))
    if path.is_relative_to(_THIS_PACKAGE):  # an editable installation
        return SourceFile(path.relative_to(_THIS_PACKAGE.parent).as_posix(), is_own=False)
    for directory in (_STANDARD_LIBRARY, _SCRIPTS):
        if path.is_relative_to(directory):
            return SourceFile(path.relative_to(directory).as_posix(), is_own=False)
    if not path.anchor and ".." not in path.parts:  # as uWSGI's --wsgi-file and `runpy` leave it
        return SourceFile(path.as_posix(), is_own=True)
    names = [path.relative_to(root).as_posix() for root in _import_roots() if path.is_relative_to(root)]
    return SourceFile(min(names, key=len, default=path.name), is_own=True)


def _import_roots() -> list[PurePath]:
    roots = []
    for entry in sys.path:
        # Imports also skip entries that are not text, and relative ones if the working directory was deleted.
        with suppress(OSError, TypeError):
            roots.append(PurePath(os.path.abspath(entry)))  # noqa: PTH100 - file names keep their symbolic links
    return roots
