"""Measures that judge each step from the store, without a watch that learns from minute to minute."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.series import Matrix, Steps
from spanhouse_query.metrics.unusual.rows import RowReader
from spanhouse_query.metrics.unusual.scan import Firing
from spanhouse_query.metrics.unusual.series_index import Level


class Inquiry(NamedTuple):
    """One evaluation of a measure.

    size: the threshold; None asks for the values of all series. alerts: those of the rule. levels: accepted by users.
    memory: what the measure keeps between the rounds of one rule. It is empty after a restart, and for each query.
    """

    context: RequestContext
    rows: RowReader
    steps: Steps
    size: float | None
    alerts: Sequence[Firing]
    levels: Sequence[Level]
    memory: dict[str, Any]

    @property
    def own_alerts(self) -> list[Firing]:
        """The alerts that show that this measure has been beyond this threshold."""
        return [alert for alert in self.alerts if alert.is_proof and not alert.is_inherited]


class DirectMeasure(NamedTuple):
    """read: returns the values beyond `above`, and NaN for series that have data and are usual.

    family: see `Measure`; None if no level can be accepted.
    """

    read: Callable[[Inquiry], Awaitable[Matrix]]
    family: str | None = None
