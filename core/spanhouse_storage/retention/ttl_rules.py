"""The TTL clause of a table, which has the rule of the retention and may have further rules of an operator."""

import re
from dataclasses import dataclass

from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

POSTPONEMENT = "toIntervalYear(30)"  # the times of ClickHouse end in 2106
"""SQL for how much longer restored rows are stored until a retention is applied."""
LONGEST_PLAIN_PERIOD = 30 * 366 * DAY_S
"""A longer period could end after 2106. The sum would then wrap around to the past, and delete all rows."""

_QUOTED = re.compile(r"'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`")
_INNERMOST_BRACKETS = re.compile(r"[(\[][^()\[\]]*[)\]]")
_ACTION = re.compile(r" (?:TO DISK|TO VOLUME|RECOMPRESS|WHERE|GROUP BY) ")
_ASSIGNMENT = re.compile(r"\s*[\w.]+ = ")
_UNIT_SECONDS = {
    "Second": 1,
    "Minute": MINUTE_S,
    "Hour": HOUR_S,
    "Day": DAY_S,
    "Week": 7 * DAY_S,
    "Month": 31 * DAY_S,
    "Quarter": 92 * DAY_S,
    "Year": 366 * DAY_S,
}
_INTERVAL = re.compile(rf"toInterval({'|'.join(_UNIT_SECONDS)})\((\d+)\)")


@dataclass(frozen=True, slots=True)
class TtlRules:
    """The TTL clause of a table, divided into its retention and its other rules.

    expiry: SQL for the time at which all rows are deleted; empty for never.
    others: such as moves to a volume.
    """

    expiry: str = ""
    others: tuple[str, ...] = ()

    @classmethod
    def parse(cls, clause: str) -> TtlRules:
        """Split a clause as ClickHouse formats it, without the word TTL."""
        expiry, start, previous = "", 0, ""
        others: list[str] = []
        for outline in _mask(clause).split(","):
            text, start = clause[start : start + len(outline)].strip(), start + len(outline) + 1
            # The keys and the assignments of GROUP BY are separated by commas too.
            if " GROUP BY " in previous and (" SET " not in previous or _ASSIGNMENT.match(outline)):
                others[-1] += f", {text}"
                previous += outline
                continue
            previous = outline
            if _ACTION.search(outline):
                others.append(text)
            else:
                expiry = text
        return cls(expiry, tuple(others))

    @property
    def clause(self) -> str:
        return ", ".join(rule for rule in (self.expiry, *self.others) if rule)

    @property
    def is_postponed(self) -> bool:
        """Whether the table was restored from a backup, and has had no retention since."""
        return POSTPONEMENT in self.expiry

    @property
    def exempts_rows(self) -> bool:
        """Whether some rows stay longer than their age says."""
        return self.expiry.startswith("if(")

    @property
    def seconds(self) -> int:
        """For how long rows are stored, not counting a postponement, or 0 if they stay forever."""
        intervals = _INTERVAL.findall(self.expiry.replace(POSTPONEMENT, ""))
        return sum(_UNIT_SECONDS[unit] * int(count) for unit, count in intervals)

    @property
    def moves(self) -> tuple[str, ...]:
        """The rules that need a disk or volume of the table's storage policy."""
        return tuple(rule for rule in self.others if re.search(" TO (DISK|VOLUME) ", _mask(rule)))


def _mask(sql: str) -> str:
    """Return text of the same length, with underscores for everything in quotes or brackets."""
    for pattern in (_QUOTED, _INNERMOST_BRACKETS):
        count = 1
        while count:
            sql, count = pattern.subn(lambda match: "_" * len(match[0]), sql)
    return sql
