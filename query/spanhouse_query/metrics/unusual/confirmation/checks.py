"""Which checks each measure has, and how they turn its unusual values into confirmed ones.

    minute      1   2   3   4   5   6   7
    unusual     -   x   x   x   x   -   x
    excused         x   x           .   x
    confirmed   -   -   -   x   x   -   -

An excuse only delays the beginning. From minute 4 on, none is tried until the value is usual again, so that an alert
does not end just because its witness has become silent too.
"""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

import numpy as np
from spanhouse_runtime.units import MINUTE_MS, MINUTE_S

from spanhouse_query.metrics.series import Labels, Matrix, Steps
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.unusual.confirmation import harm, pauses, strangers, witness
from spanhouse_query.metrics.unusual.confirmation.lookup import Lookup, Suspect, node_of
from spanhouse_query.metrics.unusual.confirmation.recurrence import Recurrence
from spanhouse_query.metrics.unusual.direct import Inquiry
from spanhouse_query.metrics.unusual.measure import Measure
from spanhouse_query.metrics.unusual.scan import Firing
from spanhouse_query.store_access.compute_budget import check_deadline

type Check = Callable[[Lookup, Suspect], Awaitable[bool]]


class Checks(NamedTuple):
    """excuses: the cheapest first. disproof: also ends an alert. notes: facts for its text, by their name."""

    excuses: Sequence[Check] = ()
    disproof: Check | None = None
    notes: Sequence[tuple[str, Check]] = ()


class Values(NamedTuple):
    """ends: that of the last minute of each step. began: when the series of each cell became unusual. Unix seconds."""

    matrix: Matrix
    ends: Integers
    began: Floats

    @classmethod
    def of_steps(cls, matrix: Matrix, steps: Steps) -> Values:
        """Return the values of a measure that has no episodes, and counts a minute before it is over."""
        ends = (steps.instants // MINUTE_MS + 1) * MINUTE_S
        is_unusual = ~np.isnan(matrix.nan_filled)
        begins = np.diff(is_unusual, axis=1, prepend=False) & is_unusual
        return cls(matrix, ends, np.maximum.accumulate(begins * ends.astype(np.float64), axis=1))


class Note(NamedTuple):
    """A fact about a sample, which templates get as a label. at: the instant of its step."""

    labels: Labels
    at: int
    name: str


def list_checks(name: str, measure: Measure | None, size: float) -> Checks:
    notes = [("no_telemetry", witness.has_no_telemetry)]
    recurrence = [Recurrence(measure, size)] if measure else []
    match name:
        case "traffic":
            excuses: list[Check] = [
                pauses.is_usual_pause,
                pauses.stops_often,
                strangers.have_left,
                witness.has_no_witness,
            ]
            return Checks(excuses, witness.lacks_only_spans, notes)
        case "silence":
            excuses = [partial(check, is_silence=True) for check in (pauses.stops_often, witness.has_no_witness)]
            return Checks(excuses, witness.lacks_only_spans, notes)
        case "failures":
            return Checks([harm.is_one_client])
        case "errors" | "request_errors":
            return Checks([harm.is_sampled_out, harm.is_one_client, *recurrence])
        case "call_errors":
            return Checks([harm.is_sampled_out, strangers.passes_on_strangers, *recurrence])
        case "client_errors":
            return Checks([strangers.rejects_strangers])
        case "latency" | "request_latency" | "p95":
            return Checks([harm.is_sampled_out, *recurrence])
        case "message_wait":
            return Checks([harm.is_draining, *recurrence])
        case "consumption":
            return Checks(recurrence)
    return Checks()


async def confirm(inquiry: Inquiry, checks: Checks, unusual: Values) -> tuple[Matrix, list[Note]]:
    """Return a matrix with NaN instead of the values that are no fault."""
    matrix, ends, began = unusual
    is_unusual = ~np.isnan(matrix.nan_filled)
    first_rows = np.flatnonzero(is_unusual[:, 0]).tolist()
    has_alert = _find_alerts(inquiry.alerts, {row: matrix.labels[row] for row in first_rows})
    steps, rows = (numbers.tolist() for numbers in np.nonzero(is_unusual.T))
    suspects = [
        Suspect(matrix.labels[row], float(matrix.values[row, step]), int(ends[step]), int(began[row, step]))
        for step, row in zip(steps, rows, strict=True)
    ]
    in_doubt = [matrix.labels[row] for row in set(rows) if row not in has_alert or not is_unusual[row].all()]
    nodes = frozenset(map(node_of, in_doubt))
    lookup, values, notes = Lookup(inquiry.context, inquiry.rows, suspects, nodes), matrix.values.copy(), []
    for step, row, suspect in zip(steps, rows, suspects, strict=True):
        check_deadline()
        continues = is_unusual[row, step - 1] if step else row in has_alert
        tried = [*(() if continues else checks.excuses), *filter(None, [checks.disproof])]
        if await _any_holds(tried, lookup, suspect):
            values[row, step], is_unusual[row, step] = np.nan, False
        else:
            at = int(inquiry.steps.instants[step])
            notes += [Note(suspect.labels, at, name) for name, holds in checks.notes if await holds(lookup, suspect)]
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


async def _any_holds(checks: Iterable[Check], lookup: Lookup, suspect: Suspect) -> bool:
    for check in checks:
        if await check(lookup, suspect):
            return True
    return False
