"""The services and times for which another program has sent a metric that is also computed from spans.

Suppose that Tempo's generator sent `traces_spanmetrics_calls_total` for `cart` from 9:00 to 10:00. Then the spans of
`cart` in that hour are left out of the computed metric, and all others count. So each span counts once, also in an
increase from 8:00 to 11:00.
"""

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import compress

import numpy as np
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MILLISECOND_NS, MINUTE_MS, round_up

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.from_spans.counts import Counts
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.span_rows import SERVICE_NAMES
from spanhouse_query.metrics.from_spans.timeline import Timeline
from spanhouse_query.metrics.series.annotations import collect_annotations
from spanhouse_query.metrics.series.arrays import Bools, Integers
from spanhouse_query.metrics.series.labels import METRIC_NAME, Labels, keep_labels
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.resource_labels import with_labels
from spanhouse_query.metrics.series.selector import Matcher, Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery

MAX_PAUSE = 15 * MINUTE_MS
"""A sender covers a pause of up to this length, because its next point includes what happened in it."""
# A sender with a point within this time before now is still running, and will report the newest spans too.
_MAX_DELAY = 5 * MINUTE_MS
# The windows of the rollups, so that a long range needs no points.
_STEPS = (MINUTE_MS, 5 * MINUTE_MS, HOUR_MS)
_MAX_STEPS = 1000
_ONE_BUCKET = Matcher("le", "=~", "|.Inf")
_ANY_SERVICE = ""


@dataclass(frozen=True, slots=True, eq=False)
class Coverage:
    """What the received series of one metric cover.

    periods: by service, the starts and ends of its periods, alternating and ascending, in unix milliseconds. Series
    that name no service cover all.
    les: the bounds of a classic histogram. The computed series get them too, or a sum by `le` would be no histogram.
    """

    periods: Mapping[str, Integers] = field(default_factory=dict)
    les: tuple[str, ...] = ()

    @property
    def edges(self) -> list[int]:
        return [edge for edges in self.periods.values() for edge in edges.tolist()]

    def hide(self, counts: Counts, timeline: Timeline) -> Counts:
        """Return the counts that are not covered."""
        if not self.periods or not counts.labels:
            return counts
        nodes = timeline.nodes * 1000
        services = counts.merge(lambda labels: {"service": _find_service(labels)})
        is_covered = np.array([self._overlaps(labels, nodes[:-1], nodes[1:]) for labels in services.labels])
        counts = counts[~is_covered[services.series, counts.cell]]
        remaining, series = np.unique(counts.series, return_inverse=True)
        return replace(counts, labels=[counts.labels[index] for index in remaining.tolist()], series=series)

    def hide_exemplars(self, labels: Labels, exemplars: Sequence[Exemplar]) -> list[Exemplar]:
        times = np.array([exemplar.ts for exemplar in exemplars], np.int64)
        return list(compress(exemplars, ~self._overlaps(labels, times, times)))

    def _overlaps(self, labels: Labels, starts: Integers, ends: Integers) -> Bools:
        """Return for some intervals whether a part of each is covered for the service of a computed series."""
        service = _find_service(labels)
        overlaps = np.zeros(starts.size, np.bool_)
        # Other programs do not put the namespace before equal names of services.
        for name in self.periods.keys() & {service, service.partition("/")[2], _ANY_SERVICE}:
            edges_before = np.searchsorted(self.periods[name], starts, "right")
            starts_inside = edges_before % 2 == 1
            overlaps |= starts_inside | (np.searchsorted(self.periods[name], ends) > edges_before)
        return overlaps


NO_COVERAGE = Coverage()


async def read_coverage(
    context: RequestContext, metric: SpanMetric, selector: Selector, start: int, end: int
) -> Coverage:
    """Return what hides a computed metric from a selector. Times are unix milliseconds."""
    received = StoredMetrics(context.reader, cache=context.cache)  # with a budget of its own
    now = context.reader.now // MILLISECOND_NS
    start, end = max(0, start - MAX_PAUSE), min(end, now) + MAX_PAUSE
    if end <= start:
        return NO_COVERAGE
    shortest = (end - start) // _MAX_STEPS
    step = next((step for step in _STEPS if step >= shortest), round_up(shortest, DAY_MS))
    steps = Steps(round_up(start + 1, step), round_up(end, step), step)
    covering = _select_covering(metric, selector)
    one_bucket = Selector(tuple((*matchers, _ONE_BUCKET) for matchers in covering.alternatives))
    names = ("client", "server") if metric.is_of_calls else SERVICE_NAMES
    presence = await _read_presence(received, with_labels(one_bucket, names), steps, names)
    if not presence.labels:
        return NO_COVERAGE

    has_point: dict[str, Bools] = {}
    for labels, row in zip(presence.labels, presence.present, strict=True):
        service = _find_service(labels)
        has_point[service] = row | has_point.get(service, False)
    periods = {service: _join_steps(steps.instants[row], step, now) for service, row in has_point.items()}
    if metric.part != "bucket":
        return Coverage(periods)
    newest = int(steps.instants[presence.present.any(axis=0)][-1])
    buckets = await _read_presence(received, covering, Steps(newest, newest, step), ("le",))
    return Coverage(periods, _sort_bounds(buckets))


def _select_covering(metric: SpanMetric, selector: Selector) -> Selector:
    """Return a selector for the received series that can cover a computed one, whatever their other labels are.

    The connector had other names before, so any metric that the selector matches stands for it.
    """
    name = () if metric.is_of_connector else (Matcher(METRIC_NAME, "=", metric.name),)
    labels = (METRIC_NAME, "service_name") if metric.is_of_connector else ("service",)
    alternatives = ((*name, *(m for m in matchers if m.name in labels)) for matchers in selector.alternatives)
    return Selector(tuple(dict.fromkeys(alternatives)))


async def _read_presence(received: StoredMetrics, selector: Selector, steps: Steps, names: tuple[str, ...]) -> Matrix:
    """Return in which steps the series have points, grouped by some labels."""
    with collect_annotations():  # they are not about the user's query
        selection = await received.select(selector, steps.start - steps.step, steps.last)
        query = WindowQuery("present_over_time", steps, steps.step)
        return (await received.evaluate(selection, query, Grouping("group", keep_labels(names)))).drop_empty()


def _find_service(labels: Labels) -> str:
    """Return the service that a series is about. A call belongs to its client, unless it comes from outside."""
    if client := labels.get("client"):
        return labels.get("server", client) if client == "user" else client
    return labels.get("service") or labels.get("service_name", _ANY_SERVICE)


def _join_steps(ends: Integers, step: int, now: int) -> Integers:
    """Return the starts and ends of the periods that some steps with points form."""
    starts = ends - step
    is_pause = starts[1:] - ends[:-1] > MAX_PAUSE
    edges = np.column_stack([starts[np.append(True, is_pause)], ends[np.append(is_pause, True)]]).ravel()
    if edges[-1] > now - _MAX_DELAY:
        edges[-1] = round_up(now + DAY_MS, DAY_MS)
    return edges


def _sort_bounds(buckets: Matrix) -> tuple[str, ...]:
    """Return the finite values of `le`, ascending. Remote write can bring any text."""
    bounds = {}
    for labels in buckets.labels:
        with suppress(KeyError, ValueError):
            bounds[float(labels["le"])] = labels["le"]
    return tuple(bounds[bound] for bound in sorted(bound for bound in bounds if 0 < bound < math.inf))
