"""Series that rules read from memory: `ALERTS`, and the results of recording rules during a replay."""

from collections.abc import Iterable, Sequence

import numpy as np
from spanhouse_query.interface.series import (
    METRIC_NAME,
    STALE_NAN,
    Matrix,
    Samples,
    Steps,
    WindowQuery,
    apply_range_function,
    merge_duplicates,
)
from spanhouse_query.interface.tenant_data import charge_cells

from spanhouse_alerting.evaluation.rule_set import ALERTS
from spanhouse_alerting.records.alert import Alert


def apply_to_series(matrix: Matrix, steps: Steps, query: WindowQuery) -> Matrix:
    """Apply a range function to series as if they had been recorded at these steps."""
    has_ended = np.zeros(matrix.shape, np.bool_)
    has_ended[:, 1:] = matrix.present[:, :-1] & ~matrix.present[:, 1:]
    row, step = np.nonzero(matrix.present | has_ended)
    values = matrix.values[row, step]
    values.view(np.int64)[has_ended[row, step]] = STALE_NAN
    samples = Samples(len(matrix.labels), row, steps.instants[step], values)
    result = apply_range_function(query.function, samples, query.steps, query.window, query.parameters)
    return Matrix(matrix.labels, *result).drop_empty()


def apply_to_alerts(episodes: Iterable[Alert], query: WindowQuery, interval: int, offset: int) -> Matrix:
    """Apply a range function to the series `ALERTS`, which has the label `alertstate`.

    interval, offset: of the rule that reads them. It sees an alert at the instant at which the alert begins.
    """
    first = (query.steps.start + offset - query.window) // interval * interval
    instants = Steps(first, query.steps.last + offset, interval)
    phases = [
        ({**alert.labels, METRIC_NAME: ALERTS, "alertstate": state}, since, until or instants.last + 1)
        for alert in episodes
        for state, since, until in _phases(alert)
        if since is not None and since != until and (until is None or until > first)
    ]
    charge_cells(len(phases), instants.count)
    times = instants.instants
    present = np.array([(since <= times) & (times < until) for _, since, until in phases], np.bool_)
    shape = len(phases), instants.count
    matrix = merge_duplicates(Matrix([labels for labels, _, _ in phases], np.ones(shape), present.reshape(shape)))
    return apply_to_series(matrix, instants.offset(offset), query)


def _phases(alert: Alert) -> Sequence[tuple[str, int | None, int | None]]:
    pending = "pending", alert.active_at, alert.resolved_at if alert.fired_at is None else alert.fired_at
    return pending, ("firing", alert.fired_at, alert.resolved_at)
