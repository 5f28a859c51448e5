"""The periods for which edges of the service map are computed: minutes, hours and days, each of one tenant."""

from collections.abc import Iterable
from dataclasses import dataclass

type Unit = tuple[str, int]
"""A tenant, and the start of the unit in unix seconds."""


@dataclass(frozen=True, slots=True)
class Window:
    """Minutes, hours or days of a tenant, in ascending order, for one query. until: end of the last one."""

    tenant: str
    starts: list[int]
    until: int

    @property
    def since(self) -> int:
        return self.starts[0]


def split_into_windows(units: Iterable[Unit], seconds: int, max_seconds: int) -> list[Window]:
    """Group sorted units of `seconds` length into windows of up to `max_seconds`, each for one query."""
    windows: list[Window] = []
    for tenant, start in units:
        end = start + seconds
        if windows and windows[-1].tenant == tenant and end - windows[-1].since <= max_seconds:
            windows[-1] = Window(tenant, [*windows[-1].starts, start], end)
        else:
            windows.append(Window(tenant, [start], end))
    return windows


class IncompleteMinutes:
    """Minutes with spans whose parent span was not stored yet.

    The service map depends on these parents, but a parent of kind INTERNAL has no role in calls, so its arrival is
    not noticed. The edges of these minutes are therefore computed twice more: after `delay` and after `lookback`, both
    in milliseconds.
    """

    def __init__(self, delay: int, lookback: int) -> None:
        self._delays = (delay, lookback)
        self._minutes: dict[Unit, tuple[int, int]] = {}

    def due(self, now: int) -> set[Unit]:
        """Return the minutes whose edges have to be computed again by now. now: unix milliseconds."""
        return {minute for minute, (attempts, since) in self._minutes.items() if now - since >= self._delays[attempts]}

    def record(self, minute: Unit, now: int, *, is_incomplete: bool, has_new_spans: bool) -> None:
        """Record that the edges of a minute were computed. New spans restart the delays until it is computed again."""
        attempts, since = self._minutes.pop(minute, (-1, now))
        if not is_incomplete:
            return
        if has_new_spans or attempts < 0:
            self._minutes[minute] = (0, now)
        elif attempts + 1 < len(self._delays):
            self._minutes[minute] = (attempts + 1, since)
