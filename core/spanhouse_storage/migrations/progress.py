"""Reports of how far a step of a migration has come."""

import time
from collections.abc import Callable

from spanhouse_runtime.units import SECOND_NS, humanize_duration

_REPORT_SECONDS = 5.0


class Progress:
    """Reports the start of a step, and then every few seconds a line such as `moving spans: 25%, 3 min left`."""

    def __init__(
        self, step: str, rows: int, report: Callable[[str], None], monotonic: Callable[[], float] = time.monotonic
    ) -> None:
        self._step, self._total, self._report, self._monotonic = step, rows, report, monotonic
        self._done = 0
        self._start = self._last_report = monotonic()
        if rows:
            report(f"{step}: {rows:,} rows")

    def advance(self, rows: int) -> None:
        self._done += rows
        now = self._monotonic()
        if now - self._last_report < _REPORT_SECONDS or not 0 < self._done < self._total:
            return
        self._last_report = now
        seconds_left = round((now - self._start) * (self._total - self._done) / self._done)
        time_left = humanize_duration(max(1, seconds_left) * SECOND_NS)
        self._report(f"{self._step}: {self._done / self._total:.0%}, about {time_left} left")
