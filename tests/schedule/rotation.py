"""A rotation without state: the units share a ring by their durations, and the time of the last commit turns it.

With units of 10, 20 and 70 seconds, the first begins at 0, the second at 0.1 and the third at 0.3. So equal arcs take
about equally long. A new module moves the others by at most its own share, and each clone of a commit gets the same
selection. `seconds` is a dictionary with the duration of each unit.
"""

import hashlib
from itertools import groupby

from tests.schedule.units import Suite

# If the due tests take more than 15 minutes, raise LAP_HOURS to the next prime. With a prime, commits at the same time
# of each day still reach the whole ring.
LAP_HOURS = 31
ARC_HOURS = 4
# The shortest units run each time, for these seconds in all processes together.
QUICK_SECONDS = 300
_LONGEST_QUICK_UNIT = 5


def count_laps(commit_time):
    return commit_time // (LAP_HOURS * 3600)


def select_quick(seconds):
    """Return the shortest units of the main suite, which need no rotation. seconds: only recorded durations."""
    quick, total = [], 0
    for unit in sorted((unit for unit in seconds if unit.suite is Suite.MAIN), key=seconds.get):
        total += seconds[unit]
        if total > QUICK_SECONDS or seconds[unit] > _LONGEST_QUICK_UNIT:
            break
        quick.append(unit)
    return sorted(quick, key=str)


def select_due(seconds, commit_time):
    """Return the units that the ring has passed in the last ARC_HOURS, in the order in which they run."""
    turn, places = commit_time / (LAP_HOURS * 3600), _find_places(seconds)
    due = [unit for unit in seconds if (turn - places[unit]) % 1 <= ARC_HOURS / LAP_HOURS]

    # A directory stays together, because its modules share fixtures. The order of directories changes with each lap, so
    # that the deadline does not always cut the same ones.
    lap = count_laps(commit_time)
    return sorted(due, key=lambda unit: (list(Suite).index(unit.suite), _hash(f"{lap} {unit.directory}")))


def select_part(seconds, number, count):
    """Return one of `count` equal arcs of the ring. The first has the number 1."""
    places = _find_places(seconds)
    part = [unit for unit in seconds if int(places[unit] * count) == number - 1]
    return sorted(part, key=lambda unit: list(Suite).index(unit.suite))


def _find_places(seconds):
    """Return where each unit begins on the ring, as a number that is at least 0 and less than 1."""
    starts, total = {}, 0.0
    for _, group in groupby(sorted(seconds, key=_rank), _rank):
        units = list(group)
        starts |= dict.fromkeys(units, total)
        total += max(0.1, sum(seconds[unit] for unit in units))
    return {unit: start / total for unit, start in starts.items()}


def _rank(unit):
    # The engines share one place, because each run has to download them.
    return _hash(unit.directory if unit.suite is Suite.ENGINES else str(unit))


def _hash(text):
    return hashlib.sha256(text.encode()).digest()
