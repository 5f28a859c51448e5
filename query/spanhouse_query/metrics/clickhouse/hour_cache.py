"""A cache for the results of PromQL range functions, split by hour.

A cached hour is valid until new data points arrive for the hour. Dashboards repeat a query for a time range that moves
on a little each time, so only the new part of the range has to be read.
"""

from collections.abc import Awaitable, Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby

from spanhouse_runtime.units import HOUR_MS, ceil_div, round_up

from spanhouse_query.metrics.clickhouse.evaluation import Result
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader

# Data points become visible up to so long after the arrival time that is stored for them.
_INSERT_DELAY = 120_000
# Larger results would evict everything else.
_MAX_BYTES = 1 << 20
_BYTES_PER_LABEL_SET = 256

# Hours are (until - 1 h, until], as in schema/metrics.sql.
_ARRIVALS = """
SELECT toUnixTimestamp(until) AS until_seconds, toUnixTimestamp64Milli(max(arrived)) AS newest
FROM metric_arrivals
WHERE tenant = {tenant:String}
    AND until > toDateTime({after:UInt32}, 'UTC')
    AND until <= toDateTime({until:UInt32}, 'UTC')
GROUP BY until
"""


@dataclass(frozen=True, slots=True)
class _HourResult(Result):
    @property
    def nbytes(self) -> int:
        return self.matrix.values.nbytes + self.matrix.present.nbytes + _BYTES_PER_LABEL_SET * len(self.matrix.labels)


def is_cacheable(steps: Steps, series: Iterable[Series]) -> bool:
    """Return whether the result of a PromQL range function can be cached by hour.

    The evaluation steps have to fill several hours, and the results have to be numbers that depend on data points only.
    The metric `target_info` does not qualify, because it changes when its resource is seen again.
    """
    has_hours = steps.last - steps.start >= 2 * HOUR_MS and steps.step * 4 <= HOUR_MS
    return has_hours and not any(s.part in ("histogram", "info") for s in series)


class HourCache:
    """A cache of one tenant's results of PromQL range functions, by hour.

    key: everything that a result depends on, besides the function, its time range and the data points.
    """

    def __init__(self, reader: Reader, cache: TenantCache, key: Hashable) -> None:
        self._reader = reader
        self._cache = cache
        self._key = key

    async def evaluate(self, query: WindowQuery, compute: Callable[[Steps], Awaitable[Result]]) -> Matrix:
        """Return the result of a PromQL range function, from the cache where possible.

        compute: evaluates the function for consecutive hours that are not cached.
        """
        hours = list(_split_by_hour(query.steps))
        arrivals = await self._read_arrivals(hours, query.window)
        keys = [self._hour_key(query, hour, arrivals) for hour in hours]
        cached = [None if key is None else self._cache.get(key, _HourResult) for key in keys]
        if any(result.uses_minutes for result in cached if result):
            self._reader.record_tier("minute")
        matrices: list[Matrix] = []
        for is_cached, group in groupby(range(len(hours)), key=lambda place: cached[place] is not None):
            places = list(group)
            if is_cached:
                matrices += [result.matrix for place in places if (result := cached[place])]
                continue
            computed = await compute(Steps(hours[places[0]].start, hours[places[-1]].end, query.steps.step))
            parts = _split_columns(computed.matrix, [hours[place].count for place in places])
            for place, part in zip(places, parts, strict=True):
                matrices.append(part)
                result = _HourResult(part, computed.uses_minutes)
                if (key := keys[place]) is not None and result.nbytes <= _MAX_BYTES:
                    self._cache.put(key, result)
        return Matrix.join_steps(matrices).select_steps(slice(-query.steps.count, None)).drop_empty()

    async def _read_arrivals(self, hours: Sequence[Steps], window: int) -> Mapping[int, int]:
        """Return the latest time at which a data point of each hour arrived, in unix milliseconds."""
        after, until = (hours[0].start - window) // HOUR_MS * 3600, ceil_div(hours[-1].end, HOUR_MS) * 3600
        rows = await self._reader.rows(_ARRIVALS, after=max(after, 0), until=max(until, 0))
        return {row["until_seconds"] // 3600: row["newest"] for row in rows}

    def _hour_key(self, query: WindowQuery, hour: Steps, arrivals: Mapping[int, int]) -> Hashable | None:
        """Return the cache key for the results of an hour, or None if some data points may not be visible yet."""
        hours_read = range((hour.start - query.window) // HOUR_MS + 1, ceil_div(hour.end, HOUR_MS) + 1)
        newest = max((arrivals.get(number, 0) for number in hours_read), default=0)
        if newest > self._reader.now // 1_000_000 - _INSERT_DELAY:
            return None
        return self._key, query.function, query.window, query.parameters, hour, newest


def _split_by_hour(steps: Steps) -> Iterator[Steps]:
    """Split the evaluation steps of a query by hour.

    The first hour is extended to its beginning, so that a later query can reuse the cached result.
    """
    first = steps.start - (steps.start - 1) % HOUR_MS // steps.step * steps.step
    while first <= steps.last:
        end = round_up(first, HOUR_MS)
        hour = Steps(first, min(end, steps.last), steps.step)
        yield Steps(hour.start, hour.last, steps.step)
        first = hour.last + steps.step


def _split_columns(matrix: Matrix, counts: Sequence[int]) -> Iterator[Matrix]:
    """Split a matrix (series by time step) into matrices of consecutive steps.

    counts: number of steps in each part. The parts are copies, because a view would keep the whole matrix in memory.
    """
    first = 0
    for count in counts:
        steps = slice(first, first + count)
        yield Matrix(matrix.labels, matrix.values[:, steps].copy(), matrix.present[:, steps].copy()).drop_empty()
        first += count
