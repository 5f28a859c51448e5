"""What one evaluation of a measure knows."""

from collections.abc import Awaitable, Callable, Sequence
from typing import NamedTuple

from spanhouse_query.interface.series import Matrix, Steps
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_detection.compare.scan import Checkpoint, Firing
from spanhouse_detection.compare.series_index import Level
from spanhouse_detection.measure.rows import RowReader


class Inquiry(NamedTuple):
    """One evaluation of a measure.

    size: the threshold; None asks for the values of all series. alerts: those of the rule. levels: accepted by users.
    checkpoint: what is kept between the rounds of one rule. It is empty after a restart, and for each query.
    """

    context: RequestContext
    rows: RowReader
    steps: Steps
    size: float | None
    alerts: Sequence[Firing]
    levels: Sequence[Level]
    checkpoint: Checkpoint

    @property
    def own_alerts(self) -> list[Firing]:
        """The alerts that show that this measure has been beyond this threshold."""
        return [alert for alert in self.alerts if alert.is_proof and not alert.is_inherited]


class DirectMeasure(NamedTuple):
    """A measure that judges each step from the store, without a watch that learns from minute to minute.

    read: returns the values beyond `above`, and NaN for series that have data and are usual.
    family: see `Measure`; None if no level can be accepted.
    """

    read: Callable[[Inquiry], Awaitable[Matrix]]
    family: str | None = None
