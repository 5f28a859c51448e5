"""The decision whether the embedded engine may delete data by its age, which it must not do with a wrong clock.

A clock that is far ahead looks the same as a long downtime. So expiry waits after both, until the clock goes back or
HOLD_SECONDS have passed. The last reading of the clock is in a file, because it is needed before the engine opens.

On a machine that runs two hours a week, the first jump of seven days holds the expiry for those two hours. The next
one shows that such pauses are usual there, so it holds the expiry only for a minute, and so do all further ones. A jump
of a year is more than twice the usual pause, and counts as a first jump again. So does any after a day without one.

A restart neither ends a hold nor begins it again. Before a hold ends, the metrics and the service map are rolled up,
so that the last hour before a downtime stays in the charts. If that keeps failing, the hold ends anyway. A hold also
covers the audit log, expired tokens, alerts and silences.
"""

import logging
import re
import struct
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import astuple, dataclass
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
_SHORT_HOLD_SECONDS = 60  # in which a machine that has just started can correct its clock
_STATE = struct.Struct("<5q")
# Ordinary merges delete expired rows too. No statement can stop them before they begin, but these settings can.
_NO_MERGES = "max_number_of_merges_with_ttl_in_pool = 0, max_parts_to_merge_at_once = 1"
_RESET_SETTINGS = "RESET SETTING max_number_of_merges_with_ttl_in_pool, max_parts_to_merge_at_once"
_SETTINGS_AFTER_TTL = re.compile(rb"^TTL .*\nSETTINGS ", re.MULTILINE)


@dataclass(slots=True)
class _State:
    """What the file has, in seconds.

    read_at: the last reading of the clock.
    jump: how far the clock has jumped since the hold began, or 0 without a hold.
    seconds_left: until the hold may end.
    usual_pause: the longest of the jumps that have followed each other within HOLD_SECONDS, or 0.
    since_pause: the time since the last of them.
    """

    read_at: int
    jump: int = 0
    seconds_left: int = 0
    usual_pause: int = 0
    since_pause: int = 0

    def count_time(self, seconds: int) -> None:
        self.seconds_left = max(0, self.seconds_left - seconds)
        self.since_pause += seconds
        if self.since_pause >= HOLD_SECONDS:
            self.usual_pause = 0

    def count_jump(self, seconds: int) -> None:
        self.jump += seconds
        self.seconds_left = _SHORT_HOLD_SECONDS if seconds <= 2 * self.usual_pause else HOLD_SECONDS
        self.usual_pause, self.since_pause = max(seconds, self.usual_pause), 0

    def count_setback(self, seconds: int) -> None:
        if seconds > MAX_STEP_SECONDS:  # the jump was a wrong clock
            self.usual_pause = 0
        self.jump -= seconds
        if self.jump <= MAX_STEP_SECONDS:
            self.jump = self.seconds_left = 0


class ExpiryHold:
    """Follows the clock of an engine's directory. clock: returns unix seconds. was_active: in this process.

    Only a corrected clock ends a hold by itself. Otherwise a server calls `end`, when it has prepared the deletion.
    """

    def __init__(self, engine: Path, clock: Callable[[], float] = time.time) -> None:
        self._engine = engine
        self._clock = clock
        self._state = self._load()
        self._is_announced = self.was_active = False
        self._is_first_reading = True

    def is_active(self) -> bool:
        """Read the clock, and return whether nothing may be deleted by its age. Log when that begins and ends."""
        state, now = self._state, int(self._clock())
        step, state.read_at = now - state.read_at, now
        if step > MAX_STEP_SECONDS:
            state.count_jump(step)
        elif step < 0:
            state.count_setback(-step)
        else:
            state.count_time(step)
        if self._is_first_reading and state.jump:
            state.seconds_left = max(state.seconds_left, _SHORT_HOLD_SECONDS)
        if self._is_first_reading and step * 1000 < -CLOCK_TOLERANCE_MS:
            warn_of_setback("the last run of Spanhouse", -step * 1000)
        self._is_first_reading = False
        if self._is_announced != bool(state.jump) or step > MAX_STEP_SECONDS:
            self._is_announced, self.was_active = bool(state.jump), True
            self._announce()
        return self._is_announced

    def may_end(self) -> bool:
        """Read the clock, and return whether there is a hold whose time has passed."""
        return self.is_active() and not self._state.seconds_left

    def held_seconds(self) -> int:
        """Read the clock, and return by how many seconds the hold has delayed the expiry, at least."""
        return self._state.jump if self.is_active() else 0

    def end(self) -> None:
        self._state.jump = self._state.seconds_left = 0

    def save(self) -> None:
        """Store the last reading. If that fails, as on a full disk, the next start continues from an earlier one."""
        with suppress(OSError):
            write_durably(self._engine / "clock", [_STATE.pack(*astuple(self._state))])

    def open_engine(self, connect: Callable[[], Client]) -> Client:
        """Return the first client. During a hold, the engine starts with TTL merges stopped. Raises StoreError."""
        try:
            blocked_tables = self._block_merges(is_held=self.is_active())
        except OSError as error:
            raise StoreError(f"cannot hold back the expiry of data in {self._engine}: {error}") from error
        client = connect()
        self.save()
        try:
            if self._state.jump:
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

    def _load(self) -> _State:
        with suppress(OSError, struct.error):
            content = (self._engine / "clock").read_bytes()
            state = _State(*_STATE.unpack(content.ljust(_STATE.size, b"\0")))  # fields that a file lacks are 0
            if state.read_at > 0 and 0 <= state.seconds_left <= HOLD_SECONDS:
                return state
        # The file is missing or damaged. The directory of a table changes with each new part.
        times = [path.lstat().st_mtime for path in self._engine.glob("store/*/*")]
        return _State(int(max(times, default=self._clock())))

    def _announce(self) -> None:
        state = self._state
        if not state.jump:
            logger.info("old data expires again")
        elif state.seconds_left <= _SHORT_HOLD_SECONDS:
            logger.info("old data expires in a minute, or once it is rolled up, after a pause of Spanhouse")
        else:
            logger.warning(
                "the clock has jumped ahead by %.1f days, or Spanhouse did not run for that long; no data expires for "
                "%.1f hours, or until the clock is set back. Check the clock, or raise the retention to keep older "
                "data",
                state.jump / DAY_S,
                state.seconds_left / HOUR_S,
            )
