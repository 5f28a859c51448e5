"""The sampler's dealings with the GIL: taking it at a fair moment, and finding the thread that has kept it."""

from __future__ import annotations

import _thread
import gc
import sys
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from sys import getswitchinterval, setswitchinterval
from types import SimpleNamespace
from typing import NamedTuple

from spanhouse_instrumentation.profiling.stacks import Frame, Stack

LATE_SECONDS = 0.05
_SHORT_INTERVAL = 0.0002
_HOLDER_SHARE = 0.7  # of the CPU time of all threads

# The module `_thread` without the patches of gevent, whose threads cannot run while a request computes.
native_threads = SimpleNamespace(**vars(_thread))
if _monkey := sys.modules.get("gevent.monkey"):
    vars(native_threads).update(_monkey.saved.get("_thread", {}))


class SwitchInterval:
    """Python's switch interval, which the sampler shortens for moments, while the program sees its own value."""

    def __init__(self) -> None:
        self._microseconds = round(getswitchinterval() * 1e6)

    def get(self) -> float:
        return self._microseconds * 1e-6

    def set(self, interval: float, /) -> None:
        setswitchinterval(interval)  # rejects invalid values
        self._microseconds = int(float(interval) * 1e6)
        self.restore()  # the sampler may just have restored the old value

    def restore(self) -> None:
        setswitchinterval((self._microseconds + 0.5) * 1e-6)  # Python rounds down

    @contextmanager
    def shortened(self) -> Iterator[None]:
        setswitchinterval(_SHORT_INTERVAL)
        try:
            yield
        finally:
            self.restore()


class Delay(NamedTuple):
    """The reason why a round is late: the thread that kept the GIL, if one did, and the markers for its stack."""

    holder: int | None = None
    markers: Stack = ()


class DelayDetector:
    """A comparison of the threads' CPU time and of the garbage collections between two rounds."""

    def __init__(self) -> None:
        # With gevent, `threading` lists the ids of greenlets instead of this one.
        self._first_thread = {threading.get_native_id(): native_threads.get_ident()}
        self._cpu_ns = self._read_cpu_clocks()
        self._collections = gc.get_stats()[-1]["collections"]

    def explain(self, lateness: float) -> Delay:
        previous_cpu_ns, self._cpu_ns = self._cpu_ns, self._read_cpu_clocks()
        previous_collections, self._collections = self._collections, gc.get_stats()[-1]["collections"]
        if lateness < LATE_SECONDS:
            return Delay()
        used_ns = self._cpu_ns - previous_cpu_ns
        minimum_ns = max(LATE_SECONDS / 2 * 1e9, _HOLDER_SHARE * used_ns.total())
        holder = next((thread_id for thread_id in used_ns if used_ns[thread_id] > minimum_ns), None)
        if self._collections > previous_collections:
            return Delay(holder, (Frame("[garbage collection]"),))
        if holder is None and self._cpu_ns:
            return Delay(None, (Frame("[process stalled]"),))
        return Delay(holder, (Frame("[seen after a long call]"),))

    def _read_cpu_clocks(self) -> Counter[int]:
        cpu_ns: Counter[int] = Counter()
        if sys.platform == "linux":
            threads = threading._active.copy()  # type: ignore[attr-defined]
            thread_ids = {getattr(thread, "native_id", None): thread_id for thread_id, thread in threads.items()}
            for native_id, thread_id in (thread_ids | self._first_thread).items():
                if native_id is not None:
                    # The kernel's id of the clock. `pthread_getcpuclockid` can crash if the thread has ended.
                    with suppress(OSError):
                        cpu_ns[thread_id] = time.clock_gettime_ns((~native_id << 3) | 6)
        return cpu_ns
