"""Detection of a system clock that was set back."""

import logging
from collections.abc import Callable

from spanhouse_runtime.units import unix_milliseconds

logger = logging.getLogger("spanhouse")

CLOCK_TOLERANCE_MS = 10_000
"""How far a stored time may be in the future, because the clocks of processes differ a little."""


class ClockWatch:
    """Compares each reading of a clock in unix milliseconds with the previous one."""

    def __init__(self, clock: Callable[[], int] = unix_milliseconds) -> None:
        self._clock = clock
        self._read_at = clock()

    def read_setback(self) -> int:
        """Return by how much the clock has gone back since the last call, or 0 if that is within the tolerance."""
        previous, self._read_at = self._read_at, self._clock()
        return previous - self._read_at if previous - self._read_at > CLOCK_TOLERANCE_MS else 0


def warn_of_setback(work: str, milliseconds: int, **fields: object) -> None:
    """Log that some work, such as "the rollup of metrics", has found a time that is in the future."""
    message = "the clock was set back: %s was %d s ahead of it, and continues from the present time"
    logger.warning(message, work, milliseconds // 1000, extra=fields)
