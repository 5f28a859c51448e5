"""What the sources of histograms have in common. Minutes are named by their end, in unix milliseconds."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from spanhouse_query.interface.tenant_data import Reader

from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.places import Place
from spanhouse_monitors.upstream.rollups import Key, Rollups

MINUTE_OF_POINT = "intDiv(toUnixTimestamp64Milli(ts) + 59999, 60000) * 60000"
# The primary key has the hour, and ClickHouse does not derive a condition on it from the one on the time.
TIME_RANGE = """ts > fromUnixTimestamp64Milli({since:Int64}, 'UTC')
    AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')
    AND toStartOfHour(ts) BETWEEN toStartOfHour(toDateTime(intDiv({since:Int64}, 1000), 'UTC'))
        AND toDateTime(intDiv({until:Int64}, 1000), 'UTC')"""
# Hours that had not ended at the time `checked`, or for which points have arrived since. The last instant of an hour of
# `metric_arrivals` is the first of the next hour in the primary key.
IN_CHANGED_HOURS = """toStartOfHour(ts) IN (
    SELECT arrayJoin([until - 3600, until]) FROM metric_arrivals
    WHERE tenant = {tenant:String}
        AND greatest(toUnixTimestamp64Milli(arrived), toUnixTimestamp(until) * 1000) >= {checked:Int64})"""


@dataclass(slots=True)
class Reading:
    """All that a source has for one minute or period.

    inputs: number of rows that were read, as `Source.count` counts them. nodes: number of nodes in each place.
    histograms: by the place that is to be added to their attributes; None to send them as they are.
    resources: ids of those whose points were read. is_addition: whether it has only what earlier revisions lack.
    contributors: of each histogram of a place, enough nodes to tell whether it may be sent.
    """

    inputs: int = 0
    nodes: Counter[Place] = field(default_factory=Counter)
    histograms: defaultdict[Place | None, Rollups] = field(
        default_factory=lambda: defaultdict(lambda: defaultdict(Histogram))
    )
    resources: set[int] = field(default_factory=set)
    is_addition: bool = False
    contributors: defaultdict[tuple[Place, Key], set[int]] = field(default_factory=lambda: defaultdict(set))

    def add(self, other: Reading) -> None:
        """Include another minute of the same period."""
        self.inputs += other.inputs
        self.nodes |= other.nodes
        self.resources |= other.resources
        for place, rollups in other.histograms.items():
            for key, histogram in rollups.items():
                self.histograms[place][key].add(histogram)
        for group, nodes in other.contributors.items():
            self.contributors[group] |= nodes


class Source(Protocol):
    """Stored data that only grows, so that a greater count reveals late data.

    name: in the table `rollups_sent`. max_inputs: how many rows one statement should read.
    """

    name: str
    max_inputs: int

    async def count(self, reader: Reader, since: int, until: int, checked: int) -> Mapping[int, int]:
        """Return the number of rows in each minute. Minutes without arrivals after `checked` may be left out."""

    async def read(self, reader: Reader, minutes: Sequence[int]) -> Mapping[int, Reading]: ...
