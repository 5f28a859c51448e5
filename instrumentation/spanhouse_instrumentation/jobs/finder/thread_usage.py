"""Whether a call was slow by itself, or only because a busy machine has run other processes meanwhile."""

from __future__ import annotations

import sys
import time
from typing import NamedTuple

if sys.platform == "linux":
    import resource


class ThreadUsage(NamedTuple):
    """waits: how often the thread has blocked. interruptions: how often it had to give way. Only Linux counts these."""

    cpu_ns: int
    waits: int = 0
    interruptions: int = 0

    @classmethod
    def read(cls) -> ThreadUsage:
        if sys.platform != "linux":
            return cls(time.thread_time_ns())
        usage = resource.getrusage(resource.RUSAGE_THREAD)
        return cls(time.thread_time_ns(), usage.ru_nvcsw, usage.ru_nivcsw)

    def correct(self, duration_ns: int) -> int:
        """Return the duration of a call that began with this usage, or its CPU time if it was only interrupted."""
        now = self.read()
        is_only_interrupted = now.waits == self.waits and now.interruptions > self.interruptions
        return now.cpu_ns - self.cpu_ns if is_only_interrupted else duration_ns
