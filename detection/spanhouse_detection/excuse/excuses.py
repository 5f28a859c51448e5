"""The list of excuses, and how they turn unusual values into confirmed ones.

    minute      1   2   3   4   5   6   7
    unusual     -   x   x   x   x   -   x
    excused         x   x           .   x
    confirmed   -   -   -   x   x   -   -

An excuse only delays the beginning. From minute 4 on, none is tried until the value is usual again, so that an alert
does not end just because its witness has become silent too.

A new excuse needs a measurement of what it prevents: `python -m benchmarks.detection --without NAME`.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from typing import NamedTuple

import numpy as np
from spanhouse_query.interface.series import Labels, Matrix
from spanhouse_query.interface.tenant_data import check_deadline

from spanhouse_detection.compare.inquiry import Inquiry
from spanhouse_detection.compare.question import Question
from spanhouse_detection.compare.scan import Firing
from spanhouse_detection.compare.values import Values
from spanhouse_detection.excuse import pauses, recurrence, strangers, waits, witness
from spanhouse_detection.excuse.lookup import Lookup, Suspect, node_of


class Excuse(NamedTuple):
    """A harmless reason for the unusual values of some measures.

    is_wait: whether the data may be incomplete. This also applies without `confirmed="true"`.
    """

    name: str
    holds: Callable[[Lookup, Suspect], Awaitable[bool]]
    measures: Collection[str]
    is_wait: bool = False


_ERRORS = ("errors", "request_errors", "call_errors", "metric_errors")
_LATENCY = ("latency", "request_latency", "p95")
_ABSENCE = ("traffic", "silence")
_QUEUES = ("message_wait", "consumption")
# The cheapest come first.
EXCUSES = (
    Excuse("import", waits.is_being_imported, ["traffic"], is_wait=True),
    Excuse("late-spans", waits.may_be_late, ["traffic"], is_wait=True),
    Excuse("preview", witness.is_preview, _ABSENCE),
    Excuse("strangers-rejected", strangers.rejects_strangers, ["client_errors"]),
    Excuse("strangers-passed-on", strangers.passes_on_strangers, ["call_errors"]),
    Excuse("usual-pause", pauses.is_usual_pause, ["traffic"]),
    Excuse("no-witness", witness.has_no_witness, _ABSENCE),
    Excuse("recurrence", recurrence.recurs, [*_ERRORS, *_LATENCY, *_QUEUES]),
)


class Note(NamedTuple):
    """A fact about a sample, which templates get as a label. at: the instant of its step."""

    labels: Labels
    at: int
    name: str


async def excuse(inquiry: Inquiry, question: Question, unusual: Values) -> tuple[Matrix, list[Note]]:
    """Return a matrix with NaN instead of the values that are no fault."""
    matrix, ends, began, _ = unusual
    excuses = [row for row in EXCUSES if question.measure in row.measures and (question.is_confirmed or row.is_wait)]
    if not excuses or question.size is None:
        return matrix, []
    is_unusual = ~np.isnan(matrix.nan_filled)
    first_rows = np.flatnonzero(is_unusual[:, 0]).tolist()
    has_alert = _find_alerts(inquiry.alerts, {row: matrix.labels[row] for row in first_rows})
    steps, rows = (numbers.tolist() for numbers in np.nonzero(is_unusual.T))
    instants, values = inquiry.steps.instants.tolist(), matrix.values.copy()
    suspects = [
        Suspect(matrix.labels[row], float(values[row, step]), instants[step], int(ends[step]), int(began[row, step]))
        for step, row in zip(steps, rows, strict=True)
    ]
    in_doubt = [matrix.labels[row] for row in set(rows) if row not in has_alert or not is_unusual[row].all()]
    lookup, notes = Lookup(inquiry, question.measure, suspects, frozenset(map(node_of, in_doubt))), []
    for step, row, suspect in zip(steps, rows, suspects, strict=True):
        check_deadline()
        continues = is_unusual[row, step - 1] if step else row in has_alert
        if not continues and await _any_holds(excuses, lookup, suspect):
            values[row, step], is_unusual[row, step] = np.nan, False
        elif question.is_confirmed and question.measure in _ABSENCE and await witness.has_no_telemetry(lookup, suspect):
            notes.append(Note(suspect.labels, suspect.at, "no_telemetry"))
    return Matrix(matrix.labels, values, matrix.present), notes


def _find_alerts(alerts: Iterable[Firing], series: Mapping[int, Labels]) -> set[int]:
    """Return the numbers of the series that have an alert. It may have more labels, or lack the environment."""
    by_node: defaultdict[str, list[Labels]] = defaultdict(list)
    for alert in (alert for alert in alerts if alert.is_proof):
        by_node[node_of(alert.labels)].append(alert.labels)
    return {
        row
        for row, labels in series.items()
        if any(labels.items() <= {**labels, **alert}.items() for alert in by_node[node_of(labels)])
    }


async def _any_holds(excuses: Iterable[Excuse], lookup: Lookup, suspect: Suspect) -> bool:
    for row in excuses:
        if await row.holds(lookup, suspect):
            return True
    return False
