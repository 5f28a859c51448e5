"""Histograms of the requests that services have handled."""

import re
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from spanhouse_calls.sketches import ZERO_BUCKET
from spanhouse_query.interface.services import select_requests
from spanhouse_query.interface.tenant_data import MINUTE_TIER, Reader, TimeRange
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS
from spanhouse_storage.deletion.mutations import OF_TENANT, Mutations

from spanhouse_monitors.upstream.histogram import KEY_OFFSET, Histogram
from spanhouse_monitors.upstream.points import compile_patterns
from spanhouse_monitors.upstream.rollups import build_key
from spanhouse_monitors.upstream.source import Reading

DURATION, ERRORS = "service.duration", "service.errors"
# Not all ways of inserting spans record their arrival, so the rollups of this time are counted. They are small.
_MAX_DELAY = 24 * 60 * MINUTE_MS

_END = "(toInt64(toUnixTimestamp(start)) + 60) * 1000 AS end"
_COUNTS = f"SELECT {_END}, sum(spans) AS inputs FROM (%s) GROUP BY end"
_HISTOGRAMS = f"""
SELECT
    {_END}, service, sum(spans) AS inputs, sum(errors) AS failures, sumMap(buckets) AS weights,
    sum(duration_sum) AS total, min(duration_min) AS smallest, max(duration_max) AS largest
FROM (%s)
WHERE end IN {{minutes:Array(Int64)}}
GROUP BY end, service
"""
# Such a revision is neither sent nor corrected again. The second delay allows for a clock that is set back.
_IS_SETTLED = f"""batch <= (SELECT max(batch) FROM rollups_accepted WHERE {OF_TENANT})
    AND toInt64(toUnixTimestamp(minute)) * 1000 + {2 * _MAX_DELAY} < (
        SELECT argMax(checked, batch) FROM rollups_sent WHERE {OF_TENANT})"""


class ServiceSource:
    """The count of `service.duration` is the number of requests that are no streams, and that of `service.errors` the
    number of all that failed.
    """

    name = "services"
    max_inputs = 1 << 62  # spans are added up already

    def __init__(self, patterns: Iterable[str], min_requests: int = 0) -> None:
        self._min_requests = min_requests
        pattern = compile_patterns(patterns)
        self._metrics = {metric for metric in (DURATION, ERRORS) if re.match(pattern, metric)}

    async def count(self, reader: Reader, since: int, until: int, checked: int) -> Mapping[int, int]:
        if not self._metrics:
            return {}
        since = max(since, min(until, checked) // MINUTE_MS * MINUTE_MS - _MAX_DELAY)
        rows = await _read(reader, _COUNTS, since, until)
        return {row["end"]: row["inputs"] for row in rows}

    async def read(self, reader: Reader, minutes: Sequence[int]) -> Mapping[int, Reading]:
        readings: defaultdict[int, Reading] = defaultdict(Reading)
        for row in await _read(reader, _HISTOGRAMS, min(minutes) - MINUTE_MS, max(minutes), minutes=list(minutes)):
            reading, attributes = readings[row["end"]], {"service": row["service"]}
            reading.inputs += row["inputs"]
            if row["inputs"] < self._min_requests:
                continue
            rollups, seed = reading.histograms[None], f"{row['end']} {row['service']}"
            if DURATION in self._metrics and row["weights"]:
                buckets = Counter(
                    {
                        0 if index == ZERO_BUCKET else index + KEY_OFFSET: _round(weight, f"{seed} {index}")
                        for index, weight in row["weights"].items()
                    }
                )
                histogram = Histogram(+buckets, row["total"], row["smallest"], row["largest"])
                rollups[build_key(DURATION, "ns", attributes)] = histogram
            if ERRORS in self._metrics and (failures := _round(row["failures"], seed)):
                rollups[build_key(ERRORS, "{request}", attributes)].record(1, failures)
        return readings


async def empty_settled_revisions(mutations: Mutations) -> None:
    """Empty the revisions that name a deleted service. They have other services too, so those in use must stay."""
    if mutations.selection.service:
        condition = f"source = '{ServiceSource.name}' AND position(body, {{service:String}}) > 0 AND {_IS_SETTLED}"
        await mutations.update("rollups_sent", "body = ''", condition, "batch, source, minute")


async def _read(reader: Reader, sql: str, since: int, until: int, **parameters: Any) -> list[dict[str, Any]]:
    red = await select_requests(reader, MINUTE_TIER, TimeRange(since * MILLISECOND_NS, until * MILLISECOND_NS))
    return await reader.rows(sql % red.sql, red.parameters, **parameters)


def _round(weight: float, seed: str) -> int:
    """Round the adjusted count of sampled spans: without bias, and never to less if the weight grows."""
    return int(weight + (zlib.crc32(seed.encode()) % 1024 + 0.5) / 1024)
