"""The schema of the embedded engine, created once for each state of its source and copied into data directories.

`python -m tests.support.schema DIRECTORY` creates it: in a process of its own, because a process can open one engine.
"""

from __future__ import annotations

import fcntl
import functools
import hashlib
import shutil
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from importlib.metadata import version
from pathlib import Path

import spanhouse_storage
from spanhouse_storage import EmbeddedConfig, Retention, Store, StoreConfig, apply_retention, migrate, open_store

from tests.support.fork_server import ROOT, start_program

_CACHE = ROOT / "build/test-schema"
_SOURCE = (".py", ".sql", ".proto")


def copy_schema(engine: Path, *, retention: bool = False) -> None:
    """Create the engine's directory with empty tables, which have the default retention if asked for."""
    template = cached_schema("embedded", _create_in_new_process) / ("retention" if retention else "tables")
    shutil.copytree(template, engine, symlinks=True, dirs_exist_ok=True)
    # An old template would look like a long downtime, after which no data expires.
    (engine / "clock").unlink()
    next(engine.glob("store/*/*")).touch()


def cached_schema(name: str, create: Callable[[Path], None]) -> Path:
    """Return a directory that `create` makes once. Other processes and later sessions reuse it."""
    directory = _CACHE / f"{name}-{_hash_source()}"
    _CACHE.mkdir(parents=True, exist_ok=True)
    with (_CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not directory.exists():
            with tempfile.TemporaryDirectory(dir=_CACHE) as scratch:
                create(Path(scratch, "new"))
                Path(scratch, "new").rename(directory)
    return directory


def _create_in_new_process(directory: Path) -> None:
    assert start_program("tests.support.schema", str(directory)).wait() == 0


@functools.cache
def _hash_source() -> str:
    files = sorted(file for file in Path(spanhouse_storage.__file__).parent.rglob("*") if file.suffix in _SOURCE)
    files += [Path(__file__), Path(__file__).with_name("shard_servers.py")]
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
