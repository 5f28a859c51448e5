"""Settings for the server process: memory allocation, garbage collection, threads and the limit of open files."""

import ctypes
import gc
import os
import resource
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from spanhouse_runtime.resources import own_resources

_MIB = 1 << 20
_SWITCH_SECONDS = 0.0002
_MACOS_OPEN_MAX = 10_240
_BLAS_THREADS = "OPENBLAS_NUM_THREADS"

# Parameters of mallopt(3) by their numbers in malloc.h.
_MALLOPT = {
    -8: 1,  # M_ARENA_MAX: threads reuse each other's memory. malloc_trim(3) shrinks only the first arena.
    -3: 32 * _MIB,  # M_MMAP_THRESHOLD (its maximum): smaller arrays are not mapped separately
    -1: 64 * _MIB,  # M_TRIM_THRESHOLD: free memory that the arena may keep at its end
}
# With these thresholds, a burst of large requests takes up to half as much CPU time again, for page faults.
_MALLOPT_WITH_LITTLE_MEMORY = _MALLOPT | {-3: _MIB, -1: 4 * _MIB}
_TRIM_SECONDS = 5


def tune_allocator() -> None:
    """Let the C library reuse freed memory for some seconds, and then return it to the system.

    Must be called before other threads start. Has no effect with a C library other than glibc, or if environment
    variables such as MALLOC_ARENA_MAX or GLIBC_TUNABLES configure the allocator.
    """
    library = ctypes.CDLL(None)
    is_configured = "glibc.malloc." in os.environ.get("GLIBC_TUNABLES", "")
    if not hasattr(library, "malloc_trim") or is_configured or any(name.startswith("MALLOC_") for name in os.environ):
        return
    parameters = _MALLOPT_WITH_LITTLE_MEMORY if own_resources().is_below(1024 * _MIB) else _MALLOPT
    for parameter, value in parameters.items():
        library.mallopt(parameter, value)
    threading.Thread(target=_return_free_pages, args=[library], name="memory-trimmer", daemon=True).start()


def _return_free_pages(library: ctypes.CDLL) -> None:
    """By itself, glibc keeps the free pages between used ones, which add up to 100 MB."""
    while True:
        time.sleep(_TRIM_SECONDS)
        library.malloc_trim(0)


@contextmanager
def cheap_imports() -> Iterator[None]:
    """Save CPU time while the modules of the server are imported.

    The garbage collector pauses, because imports leave almost no garbage. NumPy's OpenBLAS gets no threads, which would
    spin on each core after their start, and only help with large matrices.
    """
    is_configured = _BLAS_THREADS in os.environ
    os.environ.setdefault(_BLAS_THREADS, "1")
    gc.disable()
    try:
        yield
    finally:
        freeze_imports()
        gc.enable()
        if not is_configured:
            del os.environ[_BLAS_THREADS]


def freeze_imports() -> None:
    """Exclude all existing objects from garbage collection, which would otherwise visit all modules again and again."""
    gc.freeze()


def switch_threads_sooner() -> None:
    """Let the event loop get the interpreter lock back sooner while another thread computes.

    The loop releases the lock at each system call, several times for each request. With Python's default, it then
    waits 5 ms each time, and answers fewer than a hundred requests a second.
    """
    sys.setswitchinterval(_SWITCH_SECONDS)


def raise_file_limit() -> None:
    """Raise the limit of open files. The usual 1,024 are too few if many clients keep idle connections."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    # macOS starts with 256, and can report a higher maximum than it accepts.
    for limit in (hard, max(soft, _MACOS_OPEN_MAX)):
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))
            return
