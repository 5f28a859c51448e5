"""The schema of the embedded engine, created once for each state of its source and copied into data directories.

`python -m tests.support.schema DIRECTORY` creates it: in a process of its own, because a process can open one engine.
"""

from __future__ import annotations

import functools
import hashlib
import shutil
import sys
import tempfile
from contextlib import closing, suppress
from importlib.metadata import version
from pathlib import Path

import spanhouse_storage
from spanhouse_storage import EmbeddedConfig, Retention, Store, StoreConfig, apply_retention, migrate, open_store

from tests.support.fork_server import ROOT, start_program

_CACHE = ROOT / "build/test-schema"
_SOURCE = (".py", ".sql", ".proto")


def copy_schema(engine: Path, *, retention: bool = False) -> None:
    """Create the engine's directory with empty tables, which have the default retention if asked for."""
    template = _templates() / ("retention" if retention else "tables")
    shutil.copytree(template, engine, symlinks=True, dirs_exist_ok=True)
    # An old template would look like a long downtime, after which no data expires.
    (engine / "clock").unlink()
    next(engine.glob("store/*/*")).touch()


@functools.cache
def _templates() -> Path:
    """Return the directory with the schema. Later sessions reuse it, because it takes five seconds to create."""
    directory = _CACHE / _hash_source()
    if not directory.exists():
        _CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=_CACHE) as scratch:
            assert start_program("tests.support.schema", f"{scratch}/new").wait() == 0
            with suppress(OSError):  # another process was faster
                Path(scratch, "new").rename(directory)
    return directory


def _hash_source() -> str:
    files = sorted(file for file in Path(spanhouse_storage.__file__).parent.rglob("*") if file.suffix in _SOURCE)
    return hashlib.sha256(b"".join([version("chdb-core").encode(), *map(Path.read_bytes, files)])).hexdigest()[:16]


def _create(directory: Path) -> None:
    tables, retention = directory / "tables", directory / "retention"
    with _open_store(tables) as store:
        migrate(store)
    shutil.copytree(tables, retention, symlinks=True)
    with _open_store(retention) as store:
        apply_retention(store, Retention())


def _open_store(engine: Path) -> closing[Store]:
    return closing(open_store(StoreConfig(engine=EmbeddedConfig(path=engine))))


if __name__ == "__main__":
    _create(Path(sys.argv[1]))
