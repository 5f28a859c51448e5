"""The totals of operations in the rollups, which guide the choice of traces."""

import math
from dataclasses import dataclass
from typing import NamedTuple

from spanhouse_query.explain.question import Question
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.statistics import share_z

_MAX_OPERATIONS = 10_000
_MAX_BOOSTED = 20
_MIN_SPANS = 5

_TOTALS_SQL = f"""
SELECT cityHash64(service, operation) AS key, sum(spans) AS stored, sum(errors) / sum(requests) AS error_ratio,
    sum(duration_sum) / sum(requests) AS mean, max(duration_max) AS longest, max(kind = 'consumer') AS consumes,
    max(if(empty({{services:Array(String)}}), entry, service IN {{services:Array(String)}})) AS is_request
FROM (%s)
GROUP BY key ORDER BY stored DESC LIMIT {_MAX_OPERATIONS}
"""


class _Totals(NamedTuple):
    stored: int = 0
    error_ratio: float = 0.0
    mean: float = 0.0
    longest: int = 0
    consumes: bool = False
    is_request: bool = False


@dataclass(frozen=True, slots=True)
class OperationTotals:
    """The spans of each operation in a range, by the hash of service and name."""

    totals: dict[int, _Totals]

    @property
    def spans(self) -> int:
        return sum(operation.stored for operation in self.totals.values())

    @property
    def longest_request(self) -> int:
        return max((operation.longest for operation in self.totals.values() if operation.is_request), default=0)

    @property
    def has_consumers(self) -> bool:
        return any(operation.consumes for operation in self.totals.values())


async def read_view(context: RequestContext, time_range: TimeRange, question: Question) -> RequestView:
    """Return the view that has sidecars, like traces."""
    return await RequestView.read(context, time_range, shows_sidecars=True)


async def read_totals(context: RequestContext, time_range: TimeRange, question: Question) -> OperationTotals:
    if time_range.start >= time_range.end:
        return OperationTotals({})
    red = select_red_source(time_range, context.settings.retention, context.reader.now)
    red = (await read_view(context, time_range, question)).of_rollups(red)
    rows = await context.reader.rows(_TOTALS_SQL % red.sql, red.parameters, services=sorted(question.services))
    return OperationTotals({row.pop("key"): _Totals(**row) for row in rows})


def choose_boosts(before: OperationTotals, after: OperationTotals) -> dict[int, float]:
    """Return by which factor to prefer traces with the rare operations that changed most.

    A uniform sample has too few of them. Together they get about as many traces as all other operations.
    """
    traces = max((operation.stored for operation in after.totals.values() if operation.is_request), default=0)
    spans_before, spans_after = before.spans, after.spans
    changes = {}
    for key, now in after.totals.items():
        usual = before.totals.get(key, _Totals())
        is_rare = _MIN_SPANS <= now.stored < traces / 4
        if is_rare and (change := _rate_change(usual, now, spans_before, spans_after)) > 0:
            changes[key] = change
    keys = sorted(changes, key=lambda key: -changes[key])[:_MAX_BOOSTED]
    # The operations of a changed path are mostly in the same traces.
    return {key: max(1, traces / after.totals[key].stored / math.sqrt(len(keys))) for key in keys}


def _rate_change(usual: _Totals, now: _Totals, spans_before: int, spans_after: int) -> float:
    """Return a rough size of an operation's change in standard deviations, or 0 if the change is small."""
    share = (now.stored / spans_after) / max(usual.stored / max(spans_before, 1), 1e-12)
    frequency = 0.0 if 0.5 < share < 2 else abs(share_z(usual.stored, spans_before, now.stored, spans_after))
    errors = share_z(usual.error_ratio * usual.stored, usual.stored, now.error_ratio * now.stored, now.stored)
    factor = now.mean / usual.mean if usual.mean else 1
    latency = math.log(factor) * math.sqrt(min(usual.stored, now.stored)) if factor >= 1.25 else 0.0
    change = max(frequency, errors, latency)
    return change if change >= 2 else 0.0
