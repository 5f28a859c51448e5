"""Access to the module spanhouse-native, which converts WAL segments to blocks of rows (docs/adr/0021)."""

from functools import cache
from importlib.metadata import version

lazy import spanhouse_native

from spanhouse_storage.config import NO_OVERRIDES, SpanOverrides
from spanhouse_storage.engine.interface import TRACES, Signal
from spanhouse_storage.errors import DataRefused, StoreError

_SCHEMA = 43  # the latest migration that changed the blocks or the arguments

type Blocks = list[tuple[str, bytes]]
"""Tables and their blocks in the format `Native`, in the order of their inserts."""


def require_module() -> None:
    """Raise StoreError unless the module of this version of Spanhouse is installed."""
    if problem := find_problem():
        raise StoreError(
            f"the module spanhouse-native {problem}; install it from the same source as Spanhouse, with `make install` "
            "or `pip install ./native` in a checkout, and not by its name from a package index"
        )


@cache
def find_problem() -> str | None:
    try:
        module_version = spanhouse_native.VERSION
    except ImportError as error:
        return "is not installed" if isinstance(error, ModuleNotFoundError) else f"cannot be loaded ({error})"
    # Blocks of another version may not fit the tables.
    if (expected := version("spanhouse")) != module_version:
        return f"has version {module_version} instead of {expected}"
    if getattr(spanhouse_native, "SCHEMA", None) != _SCHEMA:
        return "was built for another schema"
    return None


@cache
def name_budgets() -> spanhouse_native.NameBudgets:
    """Return the budgets of this process."""
    return spanhouse_native.NameBudgets()


def convert(
    signal: Signal,
    segment: bytes,
    shards: int = 1,
    overrides: SpanOverrides = NO_OVERRIDES,
    retention: int | None = None,
) -> list[Blocks]:
    """Return the blocks of a WAL segment for each shard. retention: seconds. Raises DataRefused."""
    options = (name_budgets(), *overrides) if signal is TRACES else ()
    arguments = (shards, *options) if retention is None else (shards, *options, retention)
    try:
        blocks: list[Blocks] = getattr(spanhouse_native, f"convert_{signal.name}")(segment, *arguments)
    except (ValueError, MemoryError, RuntimeError) as error:
        raise DataRefused(f"cannot convert the {signal.name} to rows: {error}") from error
    if not any(blocks):  # callers delete inserted segments, so this must not look like success
        raise DataRefused(f"the file contains no {signal.name}")
    return blocks
