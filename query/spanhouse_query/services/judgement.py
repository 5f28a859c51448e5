"""The periods that are compared to judge a time range, in the same way for each view (docs/reference/health.md)."""

from collections.abc import Awaitable, Callable, Hashable, Mapping
from dataclasses import dataclass
from functools import partial

from anyio import to_thread
from spanhouse_runtime.concurrently import run_all, run_both
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.tiers import MINUTE_TIER, align_to_tiers, finest_tier
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Judgement, Sample, is_comparable, judge

# A change that has just begun hardly moves the figures of a long range.
_LAST_MINUTES = 5 * MINUTE_NS
# In a new installation, a change soon becomes so much of all data that it looks usual. A short opening probably ends
# before the change, and a long one has enough requests of rare operations.
_NEW_FOR, _OPENINGS = HOUR_NS, (30 * SECOND_NS, 2 * MINUTE_NS, 8 * MINUTE_NS)


class _Samples[K](dict[K, Sample]):
    @property
    def nbytes(self) -> int:
        return sum(700 + len(repr(key)) for key in self)


@dataclass(frozen=True, slots=True)
class SampleSource[K]:
    """Reads the samples of a view in a period. name: identifies the view and its selection in the cache."""

    context: RequestContext
    name: Hashable
    read: Callable[[TimeRange], Awaitable[Mapping[K, Sample]]]

    async def read_past(self, period: TimeRange) -> Mapping[K, Sample]:
        """Read a period that hardly changes any more. It is cached for up to a minute."""

        async def load() -> _Samples[K]:
            return _Samples(await self.read(period))

        minute = self.context.reader.now // MINUTE_NS
        return await self.context.cache.read(("samples", self.name, period), load, version=minute)

    async def read_openings(self, end: int) -> list[Mapping[K, Sample]]:
        """Read the first minutes of an installation that is still new at the time `end`."""
        return await run_all([self.read_past(period) for period in await find_openings(self.context, end)])


def usual_period(context: RequestContext, window: TimeRange) -> TimeRange:
    """Return the day before a time range, or a period of its length if that is longer."""
    now = context.reader.now
    length = max(DAY_NS, window.elapsed(now).end - window.start)
    period = TimeRange(max(0, window.start - length) // HOUR_NS * HOUR_NS, max(MINUTE_NS, window.start))
    return align_to_tiers(period, context.settings.retention, now)


async def read_judgements[K](
    source: SampleSource[K], window: TimeRange, whole: Mapping[K, Sample], usual: Mapping[K, Sample]
) -> dict[K, Judgement]:
    """Judge everything with requests in a range. whole, usual: the samples of the range and of its `usual_period`."""
    if not whole:
        return {}
    now, retention = source.context.reader.now, source.context.settings.retention
    end = window.elapsed(now).align(MINUTE_NS).end
    # The page of a service judges the same whole minutes, so that both compare them with the same past.
    split = (window.elapsed(now).end - _LAST_MINUTES) // MINUTE_NS * MINUTE_NS
    has_minutes = finest_tier(split, retention, now) is MINUTE_TIER

    async def read_parts() -> tuple[Mapping[K, Sample], Mapping[K, Sample]]:
        # Rounded to whole minutes, a range of five minutes has six.
        if split <= window.start + MINUTE_NS or not has_minutes:
            return {}, {}
        last = await source.read(TimeRange(split, window.end))
        lacks_usual = any(is_comparable(whole.get(key)) and not is_comparable(usual.get(key)) for key in last)
        return last, await source.read_past(TimeRange(window.start, split)) if lacks_usual else {}

    (last, earlier), openings = await run_both(read_parts(), source.read_openings(end))

    def judge_one(key: K) -> Judgement:
        own_openings = [opening[key] for opening in openings if key in opening]
        return judge(whole[key], usual.get(key), own_openings, last.get(key), earlier.get(key))

    return await to_thread.run_sync(lambda: {key: judge_one(key) for key in whole})


async def find_openings(context: RequestContext, end: int) -> list[TimeRange]:
    """Return the first minutes of the busiest service of the last day, if it began in the hour before `end`."""
    reader, retention = context.reader, context.settings.retention
    if end <= DAY_NS or finest_tier(end - _NEW_FOR, retention, reader.now) is not MINUTE_TIER:
        return []
    red = select_red_source(TimeRange((end - DAY_NS) // HOUR_NS * HOUR_NS, end), retention, reader.now)
    sql = f"""
SELECT toUnixTimestamp64Nano(min(first_seen)) AS first
FROM ({red.sql}
)
GROUP BY service
ORDER BY sum(spans) DESC, service
LIMIT 1
"""
    load = partial(reader.rows, sql, red.parameters)
    rows = await context.cache.read(("first span", end), load, version=reader.now // MINUTE_NS)
    if not rows or (first := rows[0]["first"]) < end - _NEW_FOR:
        return []
    periods = (TimeRange(first, first + length).align(MINUTE_NS) for length in _OPENINGS)
    return [period for period in periods if period.end < end]
