"""Access to the optional module spanhouse-native, which converts log segments to blocks of rows (docs/adr/0021)."""

from __future__ import annotations

from functools import cache
from importlib.metadata import version
from typing import TYPE_CHECKING

from spanhouse_storage.engine import TRACES, Signal
from spanhouse_storage.errors import DataRefused

if TYPE_CHECKING:
    from spanhouse_native import TraceCounts

_ADVICE = (
    "storing data takes about three times the CPU time without it; install Rust, then run `make install` or "
    "`pip install ./native` in the source of Spanhouse, and restart"
)


@cache
def find_problem() -> str | None:
    """Return why the module cannot be used and how to install it, or None if it can be used."""
    try:
        import spanhouse_native
    except ImportError as error:
        cause = "is not installed" if isinstance(error, ModuleNotFoundError) else f"cannot be loaded ({error})"
        return f"spanhouse-native {cause}: {_ADVICE}"
    # Blocks of another version may not fit the tables.
    if (expected := version("spanhouse")) != spanhouse_native.VERSION:
        return f"spanhouse-native has version {spanhouse_native.VERSION} instead of {expected}: {_ADVICE}"
    return None


def is_available() -> bool:
    return find_problem() is None


def check_traces(body: bytes, too_old: range) -> TraceCounts | None:
    """Count the spans of an OTLP request. Return None if protobuf's parser has to decide whether it is valid."""
    if not is_available():
        return None
    import spanhouse_native

    try:
        return spanhouse_native.check_traces(body, max(0, too_old.start), max(0, too_old.stop))
    except (ValueError, RuntimeError):
        return None


def can_convert(signal: Signal) -> bool:
    return signal is TRACES and is_available()


def convert(signal: Signal, segment: bytes) -> list[tuple[str, bytes]]:
    """Return the tables and blocks of a log segment, in the order of their inserts. Raises DataRefused."""
    import spanhouse_native

    try:
        (blocks,) = spanhouse_native.convert_traces(segment)
    except (ValueError, MemoryError, RuntimeError) as error:
        raise DataRefused(f"cannot convert the {signal.name} to rows: {error}") from error
    return blocks
