"""The leader's work for the upstream tier: it stores a revision for each period that has changed, and sends it.

Some special cases:

- If points of a cumulative series arrive out of order, the total stays exact. A point that is older than one that was
  sent adds nothing, so its increase stays in the later period.
- If late hosts make a zone large enough, it stays in its former group for that period.
- If two senders have the same zone, each has its own series (`service.instance.id`), and the fleet adds them up.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.clock_steps import warn_of_setback
from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage import QueryLimits, Store

from spanhouse_monitors.nodes.registry import Queries
from spanhouse_monitors.upstream.coverage import Coverage
from spanhouse_monitors.upstream.cumulative import CumulativeSource, Positions
from spanhouse_monitors.upstream.delivery import Delivery
from spanhouse_monitors.upstream.ledger import SNAPSHOTS, Head, Ledger, Overtaken, Revision, encode_positions
from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.points import PointSource
from spanhouse_monitors.upstream.received import ReceivedSource
from spanhouse_monitors.upstream.revisions import revise
from spanhouse_monitors.upstream.rollups import Origin, Rollups, encode_rollups, end_of_minute
from spanhouse_monitors.upstream.samples import DeltaHistogramSource
from spanhouse_monitors.upstream.schedule import Phase, Schedule
from spanhouse_monitors.upstream.services import ServiceSource
from spanhouse_monitors.upstream.source import Reading, Source

_DELAY = 10_000
_MAX_LATENESS = 14 * 24 * 60 * MINUTE_MS  # as long as agents keep data
_MAX_POSITION_AGE = 24 * 60 * MINUTE_MS  # each batch repeats the positions, also those of series that have ended
# Changes of the last minutes are looked for every minute, those of older ones at this interval.
_RECENT = 5 * MINUTE_MS
# Inserts may still be running, with arrival times up to this much earlier.
_INSERT_MARGIN = 2 * MINUTE_MS
# A backlog must not delay the next minute.
_MAX_BATCHES, _MAX_MINUTES_OF_BATCH = 10, 15
_LIMITS = QueryLimits(seconds=120, threads=1)


class Upstream:
    """Sends the histograms of one tenant.

    snapshot: function that returns the state of nodes and checks, given the size of the smallest group.
    epoch: for members of a group, a function that returns a number while this member is the primary.
    """

    def __init__(
        self,
        store: Store,
        queries: Queries,
        options: UpstreamOptions,
        snapshot: Callable[[Reader, int], Awaitable[Rollups]],
        epoch: Callable[[], int | None] | None = None,
    ) -> None:
        pool = store.open_pool(1, _LIMITS)
        self._queries = replace(queries(options.tenant), pool=pool)
        self._options = options
        self._snapshot = snapshot
        self._epoch = epoch
        self._ledger = Ledger(pool, options.tenant)
        self._delivery = Delivery(self._ledger, options)
        self._received = ReceivedSource()
        self._points = PointSource(options.metrics, options.noise, options.min_nodes, options.attributes)
        self._coverage = Coverage()
        self._sources: list[Source] = [
            self._received,
            ServiceSource(options.metrics, options.min_nodes if options.withholds else 1),
            self._points,
            DeltaHistogramSource(options.metrics, options.noise, options.attributes),
        ]
        self._cumulative = CumulativeSource(options.metrics, options.noise, options.attributes)
        self._noisy_totals = None
        if options.noise:
            from spanhouse_monitors.upstream.noise import NoisyTotals  # OpenDP is optional

            self._noisy_totals = NoisyTotals(options.noise)
        self._term: tuple[int, int] | None = None  # as the primary: the epoch and the first minute
        self._last_minute = 0
        self._checked = 0
        self._is_delivered = False

    async def step(self, now: int) -> None:
        """Store revisions once a minute, and send those that wait. Raises StoreError."""
        self._follow_primary(now)
        minute = (now - _DELAY) // MINUTE_MS * MINUTE_MS
        try:
            if minute != self._last_minute:
                self._last_minute, self._is_delivered = minute, False
                with suppress(Overtaken), self._queries.context(now, seconds=_LIMITS.seconds) as context:
                    await self._store_revisions(context.reader, minute, now)
        finally:
            self._is_delivered = self._is_delivered or await self._delivery.send_waiting()

    def _follow_primary(self, now: int) -> None:
        epoch = self._epoch() if self._epoch else None
        if epoch is None:
            self._term = None
        elif self._term is None or self._term[0] != epoch or self._term[1] > end_of_minute(now):
            # The former primary may have sent each minute that has ended.
            self._term = epoch, end_of_minute(now)

    async def _store_revisions(self, reader: Reader, until: int, now: int) -> None:
        head = await self._ledger.read_head()
        head.sender = self._options.sender or head.sender
        head.checked = max(head.checked, self._checked) or now - _INSERT_MARGIN
        if head.checked > now:
            warn_of_setback("the sender of histograms", head.checked + _INSERT_MARGIN - now)
            head.checked, self._checked = now - _RECENT - _INSERT_MARGIN, 0
        # The first minute that may be sent anew. Others are only corrected, because another member may have sent them.
        first = (self._term[1] if self._term else until + 1) if self._epoch else min(head.first_minute or until, until)
        is_thorough = not self._checked or now - _INSERT_MARGIN - self._checked >= _RECENT
        since = max(until - (_MAX_LATENESS if is_thorough else _RECENT), end_of_minute(reader.points_start))
        self._update_schedule(head, until)
        since = head.schedule.find_period(since + MINUTE_MS).start
        # The fleet and the noise ignore the interval: upstream tiers expect a state every minute, and the budget of
        # noise is for a minute.
        if first <= until and not await self._ledger.read_revisions(SNAPSHOTS, [until]):
            rollups = await self._snapshot(reader, self._options.min_nodes)
            if self._noisy_totals:
                # Snapshots are stored once and never revised, so noise is drawn once. Late points get a minute.
                rollups |= await self._noisy_totals.release(
                    reader, Origin(head.sender, self._options.link, until - MINUTE_MS)
                )
            body = encode_rollups(rollups, Origin(head.sender, self._options.link, until))
            await self._ledger.append(head, [Revision(SNAPSHOTS, until, 0, 0, {}, body)])
        counts = {source: await source.count(reader, since, until, head.checked) for source in self._sources}
        covered = await self._ledger.read_inputs(min((min(own) for own in counts.values() if own), default=until))
        is_complete = True
        for source, own in counts.items():
            schedule = self._choose_schedule(head, source.name)
            # Received histograms count once, whoever forwards them. And they may have reached only this member.
            changed = {
                minute: count
                for minute, count in schedule.add_up(own, until).items()
                if count > covered.get((source.name, minute), 0)
                and (minute >= first or (source.name, minute) in covered or source is self._received)
            }
            if source is self._points:
                is_complete &= await self._add_late_nodes(reader, head, changed)
            batches = _split(changed, source.max_inputs)
            for minutes in islice(batches, _MAX_BATCHES):
                sent = [minute for minute in minutes if (source.name, minute) in covered]
                readings = await _read_periods(partial(source.read, reader), schedule, minutes, own, source.max_inputs)
                await self._store_batch(
                    head, source.name, readings, await self._ledger.read_revisions(source.name, sent)
                )
            is_complete = is_complete and next(batches, None) is None
        is_complete &= await self._add_increases(reader, head, max(first, until - _MAX_POSITION_AGE), until)
        if is_thorough and is_complete:
            self._checked = now - _INSERT_MARGIN

    def _update_schedule(self, head: Head, until: int) -> None:
        """Apply the options to the time after the last period that was sent."""
        phase = head.schedule.phases[-1]
        # The former primary may have had another interval, so no period reaches back before the term.
        term_start = self._term[1] - MINUTE_MS if self._term else 0
        splits_period = term_start > phase.start and term_start % phase.interval != 0
        if splits_period or (phase.interval, phase.attributes) != (self._options.interval, self._options.attributes):
            start = max(phase.start, head.last_period, term_start)
            phase = Phase(start, self._options.interval, self._options.attributes)
            head.schedule = head.schedule.continue_with(phase, oldest=until - _MAX_LATENESS)

    def _choose_schedule(self, head: Head, source: str) -> Schedule:
        """Return the schedule of a source. Received histograms keep their time, and do not wait for a period."""
        return Schedule() if source == self._received.name else head.schedule

    async def _add_increases(self, reader: Reader, head: Head, first: int, until: int) -> bool:
        """Store what cumulative series have added from the minute `first` on. Return whether no minute has to wait."""
        source, start = self._cumulative, head.schedule.find_period(first).start
        if not (counts := await source.count(reader, start, until, head.checked)):
            return True
        covered = await self._ledger.read_inputs(min(counts))
        changed = {
            minute: count
            for minute, count in head.schedule.add_up(counts, until).items()
            if minute >= first and count > covered.get((source.name, minute), 0)
        }
        batches = _split(changed, source.max_inputs, newest_first=False)
        for minutes in islice(batches, _MAX_BATCHES):
            times = await self._ledger.read_positions(start)
            # After the clock was set back, a series continues from its next point.
            positions = Positions({series: at if at <= until else start for series, at in times.items()}, start)
            earlier = await self._ledger.read_revisions(source.name, minutes)
            advance = partial(source.advance, reader, positions=positions)
            readings = await _read_periods(advance, head.schedule, minutes, counts, source.max_inputs)
            for minute, reading in readings.items():
                if earlier[minute]:
                    reading.is_addition, reading.inputs = True, reading.inputs - earlier[minute][-1].inputs
            await self._store_batch(head, source.name, readings, earlier, encode_positions(until, positions.times))
        return next(batches, None) is None

    async def _add_late_nodes(self, reader: Reader, head: Head, changed: dict[int, int]) -> bool:
        """Store the points of resources that minutes lack altogether, and return whether no minute has to wait.

        changed: number of points by minute. Only the minutes that must be read completely remain in it.
        """
        minutes = sorted((minute for minute in changed if minute in self._coverage), reverse=True)
        if not minutes:
            return True
        resources = await self._points.list_resources(reader, head.schedule.find_period(minutes[-1]).minutes[0])
        batches = _split(dict.fromkeys(minutes, 0), 0)
        for batch in islice(batches, _MAX_BATCHES):
            earlier = await self._ledger.read_revisions(self._points.name, batch)
            readings: dict[int, Reading] = {}
            for missing, group in self._coverage.find_missing(resources, (own[-1] for own in earlier.values())).items():
                read = partial(self._points.read, reader, resources=missing)
                readings |= await _read_periods(read, head.schedule, group, {}, 0)
            for revision in await self._store_batch(head, self._points.name, readings, earlier):
                if revision.inputs >= changed[revision.minute]:
                    del changed[revision.minute]
            for minute in changed.keys() & batch:
                self._coverage.forget(minute)
        waiting = [minute for batch in batches for minute in batch]
        for minute in waiting:
            del changed[minute]
        return not waiting

    async def _store_batch(
        self,
        head: Head,
        source: str,
        readings: Mapping[int, Reading],
        earlier: Mapping[int, Sequence[Revision]],
        *other_rows: Revision,
    ) -> list[Revision]:
        find_period = self._choose_schedule(head, source).find_period
        revisions = [
            await to_thread.run_sync(
                revise, source, find_period(end), reading, earlier[end], head.sender, self._options
            )
            for end, reading in readings.items()
        ]
        if revisions:
            await self._ledger.append(head, [*revisions, *other_rows])
        # Whether a group may be sent depends on all its points, not only on those of late nodes.
        if source == self._points.name and not self._options.withholds:
            for revision in revisions:
                self._coverage.record(revision, readings[revision.minute])
        return revisions


async def _read_periods(
    read: Callable[[list[int]], Awaitable[Mapping[int, Reading]]],
    schedule: Schedule,
    ends: Iterable[int],
    counts: Mapping[int, int],
    max_inputs: int,
) -> dict[int, Reading]:
    """Read the minutes of some periods, oldest first, and add them up. counts: number of inputs by minute."""
    minutes = {minute: counts.get(minute, 0) for end in ends for minute in schedule.find_period(end).minutes}
    readings: dict[int, Reading] = {}
    for batch in _split(minutes, max_inputs, newest_first=False):
        for minute, reading in (await read(batch)).items():
            if (total := readings.setdefault(schedule.find_period(minute).end, reading)) is not reading:
                total.add(reading)
    return readings


def _split(counts: Mapping[int, int], max_inputs: int, *, newest_first: bool = True) -> Iterator[list[int]]:
    """Divide minutes into batches. counts: number of inputs by minute."""
    minutes: list[int] = []
    for minute in sorted(counts, reverse=newest_first):
        if minutes and (
            len(minutes) == _MAX_MINUTES_OF_BATCH or sum(counts[m] for m in (*minutes, minute)) > max_inputs
        ):
            yield minutes
            minutes = []
        minutes.append(minute)
    if minutes:
        yield minutes
