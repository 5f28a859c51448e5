"""Values that change over time."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from operator import itemgetter

FOREVER = 1 << 62
type Timeline[T] = Sequence[tuple[int, T]]
"""The times at which a value changes, each with the new value. The first time is 0."""
type Period[T] = tuple[int, int, T]
"""Start, exclusive end and value."""

_TIME = itemgetter(0)


def change_at[T](timeline: Timeline[T], time: int) -> tuple[int, T]:
    """Return the start of the value that holds at a time, and the value."""
    return timeline[bisect_right(timeline, time, key=_TIME) - 1]


def periods[T](timeline: Timeline[T], start: int = 0, end: int = FOREVER) -> Iterator[Period[T]]:
    """Yield the periods of a timeline, cut to a time range."""
    for since, value in reversed(timeline):
        if since < end:
            yield max(since, start), end, value
            if since <= start:
                return
            end = since


def combine[T](labelled: Iterable[Period[str]], decide: Callable[[Mapping[str, int]], T]) -> Timeline[T]:
    """Return the timeline of a function of how many periods with each label cover a time."""
    events = [(0, "", 0)]
    for start, end, label in labelled:
        events += (start, label, 1), (end, label, -1)
    events.sort()
    counts: defaultdict[str, int] = defaultdict(int)
    timeline: list[tuple[int, T]] = []
    previous = 0
    for time, label, change in [*events, (FOREVER, "", 0)]:
        if time > previous:
            value = decide(counts)
            if not timeline or timeline[-1][1] != value:
                timeline.append((previous, value))
            previous = time
        counts[label] += change
    return timeline
