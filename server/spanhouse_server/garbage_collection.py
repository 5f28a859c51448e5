"""Keeps full garbage collections short. They stop all threads while they visit every object that is not frozen.

With thousands of hosts or a large trace file, Python's own schedule stops the process for up to two seconds, again and
again. Reference counting frees nearly all of these objects, also if they are frozen.
"""

import gc
import sys
import time
from collections.abc import Callable

from spanhouse_runtime.resources import own_resources

# In allocations. A full collection visits 200,000 in about 30 ms.
_LARGE_HEAP_BLOCKS = 400_000
_MAX_GROWTH = 1.5
_MAX_PEAK_SECONDS = 60.0
# A frozen cycle can hold large buffers, which count as few allocations.
_MAX_FROZEN_SECONDS = 60.0 if own_resources().is_below(1 << 30) else 3600.0


class FullCollections:
    """Freezes the survivors of each full collection in a large heap, so that the next one visits only newer objects.

    Frozen cycles can become garbage. So a collection visits all objects once an hour, or each minute in a process
    with little memory. It also does so when the heap has grown by half and stayed so for a minute.
    count_blocks: returns the number of allocations that are in use.
    """

    def __init__(
        self, count_blocks: Callable[[], int] = sys.getallocatedblocks, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._count_blocks = count_blocks
        self._clock = clock
        self._initial_blocks = self._usual_blocks = count_blocks()
        self._frozen_since: float | None = None
        self._peak_since: float | None = None
        self._is_unfrozen = False

    def install(self) -> None:
        gc.callbacks.append(self.after_collection)

    def after_collection(self, phase: str, info: dict[str, int]) -> None:
        if phase != "stop" or info["generation"] != 2:
            return
        blocks, now = self._count_blocks(), self._clock()
        if self._frozen_since is None:  # the collection has left no garbage
            self._usual_blocks, self._peak_since = blocks, None
        elif self._may_have_frozen_garbage(self._frozen_since, blocks, now):
            gc.unfreeze()
            self._frozen_since, self._is_unfrozen = None, True
            return
        if blocks > self._initial_blocks + _LARGE_HEAP_BLOCKS:
            gc.freeze()
            if self._frozen_since is None:
                self._frozen_since = now
        elif self._is_unfrozen:
            gc.freeze()  # otherwise each collection would visit the imported modules
        self._is_unfrozen = False

    def _may_have_frozen_garbage(self, frozen_since: float, blocks: int, now: float) -> bool:
        self._usual_blocks = min(self._usual_blocks, blocks)
        if blocks <= self._usual_blocks * _MAX_GROWTH:
            self._peak_since = None
        elif self._peak_since is None:
            self._peak_since = now
        elif now - self._peak_since >= _MAX_PEAK_SECONDS:
            return True
        return now - frozen_since >= _MAX_FROZEN_SECONDS
