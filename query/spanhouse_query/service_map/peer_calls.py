"""Totals and time series of calls, which the endpoints for databases and queues compute from service map edges."""

from collections import defaultdict
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import Field
from spanhouse_calls import EdgeTable
from spanhouse_calls.sketches import Sketches
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import DEFAULT_POINTS, Duration, RangeParameters, align_to_step
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.late_spans import count_late_spans
from spanhouse_query.services.rates import Rate, compute_rate
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.tiers import finest_tier
from spanhouse_query.store_access.time_range import TimeRange


class PeerListParameters(RangeParameters):
    """Parameters of all databases or queues."""


class PeerParameters(PeerListParameters):
    """Parameters of one database or queue over time."""

    name: str = Field(description="Name on the service map.")
    step: Duration | None = Field(
        None,
        examples=["1m"],
        description=f"Length of a step, whole minutes; by default a round length for at most {DEFAULT_POINTS} points.",
    )


class CallTotals(Rate):
    """Calls in a time range."""

    calls: int
    errors: int
    error_ratio: float = Field(description="Errors divided by calls, 0 to 1.")


def build_totals(edges: EdgeTable, covered: TimeRange, now: int) -> list[dict[str, Any]]:
    """Return the fields of CallTotals for each row."""
    counts = (edges.counts[name].tolist() for name in ("stored", "calls", "errors"))
    minutes = (edges.exemplars[end].rank.tolist() for end in ("first", "last"))
    return [
        {
            "calls": round(calls),
            "errors": round(errors),
            "error_ratio": errors / calls if calls else 0.0,
            **compute_rate(calls, stored, first * SECOND_NS, last * SECOND_NS, covered, now),
        }
        for stored, calls, errors, first, last in zip(*counts, *minutes, strict=True)
    ]


async def build_meta(context: RequestContext, edges: MapEdges, **others: Any) -> Meta:
    """Return the metadata of a response that is computed from edges. others: more fields of Meta."""
    edges = await count_late_spans(context, edges)
    return await context.reader.meta(**edges.meta | others, sampling=edges.sampling)


def group_by_name(edges: EdgeTable, column: NDArray[np.integer]) -> dict[str, list[int]]:
    """Return the numbers of the rows for each name in a column, which is `edges.client` or `edges.server`."""
    rows = defaultdict(list)
    for row, index in enumerate(column.tolist()):
        rows[edges.names[index]].append(row)
    return dict(rows)


@dataclass(frozen=True, slots=True)
class Timeline:
    """A time range that is divided into steps of `step` nanoseconds."""

    window: TimeRange
    step: int

    @classmethod
    def of(cls, context: RequestContext, time_range: TimeRange, step: int | None = None) -> Timeline:
        """Extend a time range to whole steps that the rollups of the service map can answer."""
        retention, now = context.settings.retention, context.reader.now
        minutes = align_window(time_range, now, retention)
        min_step = finest_tier(minutes.start, retention, now).unit
        return cls(*align_to_step(minutes, step, min_step=min_step, require_multiple=True))

    @property
    def starts(self) -> range:
        return range(self.window.start, self.window.end, self.step)

    def count_steps(self, end: int) -> int:
        """Return how many steps are over at a time."""
        return max(0, (end - self.window.start) // self.step)

    def number_steps(self, edges: EdgeTable) -> EdgeTable:
        """Replace the start of each row by the number of its step."""
        return replace(edges, start=(edges.start.astype(np.int64) * SECOND_NS - self.window.start) // self.step)

    def sums(self, steps: EdgeTable, count: str) -> NDArray[np.float64]:
        """Return the sum of a count in each step. steps: a result of `number_steps`."""
        return np.bincount(steps.start, steps.counts[count], len(self.starts)).astype(np.float64)

    def sketches(self, steps: EdgeTable, latency: str) -> Sketches:
        """Return a latency histogram for each step. steps: a result of `number_steps`."""
        return steps.latencies[latency].merge(steps.start.astype(np.int64), len(self.starts))
