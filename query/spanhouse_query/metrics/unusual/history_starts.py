"""When the history of each series begins after an upgrade (services/recounts.py). Times are unix seconds."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.metrics.series import Labels
from spanhouse_query.metrics.series.arrays import Integers
from spanhouse_query.services.recounts import Recounts


class HistoryStarts(NamedTuple):
    """alerts: the labels of those that fire, each with the time at which it began."""

    recounts: Recounts
    alerts: Sequence[tuple[Labels, int]]

    def find(self, labels: Labels) -> int:
        """Return the start for a series, or 0. One with an alert keeps its history, so as not to learn the fault."""
        requests, calls = self.recounts.requests, self.recounts.calls
        server = labels.get("service") or labels.get("server", "")
        start = max(requests.get(server, 0), calls.get(labels.get("client", ""), 0)) // SECOND_NS
        has_alert = any(since < start and _concerns(alert, labels) for alert, since in self.alerts)
        return 0 if has_alert else start

    def of_new_series(self, first_rows: Integers, length: int) -> Integers:
        """Return the start for series that the upgrade may have made visible, so that they borrow no history.

        first_rows: the start of the first row of each series. length: that of a row.
        """
        period = self.recounts.first_minutes
        if period is None:
            return np.zeros_like(first_rows)
        is_new = (first_rows > period.start // SECOND_NS - length) & (first_rows < period.end // SECOND_NS)
        return first_rows * is_new


def _concerns(alert: Labels, series: Labels) -> bool:
    """Return whether an alert is about a series. That of a service lacks the labels of its requests."""
    return all(alert.get(name, value) == value for name, value in series.items())
