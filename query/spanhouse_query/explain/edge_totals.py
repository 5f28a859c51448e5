"""The edges of the service map in a range, from its rollups."""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from spanhouse_calls.edges import LATENCIES, EdgeKey, EdgeTable
from spanhouse_calls.sketches import Sketches, bucket_midpoints

from spanhouse_query.explain.finding import MIN_FACTOR
from spanhouse_query.queues.flows import count_messages
from spanhouse_query.traces.statistics import MIN_Z, Floats, rise_z, share_z

# Consecutive calls are not independent, so more than these add no certainty.
MAX_CALLS = 200
_MAX_EDGES = 2000


@dataclass(frozen=True, slots=True)
class EdgeTotals:
    """The calls along one edge in one time range.

    durations: evenly spaced quantiles, which stand for a sample of the calls, by the names in LATENCIES.
    """

    stored: float
    calls: float
    errors: float
    durations: Mapping[str, Floats]
    means: Mapping[str, float]
    example: str

    def mean(self, latency: str) -> float:
        return self.means.get(latency, 0.0)

    def slowdown_z(self, later: EdgeTotals, latency: str) -> float:
        """Return how clearly a latency has grown by half, or 0 if it has not."""
        if latency not in self.durations or later.mean(latency) <= MIN_FACTOR * self.mean(latency):
            return 0.0
        z = rise_z(self.durations[latency], later.durations[latency])
        return z if z >= MIN_Z else 0.0


type Edges = Mapping[EdgeKey, EdgeTotals]


def summarize_edges(table: EdgeTable) -> Edges:
    """Return the totals of the busiest edges. table: one row for each edge."""
    greatest_counts = np.sort(table.counts["stored"])[-_MAX_EDGES:]
    table = table[table.counts["stored"] >= min(greatest_counts, default=0)]
    all_durations = {name: _expand(table.latencies[name]) for name in LATENCIES}
    messages = count_messages(table)
    edges = {}
    for row, key in enumerate(table.edges()):
        durations = {name: by_row[row] for name, by_row in all_durations.items() if row in by_row}
        means = {name: capped_mean(quantiles) for name, quantiles in durations.items()}
        stored, errors = (float(table.counts[name][row]) for name in ("stored", "errors"))
        example = table.exemplars["last"].trace_id[row].tobytes().hex()
        edges[key] = EdgeTotals(stored, float(messages[row]), errors, durations, means, example)
    return edges


def compare_shares(before: float, stored_before: float, after: float, stored_after: float) -> float:
    """Return the z of the difference between two shares of calls."""
    sizes = min(stored_before, MAX_CALLS), min(stored_after, MAX_CALLS)
    return share_z(before * sizes[0], sizes[0], after * sizes[1], sizes[1])


def capped_mean(durations: Floats) -> float:
    """Return the mean of sorted durations. The highest 2 %, at least one, are lowered to the next one."""
    cap = durations[-2 - len(durations) // 50]
    return float(np.minimum(durations, cap).mean())


def spread_quantiles(durations: Floats, weights: Floats, stored: int) -> Floats:
    """Return evenly spaced quantiles of a sorted histogram, which stand for a sample of its stored durations."""
    size = min(stored, MAX_CALLS)
    levels = (np.arange(size) + 0.5) / size
    totals = np.cumsum(weights)
    return np.asarray(durations[np.searchsorted(totals, levels * totals[-1])])


def _expand(sketches: Sketches) -> dict[int, Floats]:
    order = np.lexsort((sketches.bucket, sketches.row))
    values, weights = bucket_midpoints(sketches.bucket[order]), sketches.weight[order]
    starts = np.searchsorted(sketches.row[order], np.arange(len(sketches.n) + 1))
    durations = {}
    for row in np.flatnonzero(sketches.n >= 2).tolist():
        buckets = slice(starts[row], starts[row + 1])
        durations[row] = spread_quantiles(values[buckets], weights[buckets], sketches.n[row])
    return durations
