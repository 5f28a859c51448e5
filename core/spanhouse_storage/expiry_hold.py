"""The decision whether the embedded engine may delete data by its age, which it must not do with a wrong clock.

A clock that is far ahead looks the same as a long downtime. So expiry waits after both, until the clock goes back or
HOLD_SECONDS have passed. The last reading of the clock is in a file, because it is needed before the engine opens.
"""

from __future__ import annotations

import logging
import re
import struct
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError
from spanhouse_runtime.clock_steps import CLOCK_TOLERANCE_MS, warn_of_setback
from spanhouse_runtime.durable_files import write_durably
from spanhouse_runtime.units import DAY_S, HOUR_S

from spanhouse_storage.errors import StoreError, query_error

logger = logging.getLogger("spanhouse")

MAX_STEP_SECONDS = DAY_S
"""The longest time between two readings of the clock that is trusted."""
HOLD_SECONDS = DAY_S
_MIN_SECONDS_AFTER_START = 60
_STATE = struct.Struct("<3q")
# Ordinary merges delete expired rows too. No statement can stop them before they begin, but these settings can.
_NO_MERGES = "max_number_of_merges_with_ttl_in_pool = 0, max_parts_to_merge_at_once = 1"
_RESET_SETTINGS = "RESET SETTING max_number_of_merges_with_ttl_in_pool, max_parts_to_merge_at_once"
_SETTINGS_AFTER_TTL = re.compile(rb"^TTL .*\nSETTINGS ", re.MULTILINE)


class ExpiryHold:
    """Follows the clock of an engine's directory. clock: returns unix seconds. was_active: in this process."""

    def __init__(self, engine: Path, clock: Callable[[], float] = time.time) -> None:
        self._engine = engine
        self._clock = clock
        self._read_at, self._jump, self._seconds_left = self._load()
        self._is_announced = self.was_active = False
        self._is_first_reading = True

    def is_active(self) -> bool:
        """Read the clock, and return whether nothing may be deleted by its age. Log when that begins and ends."""
        now = int(self._clock())
        step, self._read_at = now - self._read_at, now
        if 0 <= step <= MAX_STEP_SECONDS:
            # A hold never ends during a downtime, because a server must set a longer retention first.
            minimum = min(self._seconds_left, _MIN_SECONDS_AFTER_START) if self._is_first_reading else 0
            self._seconds_left = max(minimum, self._seconds_left - step)
        else:  # Further jumps neither shorten the hold nor begin it again.
            self._jump += step
            self._seconds_left = (self._seconds_left or HOLD_SECONDS) if self._jump > MAX_STEP_SECONDS else 0
        if self._is_first_reading and step * 1000 < -CLOCK_TOLERANCE_MS:
            warn_of_setback("the last run of Spanhouse", -step * 1000)
        self._is_first_reading = False
        if self._seconds_left <= 0:
            self._jump = self._seconds_left = 0
        if self._is_announced != bool(self._seconds_left):
            self._is_announced, self.was_active = not self._is_announced, True
            self._announce()
        return self._is_announced

    def save(self) -> None:
        """Store the last reading. If that fails, as on a full disk, the next start continues from an earlier one."""
        with suppress(OSError):
            write_durably(self._engine / "clock", [_STATE.pack(self._read_at, self._jump, self._seconds_left)])

    def open_engine(self, connect: Callable[[], Client]) -> Client:
        """Return the first client. During a hold, the engine starts with TTL merges stopped. Raises StoreError."""
        try:
            blocked_tables = self._block_merges(is_held=self.is_active())
        except OSError as error:
            raise StoreError(f"cannot hold back the expiry of data in {self._engine}: {error}") from error
        client = connect()
        self.save()
        try:
            if self._seconds_left:
                client.command("SYSTEM STOP TTL MERGES")
            for table in blocked_tables:
                client.command(f"ALTER TABLE `{table}` {_RESET_SETTINGS}")
        except ClickHouseError as error:
            client.close()
            raise query_error(error) from error
        return client

    def _block_merges(self, *, is_held: bool) -> list[str]:
        """Edit the definitions of tables during a hold. Return the edited tables, also those of a killed process."""
        tables, settings = [], _NO_MERGES.encode()
        for path in self._engine.glob("metadata/default/*.sql"):
            definition = path.read_bytes()
            if is_held and settings not in definition and _SETTINGS_AFTER_TTL.search(definition):
                definition = _SETTINGS_AFTER_TTL.sub(rb"\g<0>%b, " % settings, definition)
                write_durably(path, [definition])
            if settings in definition:
                tables.append(path.stem)
        return tables

    def _load(self) -> tuple[int, int, int]:
        with suppress(OSError, struct.error):
            read_at, jump, seconds_left = _STATE.unpack((self._engine / "clock").read_bytes())
            if read_at > 0 and 0 <= seconds_left <= HOLD_SECONDS:
                return read_at, jump, seconds_left
        # Earlier versions have no such file. The directory of a table changes with each new part.
        times = [path.lstat().st_mtime for path in self._engine.glob("store/*/*")]
        return int(max(times, default=self._clock())), 0, 0

    def _announce(self) -> None:
        if not self._seconds_left:
            logger.info("old data expires again")
            return
        logger.warning(
            "the clock has jumped ahead by %.1f days, or Spanhouse did not run for that long; no data expires for "
            "%.1f hours, or until the clock is set back. Check the clock, or raise the retention to keep older data",
            self._jump / DAY_S,
            self._seconds_left / HOUR_S,
        )
