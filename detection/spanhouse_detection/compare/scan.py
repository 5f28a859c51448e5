"""Reads the minutes for a watch, and continues where the last evaluation has stopped. Times are unix seconds."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from anyio import to_thread
from spanhouse_query.interface.rollups import retention_start
from spanhouse_query.interface.series import Labels
from spanhouse_query.interface.services import read_recount_time
from spanhouse_query.interface.tenant_data import MINUTE_TIER, RequestContext, check_deadline
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S, SECOND_NS, round_up

from spanhouse_detection.compare.history import HISTORY, Totals
from spanhouse_detection.compare.measure import Measure
from spanhouse_detection.compare.series_index import Level, Recount
from spanhouse_detection.compare.watch import Watch
from spanhouse_detection.measure.delays import MAX_DELAY
from spanhouse_detection.measure.imports import read_source_version
from spanhouse_detection.measure.rows import RowReader, Rows

_RUN_UP = 30 * MINUTE_S
"""How long before its first result a new watch begins at least."""
_UNSETTLED = MAX_DELAY + MINUTE_S
_ROWS_AT_ONCE = 500_000
_ROWS_PER_SECOND = 2000
"""An import starts a watch anew, but only after a second for each of so many rows that its last start has read."""


class Firing(NamedTuple):
    """An alert that reads the gauge.

    is_inherited: whether it began under another threshold. is_proof: whether it shows that this measure is unusual.
    """

    labels: Labels
    since: int
    is_inherited: bool
    is_proof: bool


@dataclass(slots=True)
class Checkpoint:
    """A watch up to the minutes for which spans may still arrive.

    version: a time, and a number that changes with the data before it. started_at, rows: of the first evaluation.
    imports: how many have started the watch anew. earlier: the finished parts of a start that has run out of time.
    recounted_at: the time with which the watch has started, see `Recount`. memory: of a `DirectMeasure`.
    """

    watch: Watch | None = None
    version: tuple[int, int] = (0, 0)
    has_import: bool = False
    started_at: int = 0
    rows: int = 0
    imports: int = 0
    earlier: dict[int, Watch] = field(default_factory=dict)
    recounted_at: int = 0
    memory: dict[str, Any] = field(default_factory=dict)


@dataclass(slots=True)
class Scan:
    """One evaluation of a measure. nodes: if there are any, only their series are needed."""

    context: RequestContext
    rows: RowReader
    measure: Measure
    size: float
    alerts: Sequence[Firing]
    levels: Sequence[Level]
    nodes: frozenset[str] = frozenset()
    _row_count: int = 0
    _recounted_at: int = 0

    @property
    def _now(self) -> int:
        return self.context.reader.now // SECOND_NS

    async def run(self, first: int, last: int, checkpoint: Checkpoint, see: Callable[[Watch], None]) -> Watch:
        """Call a function after each minute, at least for those that end from `first` to `last`.

        The checkpoint advances also if the time runs out, so that the next evaluation has less to do.
        """
        reader = self.context.reader
        self._recounted_at = await read_recount_time(reader, last * SECOND_NS) // SECOND_NS
        if self._recounted_at != checkpoint.recounted_at:
            checkpoint.watch, checkpoint.recounted_at, checkpoint.earlier = None, self._recounted_at, {}
        previous = None
        if checkpoint.watch is None or not await self._can_continue(checkpoint, checkpoint.watch, first):
            # An import can disprove that requests were missing, but not that some have failed.
            if checkpoint.watch and _is_just_before(checkpoint.watch, first) and self.measure.operator == "above":
                previous = checkpoint.watch
            checkpoint.watch = await self._start(previous.until if previous else first, checkpoint.earlier)
            checkpoint.imports = checkpoint.imports + 1 if checkpoint.has_import else 0
            checkpoint.has_import, checkpoint.rows, checkpoint.started_at = False, 0, self._now
        watch = checkpoint.watch.snapshot()
        settled = max(watch.until, min(last - MINUTE_S, self._now // MINUTE_S * MINUTE_S - _UNSETTLED))
        checkpoint.version = settled, await self._read_version(watch.start, settled)

        def after_minute(watch: Watch) -> None:
            if previous and (previous.until, previous.levels) == (watch.until, watch.levels):
                watch.continue_evidence(previous)
            is_exact = not reader.inexact_calls or watch.until * SECOND_NS < reader.inexact_calls.minutes.start
            if watch.until <= settled and is_exact:
                checkpoint.watch = watch.snapshot()
            see(watch)

        await self._advance(watch, last, after_minute)
        checkpoint.rows = checkpoint.rows or self._row_count
        for hour in [hour for hour in watch.summaries if hour < settled]:
            del watch.summaries[hour]
        return watch

    async def _can_continue(self, checkpoint: Checkpoint, watch: Watch, first: int) -> bool:
        # A new watch each day forgets the series that have ended.
        if watch.levels != self.levels or not _is_just_before(watch, first) or first > watch.start + DAY_S:
            return False
        end, version = checkpoint.version
        checkpoint.has_import |= version != await self._read_version(watch.start, end)
        # Some senders always have a few very late spans.
        pause = checkpoint.rows // _ROWS_PER_SECOND + min(checkpoint.imports * MINUTE_S, _RUN_UP)
        return not checkpoint.has_import or self._now < checkpoint.started_at + pause

    async def _read_version(self, start: int, end: int) -> int:
        """Return a number that changes if spans are added to the past of a watch."""
        reader, source = self.context.reader, self.measure.source
        return await read_source_version(reader, source, start - HISTORY, end, _UNSETTLED + MINUTE_S)

    async def _start(self, first: int, finished: dict[int, Watch]) -> Watch:
        """Return a new watch. The series of older alerts get what was usual before these began."""
        watch = self._create_watch(first)
        older: defaultdict[int, list[Firing]] = defaultdict(list)
        for alert in self.alerts:
            if alert.since < watch.start + _RUN_UP:
                older[(alert.since - _RUN_UP) // HOUR_S].append(alert)
        for hour, alerts in sorted(older.items(), reverse=True):
            nodes = frozenset(alert.labels.get(self.measure.labels[0], "") for alert in alerts)
            times = [round_up(alert.since, MINUTE_S) for alert in alerts]
            if hour not in finished or finished[hour].levels != self.levels:
                earlier = self._create_watch(min(times))
                await replace(self, alerts=alerts, nodes=nodes)._advance(earlier, max(times), lambda _: None)
                finished[hour] = earlier
            watch.continue_episodes(finished[hour], nodes)
        finished.clear()
        return watch

    def _create_watch(self, first: int) -> Watch:
        start, recount = (first - _RUN_UP) // HOUR_S * HOUR_S, Recount()
        if self._recounted_at > start - HISTORY:
            earlier_alerts = [alert.labels for alert in self.alerts if alert.since < self._recounted_at]
            recount = Recount(self._recounted_at, earlier_alerts)
        return Watch(self.measure, self.size, self.levels, recount, start)

    async def _advance(self, watch: Watch, end: int, after_minute: Callable[[Watch], None]) -> None:
        hours = [hour for hour in range(round_up(watch.until, HOUR_S), end, HOUR_S) if hour not in watch.summaries]
        history = await self._read(watch, range(hours[0] - HISTORY, hours[-1], HOUR_S) if hours else range(0))
        is_strict = any(alert.is_inherited for alert in self.alerts)
        beginning: defaultdict[int, list[Labels]] = defaultdict(list)
        for alert in self.alerts:
            if alert.is_proof and not watch.index.is_accepted(alert.labels, alert.since):
                beginning[min(round_up(alert.since, MINUTE_S), end)].append(alert.labels)

        def add_minutes(totals: Totals, until: int) -> None:
            while watch.until < until:
                check_deadline()
                if watch.until in hours:
                    watch.summarize(history, watch.until)
                watch.add_minute(totals, is_strict=is_strict)
                if watch.until in beginning:
                    watch.begin_episodes(beginning[watch.until])
                after_minute(watch)

        stored_since = retention_start(MINUTE_TIER, self.context.settings.retention, self.context.reader.now)
        while watch.until < end:
            minutes = max(_ROWS_AT_ONCE // max(len(watch.index.series), 1000), 30)
            until = min(watch.until + minutes * MINUTE_S, end)
            totals = await self._read(watch, range(max(watch.until, stored_since // SECOND_NS), until, MINUTE_S))
            await to_thread.run_sync(add_minutes, totals, until)

    async def _read(self, watch: Watch, periods: range) -> Totals:
        rows: Rows = await self.rows.read(self.context, self.measure.source, periods, self.nodes)
        self._row_count += len(rows.series)
        return await to_thread.run_sync(watch.index.total, rows, periods.step // MINUTE_S)


def _is_just_before(watch: Watch, time: int) -> bool:
    return watch.until < time <= watch.until + 2 * HOUR_S
