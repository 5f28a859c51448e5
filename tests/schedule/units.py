"""The units that the schedule selects: test modules, each in the suite that runs it."""

from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path, PurePosixPath

# The tests of SQL that differs on a cluster. `make test-shards` reads this file too.
_SHARD_PATTERNS = Path(__file__).with_name("shards.txt").read_text().split()


class Suite(StrEnum):
    """A way to run tests. The value is its make target."""

    ENGINES = "test-engines"
    SHARDS = "test-shards"
    MAIN = "test"


@dataclass(frozen=True)
class Unit:
    suite: Suite
    path: str

    @property
    def directory(self):
        return str(PurePosixPath(self.path).parent)

    def __str__(self):
        return f"{self.path} on shards" if self.suite is Suite.SHARDS else self.path


def find_units(root):
    """Return all units of a checkout. `tests/cluster` is left out, because it needs ClickHouse servers."""
    shard_paths = [path for pattern in _SHARD_PATTERNS for path in root.glob(pattern)]
    units = []
    for file in sorted(root.glob("tests/**/test_*.py")):
        path = file.relative_to(root).as_posix()
        if path.startswith("tests/engines/"):
            units.append(Unit(Suite.ENGINES, path))
        elif not path.startswith("tests/cluster/"):
            units.append(Unit(Suite.MAIN, path))
        if any(file.is_relative_to(shard_path) for shard_path in shard_paths):
            units.append(Unit(Suite.SHARDS, path))
    return units


def find_slow_units(root):
    """Return the units that can have tests outside the default tier."""
    return [unit for unit in find_units(root) if unit.suite is not Suite.MAIN or _may_be_slow(root, Path(unit.path))]


def _may_be_slow(root, module):
    # The parameter of a fixture can carry the mark too.
    files = [root / module, *(root / parent / "conftest.py" for parent in module.parents)]
    return any(file.exists() and "pytest.mark.slow" in file.read_text("utf-8") for file in files)
