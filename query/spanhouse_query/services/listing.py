"""Queries for a list of services or operations, and its comparison with the past."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from anyio import to_thread
from spanhouse_runtime.concurrently import run_both
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.judgement import SampleSource, read_judgements, usual_period
from spanhouse_query.services.marks import RECENT, History, Mark, Observation, Periods, find_marks, rank
from spanhouse_query.services.minutes import ServiceMinutes, read_service_minutes, read_service_steps
from spanhouse_query.services.operation_roles import OperationRole, OperationRoles, read_operation_roles
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import RED_TABLES, RedSource, select_red_source
from spanhouse_query.services.totals import Key, Steps, Subject, Totals, add_up_services, read_totals
from spanhouse_query.store_access.ownership import Ownership, read_ownership
from spanhouse_query.store_access.tiers import finest_tier
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.thresholds import Judgement, Sample

SPARKLINE_POINTS = 30
_MIN_SPARKLINE_LENGTH = 5 * MINUTE_NS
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
    roles: those of the operations, once they are read.
    needs_steps: False allows coarser rollups, whose requests count for the step in which they begin.
    keeps_rows: whether a list of services keeps the rows that it has added up, for `rows_of`.
    skips_empty_start: whether to call `skip_empty_start` before anything is added up.
    view_options: for the `RequestView`, such as whether it shows sidecars.
    """

    _view: RequestView

    def __init__(
        self,
        context: RequestContext,
        subject: Subject,
        time_range: TimeRange,
        *,
        needs_steps: bool = True,
        keeps_rows: bool = False,
        skips_empty_start: bool = False,
        **view_options: Any,
    ) -> None:
        self._keeps_rows = keeps_rows
        self._skips_empty_start = skips_empty_start
        self._rows: dict[TimeRange, ServiceMinutes] = {}
        self._needs_steps = needs_steps
        self._context = context
        self._subject = subject
        self._view_options = view_options
        self.red, self.steps = self._select(time_range)
        self._elapsed = self.red.effective.elapsed(context.reader.now)
        self.previous_range = self._before(self._elapsed.align(MINUTE_NS).end - self._elapsed.start)
        self.ownership: Mapping[str, Ownership] = {}
        self.roles = OperationRoles()
        self._minutes: ServiceMinutes | None = None

    async def read(self, apdex_t: int) -> list[Entry]:
        """Return those with spans in the range, with the longest total duration first."""
        # Only the previous period shows whether the first spans are in the range.
        await self._load_view(self.previous_range.start if self._skips_empty_start else self.red.effective.start)
        current, _ = await run_both(self._read_totals(self.red, self.steps, apdex_t), self._read_roles(self.red))
        return [Entry(key, Observation(totals)) for key, totals in current.items()]

    async def compare(self, apdex_t: int) -> list[Entry]:
        """Return those with spans in the range and the silent ones, by their role and then the worst first."""
        await self._load_view(self.previous_range.start)
        (current, previous), (history, _) = await run_both(
            run_both(self._read_totals(self.red, self.steps, apdex_t), self._read_period(self.previous_range)),
            run_both(self._read_history(), self._read_ownership(may_be_old=self._context.is_refresh)),
        )
        judgements, _ = await run_both(self._judge(current), self._read_roles(self._select_listed()))
        entries = list(self._mark(current, previous, history, judgements))
        if brief := {entry.key for entry in entries if "silent" in (entry.marks or ()) and entry.observation.is_brief}:
            scripts = brief - await self._read_servers()
            entries = list(self._mark(current, previous, history, judgements, scripts))
        return sorted(entries, key=self._rank)

    async def read_rows(self, omitted: str) -> ServiceMinutes | None:
        """Return the rows of the range as `rows_of` does, without the cost of adding them up for each service."""
        await self._load_view(self.red.effective.start)
        return _omit_service(await self._read_rows(self.red, self.steps), omitted)

    def rows_of(self, period: TimeRange, omitted: str | None) -> ServiceMinutes | None:
        """Return the rows of a period that was read, without those of one service. Return None if there are none."""
        return _omit_service(self._rows.get(self._select(period)[0].effective), omitted)

    def skip_empty_start(self) -> None:
        """Begin the steps with the first minute that was read, so that a new installation gets shorter ones.

        They stay as they are if the period before the range has spans, or if there are too many minutes to keep them.
        """
        if not self._minutes:
            return
        effective = self.red.effective
        start = min(int(self._minutes.starts.min()), effective.end - _MIN_SPARKLINE_LENGTH)
        if start > effective.start:
            self.steps = Steps.covering(TimeRange(start, effective.end), MINUTE_NS, SPARKLINE_POINTS)

    def role_of(self, key: Key) -> OperationRole:
        """Return the role of an entry. Services and the names of requests count as requests."""
        return self.roles.of(key) if self._subject.by == "span" else "request"

    def _rank(self, entry: Entry) -> tuple[int, int, float]:
        return literals(OperationRole).index(self.role_of(entry.key)), *rank(entry.observation, entry.marks or [])

    def _mark(
        self,
        current: Mapping[Key, Totals],
        previous: Mapping[Key, Totals],
        history: Mapping[Key, History],
        judgements: Mapping[Key, Judgement],
        scripts: Collection[Key] = (),
    ) -> Iterator[Entry]:
        starts = [row.first_seen for period in (current, previous, history) for row in period.values()]
        periods = Periods(oldest=min(starts, default=0), end=self._elapsed.end, step=self.steps.length)
        for key in dict.fromkeys([*current, *previous, *history]):
            judgement = judgements.get(key, Judgement())
            observation = Observation(current.get(key), previous.get(key), history.get(key), judgement)
            can_be_silent = self.role_of(key) == "request" and key not in scripts
            marks = list(find_marks(observation, periods, can_be_silent=can_be_silent))
            if observation.current or marks:
                yield Entry(key, observation, marks)

    async def _load_view(self, start: int) -> None:
        """Choose the requests of all periods from a time on, and take their minutes from the cache if it can."""
        subject, time_range = self._subject, TimeRange(min(start, self.red.effective.start), self.red.effective.end)
        self._view = await RequestView.read(
            self._context, time_range, service=subject.service, times_streams=subject.by == "span", **self._view_options
        )
        self.red = self._view.of_rollups(self._select(self.red.effective)[0])
        # One period of operations is cheaper to add up in ClickHouse.
        if subject.by == "service" or start < self.red.effective.start:
            self._minutes = await read_service_minutes(self._context, time_range, self._view, by=subject.by)
        if self._skips_empty_start:
            self.skip_empty_start()

    async def _read_roles(self, red: RedSource) -> None:
        if self._subject.by != "service":
            self.roles = await read_operation_roles(self._context.reader, self._subject, red)

    async def _read_servers(self) -> set[Key]:
        """Return those that receive requests or messages. Unlike a script, they are not meant to end."""
        red = self._select_listed()
        sql = f"SELECT DISTINCT {self._subject.keys} FROM ({red.sql}\n) WHERE kind IN ('server', 'consumer')"
        rows = await self._context.reader.cached_rows(RED_TABLES, sql, **red.parameters)
        return {Key(row["key_name"], row["key_kind"]) for row in rows}

    def _select_listed(self) -> RedSource:
        """Select the rollups of all that a comparison can list, including those that have been silent for a day."""
        start = max(0, min(self.previous_range.start, self._elapsed.end - RECENT))
        period = TimeRange(start // HOUR_NS * HOUR_NS, self.red.effective.end)
        red = select_red_source(period, self._context.settings.retention, self._context.reader.now)
        return self._view.of_rollups(red)

    async def _read_totals(self, red: RedSource, steps: Steps, apdex_t: int = 0) -> dict[Key, Totals]:
        if self._minutes is None and not self._keeps_rows:
            return await read_totals(self._context.reader, self._subject, red, steps, apdex_t)
        rows = await self._read_rows(red, steps)
        if rows is None or not len(rows.counts):
            return {}
        if self._keeps_rows:
            self._rows[red.effective] = rows
        return await to_thread.run_sync(add_up_services, rows, steps, apdex_t)

    async def _read_rows(self, red: RedSource, steps: Steps) -> ServiceMinutes | None:
        if self._minutes:
            return self._minutes.within(red.effective)
        return await read_service_steps(self._context.reader, red, steps.start, steps.length)

    async def _judge(self, current: Mapping[Key, Totals]) -> dict[Key, Judgement]:
        source = SampleSource(self._context, repr((self._subject, self._view)), self._read_samples)
        usual = await source.read_past(usual_period(self._context, self.red.effective))
        return await read_judgements(source, self.red.effective, _list_samples(current), usual)

    async def _read_samples(self, period: TimeRange) -> dict[Key, Sample]:
        red, steps = self._select(period)
        red = self._view.of_rollups(red)
        if self._minutes and self.previous_range.start <= red.effective.start:
            totals = await to_thread.run_sync(add_up_services, self._minutes.within(red.effective), steps)
        else:
            totals = await read_totals(self._context.reader, self._subject, red, steps)
        return _list_samples(totals)

    async def _read_period(self, period: TimeRange) -> dict[Key, Totals]:
        red, steps = self._select(period)
        return await self._read_totals(self._view.of_rollups(red), steps)

    async def _read_history(self) -> dict[Key, History]:
        reader, before = self._context.reader, self._before(_HISTORY)
        whole_days = TimeRange(before.start // DAY_NS * DAY_NS, before.end)
        red = select_red_source(whole_days, self._context.settings.retention, reader.now)
        red = self._view.of_rollups(red)
        load = partial(reader.rows, history_sql(self._subject, red.sql), **red.parameters)
        version = reader.store.red_write_count(red.effective.start, red.effective.end)
        key = "history", repr(self._subject), self._view, red.effective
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


def _omit_service(rows: ServiceMinutes | None, service: str | None) -> ServiceMinutes | None:
    if rows and service in rows.names:
        rows = rows[rows.counts.service != rows.names.index(service)]
    return rows if rows and len(rows.counts) else None
