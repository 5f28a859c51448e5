"""The time of the rollup's steps, and the versions that they write.

Times are numbers, because the driver converts dates by the time zone of the machine: minutes in unix seconds, and
arrivals in unix milliseconds. All are from the clock of the database.
"""

import secrets
import time
from typing import NamedTuple

from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, warn_of_setback
from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask

VERSIONS_PER_MS = 1000
MINUTE_VERSION_OFFSET = 1 << 48
"""Stored versions of minutes contain this number, and new ones must be higher."""

_NOW = "SELECT toUnixTimestamp64Milli(now64(3)) AS now"


class Reading(NamedTuple):
    """now: unix milliseconds. elapsed: milliseconds since the last step or the start. monotonic: when it was read."""

    now: int
    elapsed: int
    monotonic: float


class RollupClock(DatabaseTask):
    """Reads the clock, and creates versions. last_step: the monotonic time of the last complete step, or of the start.

    Versions are microseconds whose last three digits belong to this process, so that two collectors never write the
    same version. They grow even if the clock goes back, or differs between servers.
    """

    def __init__(self, store: Store, limits: QueryLimits) -> None:
        super().__init__(store, limits)
        self._process_digits = secrets.randbelow(VERSIONS_PER_MS)
        self.version_time = 0
        self.last_step = time.monotonic()

    @property
    def version(self) -> int:
        return self.version_time * VERSIONS_PER_MS + self._process_digits

    def begin_version(self, now: int) -> None:
        self.version_time = max(now, self.version_time + 1)

    async def read(self) -> Reading:
        elapsed = round((time.monotonic() - self.last_step) * 1000)
        (row,) = await self._rows(_NOW)
        return Reading(row["now"], elapsed, time.monotonic())

    def find_setback(self, watermark: int, reading: Reading, *, is_first_step: bool) -> int | None:
        """If the clock was set back, return a watermark before all spans that have arrived since then."""
        setback = watermark - reading.now + (0 if is_first_step else reading.elapsed)
        # On a shared store, the clocks of servers differ, and `LateArrivals` finds the spans.
        if setback <= (1000 if self._store.is_embedded else CLOCK_TOLERANCE_MS):
            return None
        warn_of_setback("the rollup of the service map", setback)
        return reading.now - reading.elapsed - MINUTE_MS
