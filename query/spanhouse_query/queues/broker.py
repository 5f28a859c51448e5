"""The backlog of queues according to metrics of their brokers."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from spanhouse_query.filters.formatting import format_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.recent_series import ALL_METRICS
from spanhouse_query.metrics.queries.evaluation import MAX_POINTS, MetricQuery
from spanhouse_query.metrics.queries.grouping import parse_grouping
from spanhouse_query.metrics.queries.metric_lookup import QueriedMetric
from spanhouse_query.metrics.queries.parameters import window_ends
from spanhouse_query.metrics.queries.plan import make_plan
from spanhouse_query.metrics.queries.series_selection import select_series
from spanhouse_query.metrics.series import Matrix
from spanhouse_query.queues.flows import Floats
from spanhouse_query.service_map.equal_names import split_queue
from spanhouse_query.service_map.peer_calls import Timeline

_STALENESS_MS = 300_000
_INTERNAL_QUEUES = ("__", "amq.gen-")


@dataclass(frozen=True, slots=True)
class _Source:
    """The attributes of a metric that name the queue and the group, and a filter for the series with the backlog."""

    system: str
    queue: str
    group: str
    condition: str


# If several metrics describe a queue, the first one counts.
_SOURCES = {
    "kafka.consumer_group.lag_sum": _Source("kafka", "topic", "group", "topic exists"),
    "probe.kafka.lag": _Source("kafka", "topic", "group", "topic exists"),
    "rabbitmq.message.current": _Source(
        "rabbitmq", "rabbitmq.queue.name", "rabbitmq.vhost.name", 'rabbitmq.queue.name exists and state = "ready"'
    ),
}
_METRICS_SQL = f"""
SELECT DISTINCT metric, type::String AS metric_type, unit
FROM {ALL_METRICS}
WHERE metric IN {{metrics:Array(String)}} AND type IN ('gauge', 'sum') AND NOT monotonic AND temporality != 'delta'
ORDER BY indexOf({{metrics:Array(String)}}, metric), metric_type, unit
"""


class BrokerQueue(NamedTuple):
    system: str
    name: str


@dataclass(frozen=True, slots=True)
class BrokerBacklog:
    """The waiting messages of a queue at the end of each step, by consumer group or virtual host; NaN if unknown."""

    metric: str
    groups: dict[str, Floats] = field(default_factory=dict)

    @property
    def largest(self) -> Floats:
        """The backlog of the group that is furthest behind. A sum would count a message once for each group."""
        return np.asarray(np.fmax.reduce(list(self.groups.values())))


async def read_backlogs(
    context: RequestContext, timeline: Timeline, queue: str | None
) -> dict[BrokerQueue, BrokerBacklog]:
    """Return the backlog of all queues or one, by the name that the broker uses."""
    backlogs: dict[BrokerQueue, BrokerBacklog] = {}
    for row in await context.reader.cached_rows(["metric_series"], _METRICS_SQL, metrics=list(_SOURCES)):
        metric = QueriedMetric(row["metric"], row["metric_type"], row["unit"], False, ["cumulative"], "")
        source = _SOURCES[metric.name]
        matrix = await _evaluate(context, metric, timeline, queue)
        for labels, values in zip(matrix.labels, matrix.nan_filled, strict=True):
            name = labels[source.queue]
            if not name.startswith(_INTERNAL_QUEUES):
                backlog = backlogs.setdefault(BrokerQueue(source.system, name), BrokerBacklog(metric.name))
                if backlog.metric == metric.name:
                    messages = np.where(np.isfinite(values), np.maximum(values, 0), np.nan)
                    backlog.groups[labels.get(source.group, "")] = messages
    return backlogs


def broker_name(queue: str, backlogs: Mapping[BrokerQueue, BrokerBacklog]) -> BrokerQueue:
    """Return the key of a queue in `backlogs`, or a key that is missing there."""
    candidates = _list_candidates(queue)
    return next((key for key in candidates if key in backlogs), candidates[0])


def _list_candidates(queue: str) -> list[BrokerQueue]:
    """Return what metrics may call a queue. They name no cluster, so a queue with a cluster in its name has none."""
    name, broker = split_queue(queue)
    systems = [broker] if broker else ["kafka", "rabbitmq"]
    candidates = [BrokerQueue(system, name) for system in systems]
    if "rabbitmq" in systems:  # Its spans name a queue `exchange:routing key:queue`.
        candidates.append(BrokerQueue("rabbitmq", name.rpartition(":")[2]))
    return candidates


async def _evaluate(context: RequestContext, metric: QueriedMetric, timeline: Timeline, queue: str | None) -> Matrix:
    source, steps = _SOURCES[metric.name], window_ends(timeline.window, timeline.step)
    reader, q = context.reader, source.condition
    if queue is not None:
        names = ", ".join(format_value(key.name, "string") for key in _list_candidates(queue))
        q += f" and {source.queue} in ({names})"
    grouping = parse_grouping(f"{source.queue},{source.group}")
    selection = await select_series(reader, metric, q, grouping, since=steps.start - steps.step - _STALENESS_MS)
    # Several collectors or locations can report the same backlog, so series are not added up.
    plan = make_plan(metric, "max", "last")
    query = MetricQuery(reader, metric, selection, grouping.names, plan, _STALENESS_MS, MAX_POINTS // steps.count)
    return (await query.evaluate(steps)).values
