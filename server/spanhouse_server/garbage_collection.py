"""The schedule of full garbage collections, which stop all threads while they visit every object.

Python starts them when the number of objects grows, so they fall on the peak of a large request: 0.4 s for a large
trace file, again and again. Reference counting frees these objects a few seconds later anyway.
"""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Callable

# In allocations. A full collection visits 200,000 in about 30 ms.
_PEAK_BLOCKS = 200_000
_LARGE_HEAP_BLOCKS = 400_000
_MAX_PEAK_SECONDS = 60.0
_LARGE_HEAP_SECONDS = 600.0
_NEVER = 2**31 - 1


class FullCollections:
    """Postpones full collections during a peak of objects, and spaces them out while many objects stay.

    A peak that lasts a minute may be garbage, so it is collected. Collections of young objects always continue.
    count_blocks: returns the number of allocations that are in use.
    """

    def __init__(
        self, count_blocks: Callable[[], int] = sys.getallocatedblocks, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._count_blocks = count_blocks
        self._clock = clock
        self._thresholds = gc.get_threshold()
        self._initial_blocks = self._usual_blocks = count_blocks()
        self._peak_since: float | None = None
        self._allowed_at = clock()

    def install(self) -> None:
        gc.callbacks.append(self.after_collection)

    def after_collection(self, phase: str, info: dict[str, int]) -> None:
        if phase != "stop" or info["generation"] == 0:
            return
        blocks, now = self._count_blocks(), self._clock()
        self._usual_blocks = min(self._usual_blocks, blocks)
        if info["generation"] == 2:
            self._allowed_at = now + _LARGE_HEAP_SECONDS
        if blocks <= self._usual_blocks + _PEAK_BLOCKS:
            self._peak_since = None
        elif self._peak_since is None:
            self._peak_since = now
        elif now - self._peak_since >= _MAX_PEAK_SECONDS:
            self._usual_blocks, self._peak_since, self._allowed_at = blocks, None, now
        is_small = blocks <= self._initial_blocks + _LARGE_HEAP_BLOCKS
        is_allowed = self._peak_since is None and (is_small or now >= self._allowed_at)
        gc.set_threshold(*self._thresholds[:2], self._thresholds[2] if is_allowed else _NEVER)
