"""Increases of cumulative counters and histograms.

What was sent cannot be taken back. So each series has a position, the time of its last point that was sent. A later
point adds its difference to that point. An earlier point that arrives late adds nothing: it was included.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass
from itertools import chain

from anyio import to_thread
from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.upstream.increases import Increase, Row, compute_increase
from spanhouse_monitors.upstream.rollups import end_of_minute
from spanhouse_monitors.upstream.samples import Sample, SampleReader, build_readings
from spanhouse_monitors.upstream.source import Reading

_KINDS = """(type IN ('histogram', 'exponential_histogram') OR type = 'sum' AND monotonic)
    AND temporality != 'delta'"""
_MAX_IDS = 2000  # they are a parameter of a statement


@dataclass(slots=True)
class Positions:
    """How far the series have been sent. since: nothing after this time was sent of a series without a position."""

    times: dict[int, int]
    since: int


class CumulativeSource(SampleReader):
    name = "cumulative"

    def __init__(self, patterns: Iterable[str], excluded_metrics: Collection[str], attributes: Set[str]) -> None:
        super().__init__(_KINDS, patterns, excluded_metrics, attributes)

    async def advance(self, reader: Reader, minutes: Sequence[int], positions: Positions) -> Mapping[int, Reading]:
        """Return what the minutes have after the positions, and move these. `inputs` covers the whole minute."""
        samples = await self.read_samples(reader, minutes)
        wanted: defaultdict[int, set[int]] = defaultdict(set)  # series by the minute of their position
        for _, point in samples:
            series = int(point["series"])
            if (position := positions.times.get(series)) and position < point["at"]:
                wanted[end_of_minute(position)].add(series)
        earlier: list[Sample] = []
        if missing := wanted.keys() - set(minutes):
            ids = set().union(*(wanted[minute] for minute in missing))
            earlier = await self.read_samples(reader, missing, ids if len(ids) <= _MAX_IDS else ())
        return await to_thread.run_sync(build_readings, _compute_increases(samples, earlier, positions))


def _compute_increases(
    samples: Sequence[Sample], earlier: Sequence[Sample], positions: Positions
) -> Iterator[tuple[Sample, Increase | None]]:
    last_points: dict[int, Row] = {
        int(point["series"]): point
        for _, point in chain(earlier, samples)
        if point["at"] == positions.times.get(int(point["series"]))
    }
    for sample in samples:
        point, series = sample.point, int(sample.point["series"])
        if point["at"] <= positions.times.get(series, 0):
            yield sample, None
            continue
        # The first point of an older series only tells from which value it grows.
        is_new = series not in positions.times and positions.since <= point["started_at"] < point["at"]
        previous = last_points.get(series)
        yield sample, compute_increase(point, previous) if previous or is_new else None
        last_points[series], positions.times[series] = point, point["at"]
