"""What is known about a part of a table, and about its damage."""

import calendar
import re
from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from spanhouse_runtime.units import DAY_S, HOUR_S

from spanhouse_storage.cluster.layout import SINGLE_SERVER, Layout
from spanhouse_storage.part_names import PATTERN
from spanhouse_storage.sql import literal
from spanhouse_storage.tables import HISTORY

ACCESS_TABLES = ("access_tokens", "access_users")
"""If these lose rows, revoked credentials can become valid again."""

ACTIVE_PARTS = """
SELECT table, name, rows, bytes_on_disk AS bytes, toUnixTimestamp(delete_ttl_info_max) AS expiry,
    hash_of_all_files AS checksum,
    greatest(toUnixTimestamp(min_time), toUInt16(min_date) * 86400) AS first,
    greatest(toUnixTimestamp(max_time), if(max_date > toDate(0), toUInt16(max_date) * 86400 + 86399, 0)) AS last
FROM system.parts WHERE database = currentDatabase() AND active AND rows > 0
"""

type State = Literal["unreadable", "set_aside", "missing", "replaced"]
_STATES = {
    "unreadable": "cannot be read",
    "set_aside": "is damaged and set aside",
    "missing": "is missing",
    "replaced": "is damaged, but other parts have its rows",
}


@dataclass(frozen=True, slots=True)
class Part:
    """Times are unix seconds. first, last: of its rows. expiry: of its last row. What is unknown is 0."""

    table: str
    name: str
    rows: int = 0
    bytes: int = 0
    first: int = 0
    last: int = 0
    expiry: int = 0
    checksum: str = ""

    @property
    def partition_range(self) -> tuple[int, int] | None:
        """The first and the last second of the year, month or day of the partition, or None if the table has none."""
        digits = self.name.partition("_")[0] if self.table in (*HISTORY, "audit_log") else ""
        try:
            year, month, day = int(digits[:4]), int(digits[4:6] or 0), int(digits[6:] or 0)
            last_day = day or calendar.monthrange(year, month or 12)[1]
            start = datetime(year, month or 1, day or 1, tzinfo=UTC)
            return int(start.timestamp()), int(start.replace(month=month or 12, day=last_day).timestamp()) + DAY_S - 1
        except ValueError:
            return None

    @property
    def has_valid_times(self) -> bool:
        bounds = self.partition_range
        return bounds is not None and bounds[0] <= self.first <= self.last <= bounds[1]

    @property
    def time_range(self) -> tuple[int, int] | None:
        return (self.first, self.last) if self.has_valid_times else self.partition_range


@dataclass(frozen=True, slots=True)
class Damage:
    """A damaged part. directory: its name in the directory `detached` of its table, if it has files there."""

    part: Part
    state: State
    directory: str = ""

    @property
    def is_loss(self) -> bool:
        return self.state != "replaced"

    @property
    def has_files(self) -> bool:
        return self.state == "unreadable" or bool(self.directory)

    @property
    def endangers_access(self) -> bool:
        return self.is_loss and self.part.table in ACCESS_TABLES

    def affects(self, start: int, end: int) -> bool:
        """Return whether spans, logs or metrics between two unix seconds may be missing."""
        table, time_range = self.part.table, self.part.time_range
        if not (self.is_loss and table in HISTORY):
            return False
        if time_range is None or not HISTORY[table].time:  # such as resources, which rows of any time refer to
            return True
        # The row of a rollup has the time at which its period starts or ends.
        margin = DAY_S if table.endswith(("_1d", "_days")) else HOUR_S
        return time_range[0] - margin < end and start <= time_range[1] + margin

    def __str__(self) -> str:
        part = self.part
        rows = f"{part.rows:,} {'row' if part.rows == 1 else 'rows'}" if part.rows else "an unknown number of rows"
        times = f" from {format_time_range(part.time_range)}" if part.time_range else ""
        return f"the part {part.name} of the table {part.table}, with {rows}{times}, {_STATES[self.state]}"


def detached_parts_sql(layout: Layout = SINGLE_SERVER) -> str:
    """Return the query for the parts that ClickHouse or `DETACH PART` has set aside. It has other reasons too."""
    databases = f"{literal(layout.database)}, {literal(layout.shard_database)}"
    return f"""
        SELECT DISTINCT table, name FROM {layout.system_table("detached_parts")}
        WHERE database IN ({databases}) AND (startsWith(reason, 'broken') OR reason = '')
        ORDER BY table, name"""  # noqa: S608 - the names are quoted


def name_of_detached(directory: str) -> str:
    """Return the name of a part without the reason and the number that its directory has in `detached`."""
    return match[0] if (match := re.search(PATTERN, directory)) else directory


def join_time_ranges(parts: Collection[Part]) -> tuple[int, int] | None:
    """Return the range that has the rows of all parts, or None if they can have any time."""
    ranges = [time_range for part in parts if (time_range := part.time_range)]
    return (min(ranges)[0], max(last for _, last in ranges)) if len(ranges) == len(parts) else None


def format_time_range(time_range: tuple[int, int]) -> str:
    return " to ".join(f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%SZ}" for seconds in time_range)
