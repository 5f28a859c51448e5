"""Refusal of work for which a process in a small container has no memory left, before the kernel kills it."""

import mmap
from pathlib import Path

from spanhouse_runtime.resources import own_resources
from spanhouse_storage import StoreUnavailable

# The rest is for ingest, the code of the engine, and what requests allocate between two checks.
_MAX_SHARE = 0.85
_PAGE_COUNTS = Path("/proc/self/statm")
_IS_CHECKED = own_resources().is_below(2 << 30) and _PAGE_COUNTS.exists()


class NotEnoughMemory(StoreUnavailable):
    """The process has too little memory left for a query."""


def require_memory(size: int = 0) -> None:
    """Raise NotEnoughMemory unless the process can allocate this many bytes."""
    if not _IS_CHECKED:
        return
    _, resident_pages, file_pages, *_ = map(int, _PAGE_COUNTS.read_bytes().split())
    needed, limit = (resident_pages - file_pages) * mmap.PAGESIZE + size, own_resources().memory
    if needed > limit * _MAX_SHARE:
        raise NotEnoughMemory(f"the process would use {needed >> 20} MiB of memory, and its limit is {limit >> 20} MiB")
