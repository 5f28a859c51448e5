"""The Prometheus metric `target_info`, which has the attributes of OpenTelemetry resources as labels."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from spanhouse_runtime.units import round_up

from spanhouse_query.metrics.clickhouse.catalogue import TARGET_INFO
from spanhouse_query.metrics.clickhouse.matchers import filter_values
from spanhouse_query.metrics.identity.target_labels import replica_labels, target_labels
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, Labels, identity
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.resource_labels import NamedLabels
from spanhouse_query.metrics.series.samples import STALE_NAN, Samples
from spanhouse_query.metrics.series.selector import Matcher
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.store_access.reader import Reader

_RESOURCES = """
SELECT id, attributes, toUnixTimestamp64Milli(since) AS since, toUnixTimestamp64Milli(until) AS until
FROM
(
    SELECT resource_id, min(first_seen) AS since, max(least(last_point, last_seen)) AS until
    FROM metric_series
    WHERE tenant = {tenant:String}
    GROUP BY resource_id
) AS s
ANY INNER JOIN (SELECT id, attributes FROM resources WHERE tenant = {tenant:String}) AS r ON r.id = s.resource_id
WHERE until >= fromUnixTimestamp64Milli({seen_from:Int64}, 'UTC')
ORDER BY id
"""
_IDENTIFYING_ATTRIBUTES = {"service.name", "service.namespace", "service.instance.id"}
_INTERVAL = 60_000


async def select_target_info(
    reader: Reader,
    matchers: Sequence[Matcher],
    seen_from: int,
    replicated_jobs: frozenset[str],
    named_labels: NamedLabels,
) -> list[Series]:
    """Return a `target_info` series for each resource that sent metrics since `seen_from` (unix milliseconds).

    Identifying attributes are only labels if they are among `named_labels`. Resources without other labels than `job`
    and `instance` are left out. `Series.resource` holds when the resource was first and last seen,
    and when a restarted process replaced it.
    """
    # Equal attributes can have several ids, as with two schema URLs.
    rows_by_labels: dict[Identity, list[Mapping[str, Any]]] = defaultdict(list)
    for row in await reader.rows(_RESOURCES, seen_from=seen_from):
        resource = row["attributes"]
        attributes = {label_name(key): value for key, value in resource.items() if key not in _IDENTIFYING_ATTRIBUTES}
        attributes |= named_labels.of(resource, {})
        labels = {
            **replica_labels(resource, replicated_jobs),
            **attributes,
            **target_labels(resource),
            METRIC_NAME: TARGET_INFO.name,
        }
        if any(attributes.values()):
            rows_by_labels[identity({label: value for label, value in labels.items() if value})].append(row)
    series = _add_ends([_series(dict(labels), rows) for labels, rows in rows_by_labels.items()])
    for matcher in matchers:
        values = {s.labels.get(matcher.name, "") for s in series}
        selected = await filter_values(reader, sorted(values), [matcher])
        series = [s for s in series if s.labels.get(matcher.name, "") in selected]
    return series


def has_begun(series: Series, time: int | None) -> bool:
    """Return whether a series of `target_info` has a sample by a time in unix milliseconds. None stands for now."""
    return time is None or int(series.resource["since"]) <= time


def _series(labels: Labels, rows: Sequence[Mapping[str, Any]]) -> Series:
    since, until = min(row["since"] for row in rows), max(row["until"] for row in rows)
    ids = tuple(row["id"] for row in rows)
    return Series(labels, TARGET_INFO, "info", ids, {"since": str(since), "until": str(until)})


def _add_ends(series: Sequence[Series]) -> list[Series]:
    """End each `target_info` series when a later one with the same job and instance begins, as after a restart.

    Otherwise both series would exist for five minutes, and joins with `target_info` would fail.
    """
    starts: defaultdict[tuple[str, str], list[int]] = defaultdict(list)
    for s in series:
        starts[_target(s)].append(int(s.resource["since"]))
    for target_starts in starts.values():
        target_starts.sort()
    return [_add_end(s, starts[_target(s)]) for s in series]


def _add_end(series: Series, starts: Sequence[int]) -> Series:
    following = bisect_right(starts, int(series.resource["until"]))
    if following == len(starts):
        return series
    return replace(series, resource={**series.resource, "end": str(starts[following])})


def _target(series: Series) -> tuple[str, str]:
    return series.labels.get("job", ""), series.labels.get("instance", "")


def target_info_samples(series: Sequence[Series], after: int, until: int) -> Samples:
    """Return the samples of `target_info` series.

    The value is 1 for every minute from the first to the last data point of a resource. If another resource replaced
    it, a staleness marker ends the series.
    """
    rows: list[Integers] = []
    timestamps: list[Integers] = []
    values: list[Floats] = []
    for row, s in enumerate(series):
        since = int(s.resource["since"])
        first, last = max(since, after + 1), min(int(s.resource["until"]), until)
        whole_minutes = np.arange(round_up(first, _INTERVAL), last, _INTERVAL)
        ones_at = np.unique(np.concatenate(([since], whole_minutes, [last])))
        ones_at = ones_at[(ones_at >= first) & (ones_at <= last)]
        end = np.array([int(s.resource.get("end", 0))])
        end = end[(end > after) & (end <= until)]
        timestamps += (ones_at, end)
        values += (np.ones(ones_at.size), np.full(end.size, STALE_NAN).view(np.float64))
        rows.append(np.full(ones_at.size + end.size, row))
    all_rows, ts = np.concatenate(rows).astype(np.int64), np.concatenate(timestamps).astype(np.int64)
    return Samples(len(series), all_rows, ts, np.concatenate(values))
