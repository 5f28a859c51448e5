"""A rotation without state: each unit has a fixed place on a ring, which the time of the last commit turns.

A new module moves no other, and each clone of a commit gets the same selection.
"""

import hashlib

from tests.schedule.units import Suite

# If the due tests take more than 15 minutes, raise LAP_HOURS to the next prime. With a prime, commits at the same time
# of each day still reach the whole ring.
LAP_HOURS = 31
ARC_HOURS = 4


def count_laps(commit_time):
    return commit_time // (LAP_HOURS * 3600)


def select_due(units, commit_time):
    """Return the units that the ring has passed in the last ARC_HOURS, in the order in which they run."""
    turn = commit_time / (LAP_HOURS * 3600)
    due = [unit for unit in units if (turn - _place(unit)) % 1 <= ARC_HOURS / LAP_HOURS]

    # A directory stays together, because its modules share fixtures. The order of directories changes with each lap, so
    # that the deadline does not always cut the same ones.
    lap = count_laps(commit_time)
    return sorted(due, key=lambda unit: (list(Suite).index(unit.suite), _hash(f"{lap} {unit.directory}")))


def select_part(units, number, count):
    """Return one of `count` equal arcs of the ring. The first has the number 1."""
    part = [unit for unit in units if int(_place(unit) * count) == number - 1]
    return sorted(part, key=lambda unit: list(Suite).index(unit.suite))


def _place(unit):
    # The engines share one place, because each run has to download them.
    return _hash(unit.directory if unit.suite is Suite.ENGINES else str(unit))


def _hash(text):
    """Return a number that is at least 0 and less than 1."""
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:4]) / 2**32
