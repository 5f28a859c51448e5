"""What other spans say about a silent job: that no telemetry arrives, or that a run is under way."""

from collections.abc import Collection, Iterator
from typing import Any, NamedTuple

import numpy as np
from spanhouse_query.interface.rollups import IS_NO_CHECK
from spanhouse_query.interface.series import Bools, Floats
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import HOUR_S, MINUTE_S

from spanhouse_detection.compare.rare.activity import select_rollups
from spanhouse_detection.measure.rows import Key

_MIN_REQUESTS = 20
"""In the hour before a gap. With fewer, as where only jobs send spans, a gap in all telemetry is no news."""
_SQL = f"""
SELECT
    if(r.service IN {{services:Array(String)}}, [r.service::String, r.environment::String], []) AS owner,
    min(r.first_seen)::Float64 AS first, max(r.last_seen)::Float64 AS last,
    sumIf(r.requests, r.entry AND r.kind = 'server') AS served,
    maxIf(r.last_seen, r.entry)::Float64 AS last_request,
    maxIf(r.last_seen, NOT r.entry AND r.entry_type != 'root')::Float64 AS last_step
FROM (%s
) AS r
WHERE {IS_NO_CHECK}
GROUP BY r.start, owner
ORDER BY first
"""


class OtherSpans(NamedTuple):
    """rows: by minute or hour, for each of some services and for all others. end: of the time that was read."""

    rows: list[dict[str, Any]]
    end: float

    @classmethod
    async def read(cls, context: RequestContext, services: Collection[str], start: float, times: Floats) -> OtherSpans:
        hour, end = int(start // HOUR_S - 1) * HOUR_S, int(times[-1] // MINUTE_S + 1) * MINUTE_S
        red = await select_rollups(context, hour, end, int(times[0]) - HOUR_S)
        return cls(await context.reader.rows(_SQL % red.sql, red.parameters, services=sorted(services)), end)

    def find_outages(self, shortest: float) -> Iterator[tuple[float, float]]:
        """Yield the gaps in all telemetry that follow steady requests."""
        first, last, served = (np.array([row[name] for row in self.rows]) for name in ("first", "last", "served"))
        starts, ends = np.maximum.accumulate(last), np.append(first[1:], self.end)
        is_long = ends - starts > shortest
        for start, end in zip(starts[is_long].tolist(), ends[is_long].tolist(), strict=True):
            if served[(start - HOUR_S < last) & (last <= start)].sum() >= _MIN_REQUESTS:
                yield start, end

    def is_at_work(self, key: Key, times: Floats, within: float) -> Bools:
        """Return at which times a job's service has lately sent steps of a request that has not ended."""
        rows = [row for row in self.rows if row["owner"] == list(key[:2])]
        latest = np.searchsorted([row["first"] for row in rows], times, "right")
        request, step = (
            np.maximum.accumulate([0, *(row[name] for row in rows)])[latest] for name in ("last_request", "last_step")
        )
        return np.asarray((step > request + MINUTE_S) & (step > times - within))
