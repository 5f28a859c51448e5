"""The hours that a search for insights reads."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from spanhouse_alerting.analysis.growth import HISTORY_HOURS
from spanhouse_query.interface.series import Floats
from spanhouse_runtime.units import HOUR_MS

SINCE, UNTIL = "toDateTime({since:Int64}, 'UTC')", "toDateTime({until:Int64}, 'UTC')"


@dataclass(frozen=True, slots=True)
class Window:
    """The history before `end`, in which unusual periods count from `listed_from`. Times are whole hours in ms."""

    listed_from: int
    end: int

    @property
    def start(self) -> int:
        return self.end - HISTORY_HOURS * HOUR_MS

    @property
    def parameters(self) -> dict[str, Any]:
        return {"since": self.start // 1000, "until": self.end // 1000}


def spread_over_hours(hours: Sequence[int], columns: Sequence[Sequence[float | None]]) -> Floats:
    """Return a row for each column of a result, with a value for each hour of the window. Missing ones are NaN."""
    rows = np.full((len(columns), HISTORY_HOURS), np.nan)
    rows[:, hours] = np.array(columns, dtype=float)
    return rows
