"""When each service has had requests in the last weeks, by the hour. Times are unix seconds.

Rollups of hours can only be read in whole days. So a day is read when it is first needed, and for all services.
"""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
from spanhouse_query.interface.series import Floats
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

from spanhouse_detection.measure.earlier_rows import EARLIER_WEEKS, read_earlier_rows
from spanhouse_detection.measure.rows import ACTIVITY, Key, Rows

_MAX_GAP = 5 * MINUTE_S
_MIN_MISSING_REQUESTS = 10


class Hour(NamedTuple):
    """first_second, last_second: when in the hour its first and last request came."""

    requests: float = 0
    first_second: float = HOUR_S
    last_second: float = 0

    @property
    def begins_late(self) -> bool:
        return self._is_pause(self.first_second)

    @property
    def ends_early(self) -> bool:
        return self._is_pause(HOUR_S - self.last_second)

    def _is_pause(self, seconds: float) -> bool:
        """Return whether a time without requests is too long to be chance."""
        rate = self.requests / max(self.last_second - self.first_second, MINUTE_S)
        return not self.requests or (seconds > _MAX_GAP and seconds * rate > _MIN_MISSING_REQUESTS)


class Life(NamedTuple):
    """The first and the last request of a service, in the weeks before today."""

    first: float
    last: float


class _Day(NamedTuple):
    """hours: by the number of a series, the hour and the field of `Hour`."""

    numbers: Mapping[Key, int]
    hours: Floats


class Activity:
    """The past of all services, as seen from the start of an hour. A key is a service and its environment."""

    def __init__(self, context: RequestContext, hour: int) -> None:
        self.hour = hour
        self._context = context
        self._days: dict[int, _Day] = {}
        self._lives: dict[Key, Life] | None = None

    async def read_hour(self, key: Key, start: int) -> Hour:
        day = start // DAY_S * DAY_S
        if day not in self._days:
            rows = await self._read(range(day, min(day + DAY_S, self.hour), HOUR_S))
            hours = np.tile(np.array(Hour(), np.float64), (len(rows.keys), DAY_S // HOUR_S, 1))
            hours[rows.series, (rows.start - day) // HOUR_S] = np.transpose([rows.columns[own] for own in Hour._fields])
            self._days[day] = _Day({key: number for number, key in enumerate(rows.keys)}, hours)
        numbers, hours = self._days[day]
        return Hour(*hours[numbers[key], (start - day) // HOUR_S].tolist()) if key in numbers else Hour()

    async def read_lives(self) -> Mapping[Key, Life]:
        if self._lives is None:
            today = self.hour // DAY_S * DAY_S
            rows = await self._read(range(today - EARLIER_WEEKS[-1] - DAY_S, today, DAY_S))
            first, last = np.full(len(rows.keys), np.inf), np.zeros(len(rows.keys))
            np.minimum.at(first, rows.series, rows.start + rows.columns["first_second"])
            np.maximum.at(last, rows.series, rows.start + rows.columns["last_second"])
            self._lives = dict(zip(rows.keys, map(Life, first.tolist(), last.tolist(), strict=True), strict=True))
        return self._lives

    async def has_existed(self, key: Key, at: int) -> bool:
        """Return whether a service had sent requests before a time of an earlier day. Only then is a pause its own."""
        life = (await self.read_lives()).get(key)
        return life is not None and life.first < at

    async def _read(self, periods: range) -> Rows:
        return await read_earlier_rows(self._context, ACTIVITY, periods, self.hour)
