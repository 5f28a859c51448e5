"""The minutes whose calls a request could not count exactly, because they have too many spans and no rollup yet."""

import time
from dataclasses import dataclass

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.store_access.time_range import TimeRange


@dataclass(frozen=True, slots=True)
class InexactCalls:
    """share: of the traces from which the calls of these minutes are estimated; 0 if they are missing."""

    minutes: TimeRange
    share: float

    @property
    def message(self) -> str:
        since = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(self.minutes.start // SECOND_NS))
        if not self.share:
            return f"the calls since {since} are missing until they are rolled up, because they are too many to match"
        sample = f"1 in {1 / self.share:.0f} traces"
        return f"the calls since {since} are estimated from {sample}; those of few traces may be missing or overstated"

    def join(self, other: InexactCalls) -> InexactCalls:
        """Return what holds for a result that has the calls of both."""
        start, end = min(self.minutes.start, other.minutes.start), max(self.minutes.end, other.minutes.end)
        return InexactCalls(TimeRange(start, end), min(self.share, other.share))
