"""How long the units take in CI, as `make test-durations` has recorded it."""

import json
from collections import defaultdict
from pathlib import Path
from statistics import mean

from tests.schedule.units import Suite

_FILE = Path("tests/schedule/durations.json")
# For a directory without any record. They are too long for a quick unit, and about the mean of their suites.
_DEFAULT_SECONDS = {Suite.MAIN: 15.0, Suite.SHARDS: 15.0, Suite.ENGINES: 120.0}


class Durations:
    """The seconds of each unit's tests and fixtures, with one case of each slow function."""

    def __init__(self, root):
        self._file = root / _FILE
        self.recorded = json.loads(self._file.read_text()) if self._file.exists() else {}

    def estimate(self, units):
        """Return the seconds by unit. One without a record is taken to be like the others of its directory."""
        neighbors = defaultdict(list)
        for unit in units:
            if str(unit) in self.recorded:
                neighbors[unit.suite, unit.directory].append(self.recorded[str(unit)])

        def guess(unit):
            return mean(neighbors[unit.suite, unit.directory] or [_DEFAULT_SECONDS[unit.suite]])

        return {unit: self.recorded[str(unit)] if str(unit) in self.recorded else guess(unit) for unit in units}

    def update(self, seconds_by_unit, existing_units):
        """Save new durations, and forget those of units that no longer exist."""
        recorded = self.recorded | {str(unit): round(seconds, 1) for unit, seconds in seconds_by_unit.items()}
        names = sorted(recorded.keys() & map(str, existing_units))
        self.recorded = {name: recorded[name] for name in names}
        self._file.write_text(json.dumps(self.recorded, indent=0) + "\n")
