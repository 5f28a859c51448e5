"""Import of chDB, which starts an engine that depends on the working directory and the time zone."""

import importlib
import os
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from spanhouse_storage.errors import StoreError

TEMPORARY_FILES = "tmp"
"""The directory of the engine for large sorts and groupings."""
CONFIG_FILE = Path(__file__).absolute().with_name("config.xml")
# Options of the engine's jemalloc: it returns free pages after a second, and threads share one arena and cache little.
_ALLOCATOR = "dirty_decay_ms:1000,prof:false,percpu_arena:disabled,narenas:1,tcache_max:4096,tcache_nslots_small_max:20"


def import_chdb() -> None:
    """Import chDB with an empty configuration. Its engines then use UTC, as all tables do. Raises StoreError."""
    if "chdb" in sys.modules:
        return
    try:
        with neutral_directory(), _utc(), variable("JE_MALLOC_CONF", os.environ.get("JE_MALLOC_CONF", _ALLOCATOR)):
            importlib.import_module("chdb")
    except (ImportError, RuntimeError, ValueError) as error:
        raise StoreError(f"cannot load the embedded engine: {error}") from error


@contextmanager
def neutral_directory() -> Iterator[None]:
    """Change the working directory while an engine starts, which takes the files there for tables."""
    # The previous one may be deleted, or closed to this user as after `sudo -u`. No relative path works in it then.
    previous = Path("/")
    with suppress(OSError):
        previous = Path.cwd()
    os.chdir(CONFIG_FILE.parent)
    try:
        yield
    finally:
        os.chdir(previous if os.access(previous, os.X_OK) else "/")


@contextmanager
def variable(name: str, value: str) -> Iterator[None]:
    """Set an environment variable while an engine starts, which reads it only then."""
    previous = os.environ.get(name)
    os.environ[name] = value
    try:
        yield
    finally:
        if previous is None:
            del os.environ[name]
        else:
            os.environ[name] = previous


@contextmanager
def _utc() -> Iterator[None]:
    """Set TZ for the engine, which rejects valid values such as `CST-8`."""
    try:
        with variable("TZ", "UTC"):
            yield
    finally:
        time.tzset()
