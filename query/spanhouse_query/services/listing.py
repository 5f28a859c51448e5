"""Queries for a list of services or operations, and its comparison with the past."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import partial

from anyio import to_thread
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.judgement import SampleSource, read_judgements, usual_period
from spanhouse_query.services.marks import RECENT, History, Mark, Observation, Periods, find_marks, rank
from spanhouse_query.services.minutes import ServiceMinutes, read_service_minutes, read_service_steps
from spanhouse_query.services.ownership import Environment, Ownership, read_ownership
from spanhouse_query.services.rollups import RED_TABLES, RedSource, select_red_source
from spanhouse_query.services.totals import Key, Steps, Subject, Totals, add_up_services, all_services, read_totals
from spanhouse_query.store_access.tiers import finest_tier
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Judgement, Sample

SPARKLINE_POINTS = 30
_HISTORY = 30 * DAY_NS
# Operations can have ids in their names. The rarest of these then count as new.
_MAX_HISTORY_ROWS = 50_000


@dataclass(frozen=True, slots=True)
class Entry:
    """A service or operation in a list. marks: None without a comparison."""

    key: Key
    observation: Observation
    marks: list[Mark] | None = None


def _list_samples(totals: Mapping[Key, Totals]) -> dict[Key, Sample]:
    return {key: row.sample for key, row in totals.items()}


def history_sql(subject: Subject, red: str) -> str:
    """Build the query for the first and last span of each service or operation. red: subquery of a `RedSource`."""
    return f"""
SELECT
    {subject.keys},
    sumIf(r.spans, {subject.is_request}) AS spans,
    toUnixTimestamp64Nano(min(r.first_seen)) AS first_seen,
    toUnixTimestamp64Nano(max(r.last_seen)) AS last_seen
FROM ({red}
) AS r
WHERE {subject.where}
GROUP BY key_name, key_kind
ORDER BY spans DESC
LIMIT {_MAX_HISTORY_ROWS}
"""


class Listing:
    """Reads the services, or the operations of a service, in a time range.

    red: the source of the time range. steps: the steps of its sparklines.
    previous_range: the period before it, as long as its elapsed part. ownership: by service, once it is read.
    needs_steps: False allows coarser rollups, whose requests count for the step in which they begin.
    keeps_rows: whether a list of services keeps the rows that it has added up, for `rows_of`.
    """

    def __init__(
        self,
        context: RequestContext,
        subject: Subject,
        time_range: TimeRange,
        *,
        needs_steps: bool = True,
        keeps_rows: bool = False,
    ) -> None:
        self._keeps_rows = keeps_rows
        self._rows: dict[TimeRange, ServiceMinutes] = {}
        self._needs_steps = needs_steps
        self._context = context
        self._subject = subject
        self._environment: Environment | None = None
        self.red, self.steps = self._select(time_range)
        self._elapsed = self.red.effective.elapsed(context.reader.now)
        self.previous_range = self._before(self._elapsed.align(MINUTE_NS).end - self._elapsed.start)
        self.ownership: Mapping[str, Ownership] = {}
        self._minutes: ServiceMinutes | None = None

    async def select_environment(self, name: str) -> None:
        """Limit all later reads to an environment."""
        await self._read_ownership(may_be_old=False)  # or the counts could include other environments
        service = self._subject.parameters.get("service")
        self._environment = Environment.find(
            name, {other: owner for other, owner in self.ownership.items() if service in (None, other)}
        )
        self.red = self._environment.narrow(self.red)

    async def read(self, apdex_t: int) -> list[Entry]:
        """Return those with spans in the range, with the longest total duration first."""
        if self._subject == all_services():  # one period of operations is cheaper to add up in ClickHouse
            await self._load_minutes(self.red.effective.start)
        current = await self._read_totals(self.red, self.steps, apdex_t)
        return [Entry(key, Observation(totals)) for key, totals in current.items()]

    async def compare(self, apdex_t: int) -> list[Entry]:
        """Return those with spans in the range and the silent ones, the worst first."""
        await self._load_minutes(self.previous_range.start)
        (current, previous), (history, _) = await run_both(
            run_both(self._read_totals(self.red, self.steps, apdex_t), self._read_period(self.previous_range)),
            run_both(self._read_history(), self._read_ownership(may_be_old=self._context.is_refresh)),
        )
        judgements = await self._judge(current, previous)
        entries = list(self._mark(current, previous, history, judgements))
        return sorted(entries, key=lambda entry: rank(entry.observation, entry.marks or []))

    def rows_of(self, period: TimeRange, omitted: str | None) -> ServiceMinutes | None:
        """Return the rows of a period that was read, without those of one service. Return None if there are none."""
        rows = self._rows.get(self._select(period)[0].effective)
        if rows and omitted in rows.names:
            rows = rows[rows.counts.service != rows.names.index(omitted)]
        return rows if rows and len(rows.counts) else None

    def _mark(
        self,
        current: Mapping[Key, Totals],
        previous: Mapping[Key, Totals],
        history: Mapping[Key, History],
        judgements: Mapping[Key, Judgement],
    ) -> Iterator[Entry]:
        starts = [row.first_seen for period in (current, previous, history) for row in period.values()]
        periods = Periods(oldest=min(starts, default=0), end=self._elapsed.end, step=self.steps.length)
        for key in dict.fromkeys([*current, *previous, *history]):
            earlier = history.get(key)
            if not self._has_own_history(key):
                if key not in current and key not in previous:
                    continue
                # Spans of other environments only tell that the service is not new.
                earlier = earlier and History(0, earlier.first_seen, earlier.first_seen)
            observation = Observation(current.get(key), previous.get(key), earlier, judgements.get(key, Judgement()))
            marks = list(find_marks(observation, periods))
            if observation.current or marks:
                yield Entry(key, observation, marks)

    def _has_own_history(self, key: Key) -> bool:
        """Return whether the history, which is read from the rollups, has no spans of other environments."""
        if self._environment is None:
            return True
        service = self._subject.parameters.get("service", key.name)
        return list(self.ownership.get(service, Ownership()).environments) == [self._environment.name]

    async def _load_minutes(self, start: int) -> None:
        """Take the minutes of all periods from the cache, if it has the dimensions of this list."""
        if self._environment is None:
            time_range = TimeRange(min(start, self.red.effective.start), self.red.effective.end)
            service = self._subject.parameters.get("service")
            self._minutes = await read_service_minutes(
                self._context, time_range, service, by_operation=service is not None
            )

    async def _read_totals(self, red: RedSource, steps: Steps, apdex_t: int = 0) -> dict[Key, Totals]:
        reader, rows = self._context.reader, self._minutes and self._minutes.within(red.effective)
        if rows is None and not self._keeps_rows:
            return await read_totals(reader, self._subject, red, steps, apdex_t)
        rows = rows or await read_service_steps(reader, red, steps.start, steps.length)
        if rows is None or not len(rows.counts):
            return {}
        if self._keeps_rows:
            self._rows[red.effective] = rows
        return await to_thread.run_sync(add_up_services, rows, steps, apdex_t)

    async def _judge(self, current: Mapping[Key, Totals], previous: Mapping[Key, Totals]) -> dict[Key, Judgement]:
        source = SampleSource(self._context, repr((self._subject, self._environment)), self._read_samples)
        usual: Mapping[Key, Sample] = _list_samples(previous)
        if "raw" not in self.red.tiers:  # a day of spans would take too long
            usual = await source.read_past(usual_period(self._context, self.red.effective))
        return await read_judgements(source, self.red.effective, _list_samples(current), usual)

    async def _read_samples(self, period: TimeRange) -> dict[Key, Sample]:
        red, steps = self._select(period)
        red = self._environment.narrow(red) if self._environment else red
        if self._minutes and self.previous_range.start <= red.effective.start:
            totals = await to_thread.run_sync(add_up_services, self._minutes.within(red.effective), steps)
        else:
            totals = await read_totals(self._context.reader, self._subject, red, steps)
        return _list_samples(totals)

    async def _read_period(self, period: TimeRange) -> dict[Key, Totals]:
        red, steps = self._select(period)
        red = self._environment.narrow(red) if self._environment else red
        return await self._read_totals(red, steps)

    async def _read_history(self) -> dict[Key, History]:
        reader, before = self._context.reader, self._before(_HISTORY)
        whole_days = TimeRange(before.start // DAY_NS * DAY_NS, before.end)
        red = select_red_source(whole_days, self._context.settings.retention, reader.now)
        sql = history_sql(self._subject, red.sql)
        load = partial(reader.rows, sql, **red.parameters, **self._subject.parameters)
        version = reader.store.red_write_count(red.effective.start, red.effective.end)
        key = "history", repr(self._subject), red.effective
        rows = await reader.cache.read(key, load, tables=RED_TABLES, version=version)
        return {
            Key(row["key_name"], row["key_kind"]): History(row["spans"], row["first_seen"], row["last_seen"])
            for row in rows
        }

    async def _read_ownership(self, *, may_be_old: bool) -> None:
        if not self.ownership:
            since = max(0, min(self.previous_range.start, self._elapsed.end - RECENT))
            since -= since % MINUTE_NS  # so that refreshes share a cache entry
            self.ownership = await read_ownership(self._context.reader, since, may_be_old=may_be_old)

    def _before(self, length: int) -> TimeRange:
        """Return the period that ends where the time range starts. It is never empty and never before 1970."""
        end = max(MINUTE_NS, self._elapsed.start)
        return TimeRange(max(0, end - length), end)

    def _select(self, time_range: TimeRange) -> tuple[RedSource, Steps]:
        """Select the coarsest rollups that still give half of SPARKLINE_POINTS."""
        retention, now = self._context.settings.retention, self._context.reader.now
        length = time_range.end - time_range.start
        longest = next((unit for unit in (DAY_NS, HOUR_NS) if length >= unit * SPARKLINE_POINTS // 2), MINUTE_NS)
        unit = max(longest, finest_tier(time_range.start, retention, now).unit)
        red = select_red_source(time_range, retention, now, step=unit if self._needs_steps else None)
        return red, Steps.covering(red.effective, unit, SPARKLINE_POINTS)
