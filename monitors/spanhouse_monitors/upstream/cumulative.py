"""Increases of cumulative counters and histograms.

What was sent cannot be taken back. So each series has a position, the time of its last point that was sent. A later
point adds its difference to that point. An earlier point that arrives late adds nothing: it was included.

In a series that several processes write (`spanhouse_storage.writers`), each start time has a position of its own.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass
from itertools import batched, chain, pairwise, zip_longest

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.upstream.increases import Increase, Row, compute_increase
from spanhouse_monitors.upstream.rollups import end_of_minute
from spanhouse_monitors.upstream.samples import Sample, SampleReader, build_readings
from spanhouse_monitors.upstream.source import Reading

_KINDS = """(type IN ('histogram', 'exponential_histogram') OR type = 'sum' AND monotonic)
    AND temporality != 'delta'"""
_MAX_IDS = 2000  # they are a parameter of a statement
_JITTER_MS = 2000
_SHARED = -1  # in place of a start time: the key that marks a series as shared
_UNKNOWN_WRITERS = 0  # in place of an id: writers that started before its time may have been sent under another id


@dataclass(slots=True)
class Positions:
    """How far the series have been sent. since: nothing after this time was sent of a writer without a position.

    times: by the id of a series or, if that is shared, by `_build_key`.
    """

    times: dict[int, int]
    since: int

    def is_shared(self, series: int) -> bool:
        return _build_key(series, _SHARED) in self.times

    def find_key(self, point: Row) -> int:
        series = int(point["series"])
        return _build_key(series, point["started_at"]) if _has_start(point) and self.is_shared(series) else series

    def is_new(self, point: Row) -> bool:
        """Return whether all that the writer of a point has counted is to be sent."""
        return bool(max(self.since, self.times.get(_UNKNOWN_WRITERS, 0)) <= point["started_at"] < point["at"])

    def move(self, point: Row) -> None:
        self.times[self.find_key(point)] = point["at"]
        if (mark := _build_key(int(point["series"]), _SHARED)) in self.times:  # it expires with the last writer
            self.times[mark] = max(self.times[mark], point["at"])

    def share(self, series: int, minute: int, last_points: Sequence[Row]) -> None:
        """Replace the position of a series by those of its writers. last_points: that were sent, oldest first."""
        self.times[_build_key(series, _SHARED)] = self.times.pop(series, minute)
        for point, following in zip_longest(last_points, last_points[1:]):
            # What was subtracted from the point of another writer has yet to be sent.
            was_subtracted = following and compute_increase(following, point) != compute_increase(following)
            if not (was_subtracted and self.is_new(point)):
                self.move(point)


class CumulativeSource(SampleReader):
    name = "cumulative"

    def __init__(self, patterns: Iterable[str], excluded_metrics: Collection[str], attributes: Set[str]) -> None:
        super().__init__(_KINDS, patterns, excluded_metrics, attributes)

    async def advance(self, reader: Reader, minutes: Sequence[int], positions: Positions) -> Mapping[int, Reading]:
        """Return what the minutes have after the positions, and move these. `inputs` covers the whole minute."""
        samples = await self.read_samples(reader, minutes)
        earlier = await self._read_earlier(reader, minutes, samples, positions)
        shared = await self._find_shared(reader, minutes, chain(earlier, samples), positions)
        for ids in batched(shared, _MAX_IDS, strict=False):
            times = {series: positions.times[series] for series in ids if series in positions.times}
            last_samples = await self.read_last_samples(reader, positions.since, times) if times else []
            last_points = _group(last_samples)
            for series in ids:
                positions.share(series, min(minutes), last_points[series])
            earlier += last_samples
        return await to_thread.run_sync(build_readings, _compute_increases(samples, earlier, positions))

    async def _read_earlier(
        self, reader: Reader, minutes: Sequence[int], samples: Sequence[Sample], positions: Positions
    ) -> list[Sample]:
        """Return the points of the other minutes in which the samples have their positions."""
        wanted: defaultdict[int, set[int]] = defaultdict(set)  # series by the minute of their position
        for _, point in samples:
            if (position := positions.times.get(positions.find_key(point))) and position < point["at"]:
                wanted[end_of_minute(position)].add(int(point["series"]))
        if not (missing := wanted.keys() - set(minutes)):
            return []
        ids = set().union(*(wanted[minute] for minute in missing))
        return await self.read_samples(reader, missing, ids if len(ids) <= _MAX_IDS else ())

    async def _find_shared(
        self, reader: Reader, minutes: Sequence[int], samples: Iterable[Sample], positions: Positions
    ) -> set[int]:
        """Return the series that now turn out to have several writers."""
        suspects = {
            series: points
            for series, points in _group(sample for sample in samples if _has_start(sample.point)).items()
            if len({point["started_at"] for point in points}) > 1 and not positions.is_shared(series)
        }
        shared = {series for series, points in suspects.items() if any(_are_rivals(*two) for two in pairwise(points))}
        for ids in batched(suspects.keys() - shared, _MAX_IDS, strict=False):
            shared |= await self.find_overlaps(reader, minutes, ids)
        return shared


def _build_key(series: int, start: int) -> int:
    return (series ^ start * 0x9E3779B97F4A7C15) % 2**64


def _has_start(point: Row) -> bool:
    return bool(0 < point["started_at"] < point["at"])


def _are_rivals(a: Row, b: Row) -> bool:
    """Return whether two points prove an overlap. Queries wait for a third, but what is sent cannot be corrected.

    A start time that changes with each point jitters, moves with the clock, or is the time of the previous point.
    """
    shift, elapsed = abs(a["started_at"] - b["started_at"]), abs(a["at"] - b["at"])
    is_restart = max(a["started_at"], b["started_at"]) >= min(a["at"], b["at"]) - _JITTER_MS
    is_conflict = shift > 0 and elapsed == 0 and compute_increase(a) != compute_increase(b)
    return bool(not is_restart and (is_conflict or shift > elapsed + _JITTER_MS))


def _group(samples: Iterable[Sample]) -> defaultdict[int, list[Row]]:
    points: defaultdict[int, list[Row]] = defaultdict(list)
    for _, point in samples:
        points[int(point["series"])].append(point)
    return points


def _compute_increases(
    samples: Sequence[Sample], earlier: Sequence[Sample], positions: Positions
) -> Iterator[tuple[Sample, Increase | None]]:
    last_points: dict[int, Row] = {}
    for _, point in chain(samples, earlier):
        if point["at"] == positions.times.get(key := positions.find_key(point)):
            last_points.setdefault(key, point)  # of points with one time, the first was sent
    for sample in samples:
        point, key = sample.point, positions.find_key(sample.point)
        if point["at"] <= positions.times.get(key, 0):
            yield sample, None
            continue
        # The first point of an older writer only tells from which value it grows.
        is_new = key not in positions.times and positions.is_new(point)
        previous = last_points.get(key)
        yield sample, compute_increase(point, previous) if previous or is_new else None
        last_points[key] = point
        positions.move(point)
