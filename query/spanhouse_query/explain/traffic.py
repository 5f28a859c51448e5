"""The rate of requests in both ranges, and the operation whose traffic has surged."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.explain.answer import Trigger
from spanhouse_query.explain.finding import filter_of, format_number, name_request, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.statistics import LIKELY_Z

_MIN_PAUSE = 10 * SECOND_NS
_MIN_FACTOR = 1.5
_MIN_FACTOR_OF_OPERATION = 2


class Surge(NamedTuple):
    """The requests of the operation that has grown most, in the window and in the baseline."""

    trigger: Trigger
    requests: Integers
    usual_requests: Integers


def measure_seconds(forest: Forest, requests: Integers, plan: Plan) -> float:
    """Return the time that some requests stand for.

    Long pauses do not count, because a range can begin before the data, and a plan can leave out periods.
    """
    gaps = np.diff(np.sort(forest.spans.start[requests]))
    gaps = gaps[gaps <= max(_MIN_PAUSE, 10 * int(np.quantile(gaps, 0.9)))]
    return max(float(gaps.mean()) * len(requests) / SECOND_NS, 1) * plan.id_share


def find_surge(
    forest: Forest, requests: Sequence[Integers], seconds: Sequence[float], plans: Sequence[Plan]
) -> Surge | None:
    """Return a surge if there are 1.5 times as many requests, and twice as many for one operation."""
    size = int(forest.operation.max()) + 1
    before, after = (
        np.bincount(forest.operation[rows], forest.spans.count[rows], size) / time
        for rows, time in zip(requests, seconds, strict=True)
    )
    main = int(np.argmax(after - before))
    if after.sum() < _MIN_FACTOR * before.sum() or after[main] < _MIN_FACTOR_OF_OPERATION * before[main]:
        return None
    # Bursts that only become denser are no surge, so the rate must also rise with the pauses.
    usual_rate, rate = (
        forest.spans.count[rows].sum() / max(plan.share * np.ptp(forest.spans.start[rows]), 1)
        for rows, plan in zip(requests, plans, strict=True)
    )
    if rate < _MIN_FACTOR * usual_rate:
        return None
    growth = math.log(after.sum() / before.sum())
    if growth < LIKELY_Z * math.sqrt(sum(1 / len(rows) for rows in requests)):
        return None
    usual, now = (rows[forest.operation[rows] == main] for rows in requests)
    service = forest.service_of(now[0])
    if 2 * (after[main] - before[main]) >= after.sum() - before.sum():
        subject, rates = name_request(forest, now[0]), (before[main], after[main])
    else:
        rates, (usual, now) = (before.sum(), after.sum()), requests
        subject = shown(service) if len(np.unique(forest.spans.service[now])) == 1 else "The system"
    text = f"{subject} has {format_number(rates[1])} requests per second instead of {format_number(rates[0])}."
    return Surge(Trigger(type="traffic", text=text, service=service, q=filter_of(forest, now)), now, usual)
