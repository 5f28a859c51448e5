"""The names of the parts of ClickHouse's tables: PARTITION_FIRST_LAST_LEVEL[_MUTATION]."""

import re
from collections.abc import Iterable
from typing import NamedTuple

PATTERN = r"(all|\d+)_(\d+)_(\d+)_(\d+)(?:_(\d+))?"
_NAME = re.compile(PATTERN)


class PartName(NamedTuple):
    """The parsed name of a ClickHouse part.

    first, last: the numbers of the inserted blocks in the part.
    level: how often they were merged.
    """

    partition: str
    first: int
    last: int
    level: int
    mutation: int

    def __str__(self) -> str:
        return "_".join(map(str, self if self.mutation else self[:-1]))

    def has_blocks_of(self, other: PartName) -> bool:
        return self.partition == other.partition and self.first <= other.first and other.last <= self.last

    def covers(self, other: PartName) -> bool:
        """Return whether this is the other part, or has replaced it."""
        return self.has_blocks_of(other) and self.level >= other.level and self.mutation >= other.mutation


def parse_part_names(texts: Iterable[str]) -> list[PartName]:
    """Return the names of parts among the files of a table."""
    matches = filter(None, map(_NAME.fullmatch, texts))
    return [PartName(match[1], int(match[2]), int(match[3]), int(match[4]), int(match[5] or 0)) for match in matches]


def is_covered(name: str, parts: Iterable[PartName]) -> bool:
    """Return whether one of the parts is the named one, or has replaced it."""
    return any(part.covers(other) for other in parse_part_names([name]) for part in parts)
