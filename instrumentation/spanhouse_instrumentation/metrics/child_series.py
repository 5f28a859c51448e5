"""One set of series for all forked children that end before their first regular export.

A worker forks for each of 1,000 jobs, and each job counts one order. With an instance id and a cumulative counter of
its own, each child would add a series. Instead, each sends the *delta* 1, and all have the same resource.
"""

from __future__ import annotations

import os
from collections.abc import Collection
from dataclasses import replace
from typing import Any

from opentelemetry.sdk.metrics.export import AggregationTemporality, Gauge, Metric, MetricsData
from opentelemetry.sdk.resources import SERVICE_INSTANCE_ID, Resource

_PROCESS_KEYS = ("process.pid", "process.parent_pid")
_MILLISECOND = 1_000_000
_SLOTS = 997  # a prime, because the ids of children often have a constant distance


def share_series(data: MetricsData, instance_id: str, observed_names: Collection[str]) -> MetricsData:
    """Return the metrics as deltas of the resource with this id.

    observed_names: the sums that callbacks observe. They are left out, because they include those of the parent.
    """
    resources = []
    for entry in data.resource_metrics:
        attributes = {key: value for key, value in entry.resource.attributes.items() if key not in _PROCESS_KEYS}
        resource = Resource(attributes | {SERVICE_INSTANCE_ID: instance_id}, entry.resource.schema_url)
        scopes = [
            replace(scope, metrics=[_as_delta(metric) for metric in scope.metrics if metric.name not in observed_names])
            for scope in entry.scope_metrics
        ]
        resources.append(replace(entry, resource=resource, scope_metrics=scopes))
    return replace(data, resource_metrics=resources)


def _as_delta(metric: Metric) -> Metric:
    data: Any = metric.data  # one of several classes, which all have data points
    if isinstance(data, Gauge):
        return metric
    points = list(map(_move_to_slot, data.data_points))
    return replace(metric, data=replace(data, data_points=points, aggregation_temporality=AggregationTemporality.DELTA))


def _move_to_slot(point: Any) -> Any:
    """Move a point to this process's millisecond of the last second. Equal points of one time look like a retry."""
    milliseconds = point.time_unix_nano // _MILLISECOND
    end = (milliseconds - (milliseconds - os.getpid()) % _SLOTS) * _MILLISECOND
    return replace(point, start_time_unix_nano=min(point.start_time_unix_nano, end - _MILLISECOND), time_unix_nano=end)
