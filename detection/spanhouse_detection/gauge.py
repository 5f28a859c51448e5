"""The gauge `spanhouse_service_unusual`, which has a value while requests or calls are worse than in their past."""

from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np
from spanhouse_query.interface.metric_sources import select_labels
from spanhouse_query.interface.series import METRIC_NAME, Matrix, Selector, Steps
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.question import MEASURES, PARAMETERS, UNUSUAL_GAUGE, Question
from spanhouse_detection.compare.scan import Checkpoint, Firing
from spanhouse_detection.compare.series_index import Level
from spanhouse_detection.compare.values import Slowdown, compare
from spanhouse_detection.excuse.excuses import Note, excuse
from spanhouse_detection.measure.rows import RowReader

type Checkpoints = dict[Question, Checkpoint]


@dataclass(slots=True)
class UnusualGauge:
    """Evaluates the gauge.

    rows: measures the minutes and hours that the other two steps ask for.
    checkpoints: those of earlier evaluations, which are updated.
    levels: accepted by users.
    slowdowns, notes: those that `read` has found.
    """

    rows: RowReader = field(default_factory=RowReader)
    checkpoints: Checkpoints = field(default_factory=dict)
    levels: Sequence[Level] = ()
    slowdowns: list[Slowdown] = field(default_factory=list)
    notes: list[Note] = field(default_factory=list)

    async def read(
        self, context: RequestContext, selector: Selector, steps: Steps, alerts: Sequence[Firing] = ()
    ) -> Matrix:
        """Return the unusual series. NaN shows that others have data, for `hide_usual`. Raises BadExpression."""
        question = Question.parse(selector)
        checkpoint = self.checkpoints.setdefault(question, Checkpoint())
        inquiry = Inquiry(context, self.rows, steps, question.size, alerts, self.levels, checkpoint)
        unusual = await compare(inquiry, MEASURES[question.measure])
        matrix, notes = await excuse(inquiry, question, unusual)
        self.slowdowns += unusual.slowdowns
        self.notes += notes
        return await _select_series(context, selector, matrix)


async def read_unusual(context: RequestContext, selector: Selector, steps: Steps) -> Matrix:
    """Compute the gauge for a query, which knows no alerts and keeps no checkpoint."""
    return hide_usual(await UnusualGauge().read(context, selector, steps))


COMPUTED_METRICS = {UNUSUAL_GAUGE: read_unusual}
"""What the server adds to PromQL, see `QueryConfig`."""


def hide_usual(matrix: Matrix) -> Matrix:
    return matrix.mask(~np.isnan(matrix.values)).drop_empty()


async def _select_series(context: RequestContext, selector: Selector, matrix: Matrix) -> Matrix:
    labels = [{METRIC_NAME: UNUSUAL_GAUGE, **series} for series in matrix.labels]
    filters = tuple(matcher for matcher in selector.alternatives[0] if matcher.name not in PARAMETERS)
    is_selected = await select_labels(context.reader, labels, (filters,))
    return Matrix(labels, matrix.values, matrix.present).take(np.flatnonzero(is_selected)).drop_empty()
