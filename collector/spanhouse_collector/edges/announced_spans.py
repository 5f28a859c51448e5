"""Check that the spans of a minute were read completely. A replica may have a row of `arrivals` before its spans."""

import logging
from collections.abc import Collection, Mapping

from prometheus_client import Counter
from spanhouse_storage import QueryLimits, Store

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.edges.units import Unit, Window

logger = logging.getLogger(__name__)

_MAX_WAIT_MS = 600_000
_ANNOUNCED = """
SELECT toUnixTimestamp(minute) AS start, sum(call_spans) AS spans FROM arrivals
WHERE tenant = {tenant:String}
    AND minute >= toDateTime({since:Int64}, 'UTC') AND minute < toDateTime({until:Int64}, 'UTC')
GROUP BY start
"""


class AnnouncedSpans(DatabaseTask):
    """Decides which minutes may be published. incomplete: counts those that are published with missing spans."""

    def __init__(self, store: Store, limits: QueryLimits, incomplete: Counter) -> None:
        super().__init__(store, limits)
        self._incomplete = incomplete
        self._waiting_since: dict[Unit, int] = {}

    async def count(self, window: Window) -> dict[int, int]:
        """Return the number of announced spans for each minute. Call this before the spans are read."""
        rows = await self._rows(_ANNOUNCED, tenant=window.tenant, since=window.since, until=window.until)
        return {row["start"]: row["spans"] for row in rows}

    @property
    def waiting(self) -> Collection[Unit]:
        """The minutes in which spans were missing when they were last matched."""
        return self._waiting_since.keys()

    def select_ready(
        self, window: Window, announced: Mapping[int, int], read: Mapping[int, int], now: int
    ) -> list[int]:
        """Return the minutes that have all their spans, or have waited too long for them. now: unix milliseconds."""
        minutes = []
        for start in window.starts:
            minute, missing = (window.tenant, start), announced.get(start, 0) - read.get(start, 0)
            if missing > 0:
                if now - self._waiting_since.setdefault(minute, now) < _MAX_WAIT_MS:
                    continue
                self._incomplete.inc()
                logger.warning(
                    "%d stored spans of tenant %r in the minute at unix time %d cannot be read after ten minutes: "
                    "their calls are missing on the service map; check whether a replica of ClickHouse lags",
                    *(missing, *minute),
                )
            self._waiting_since.pop(minute, None)
            minutes.append(start)
        return minutes
