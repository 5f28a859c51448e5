"""The search for stored series that match a PromQL selector, first by metric name and then by labels."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

from anyio import to_thread
from spanhouse_storage.metric_units import REMOTE_WRITE

from spanhouse_query.metrics.clickhouse.catalogue import NamedPart
from spanhouse_query.metrics.clickhouse.matchers import SeriesConditions, filter_values
from spanhouse_query.metrics.clickhouse.series_ids import SeriesIds, SeriesSearch
from spanhouse_query.metrics.clickhouse.series_metadata import CandidateSeries, StoredSeries, read_stored_series
from spanhouse_query.metrics.clickhouse.target_info import select_target_info
from spanhouse_query.metrics.clickhouse.target_labels import find_replicated_jobs
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, identity
from spanhouse_query.metrics.series.resource_labels import accepts_all, named_labels, resource_labels
from spanhouse_query.metrics.series.selector import Matcher, Selector
from spanhouse_query.metrics.series.source import Selection, Series
from spanhouse_query.store_access.reader import Reader

MAX_CLOCK_SKEW = 3_600_000
"""How long before its own timestamp a data point may arrive, milliseconds."""

_POINT_LABELS = {"bucket": "le", "quantile": "quantile"}


async def select_series(search: SeriesSearch, selector: Selector, parts: Sequence[NamedPart]) -> Selection:
    """Return the stored series that match a PromQL selector. parts: the metrics to search."""
    reader, cache = search.reader, search.cache
    replicated_jobs = await find_replicated_jobs(reader, cache) if parts else frozenset()
    series_ids: list[tuple[Sequence[NamedPart], SeriesIds]] = []
    target_infos: list[Series] = []
    is_complete = True
    labels = named_labels(selector)
    for matchers in selector.alternatives:
        name_matchers = [matcher for matcher in matchers if matcher.name == METRIC_NAME]
        label_matchers = [matcher for matcher in matchers if matcher.name != METRIC_NAME and not accepts_all(matcher)]
        for group in _group_by_point_label(await _select_parts(reader, parts, name_matchers)):
            part = group[0].part
            series_matchers = [matcher for matcher in label_matchers if matcher.name != _POINT_LABELS.get(part)]
            is_complete = is_complete and not series_matchers
            if part == "info":
                target_infos += await select_target_info(
                    reader, series_matchers, search.seen_from, replicated_jobs, labels
                )
            else:
                has_remote_write = any(part.metric.unit == REMOTE_WRITE for part in group)
                conditions = SeriesConditions(replicated_jobs, has_remote_write=has_remote_write)
                conditions.add(series_matchers)
                metrics = sorted({part.metric.name for part in group})
                series_ids.append((group, await search.find(metrics, conditions)))
    key = selector, replicated_jobs, tuple((hash(tuple(group)), ids.digest) for group, ids in series_ids)
    if not target_infos and (cached := cache.get(key, Selection)) is not None:
        return cached
    candidates: list[CandidateSeries] = []
    has_all_metadata = True
    for named_parts, ids in series_ids:
        stored_series = await read_stored_series(reader, ids.ids.tolist())
        has_all_metadata &= len(stored_series) == len(ids.ids)  # another replica may have answered
        candidates += await to_thread.run_sync(_candidates, named_parts, stored_series, selector, replicated_jobs)
    if labels:
        candidates = await to_thread.run_sync(lambda: [_add_resource_labels(item, labels) for item in candidates])
    infos = [CandidateSeries(info, {}, identity(info.labels)) for info in target_infos]
    # Prometheus may have sent the same `target_info`.
    stored = {candidate.identity for candidate in candidates} if infos else set()
    others = [info for info in infos if info.identity not in stored]
    series = await to_thread.run_sync(_merge_duplicates, candidates + others)
    selection = Selection(series, selector.point_matchers, is_complete and not infos)
    if not infos and has_all_metadata and all(candidate.series.resource for candidate in candidates):
        cache.put(key, selection)
    return selection


async def _select_parts(reader: Reader, parts: Sequence[NamedPart], matchers: Sequence[Matcher]) -> list[NamedPart]:
    """Return the metrics whose names satisfy the matchers.

    Matchers apply to the names in Prometheus. A name in OpenTelemetry has to be given exactly.
    """
    names = await filter_values(reader, sorted({part.prometheus for part in parts}), matchers)
    if names or not matchers or any(matcher.operator != "=" for matcher in matchers):
        return [part for part in parts if part.prometheus in names]
    values = {matcher.value for matcher in matchers}
    return [part for part in parts if {part.opentelemetry} == values]


def _group_by_point_label(parts: Iterable[NamedPart]) -> list[list[NamedPart]]:
    groups: dict[str, list[NamedPart]] = defaultdict(list)
    for part in parts:
        groups["info" if part.part == "info" else _POINT_LABELS.get(part.part, "")].append(part)
    return list(groups.values())


def _candidates(
    parts: Sequence[NamedPart],
    stored_series: Sequence[StoredSeries],
    selector: Selector,
    replicated_jobs: frozenset[str],
) -> list[CandidateSeries]:
    parts_by_metric = defaultdict(list)
    for part in parts:
        parts_by_metric[part.metric].append(part)
    names = {matcher.value for matchers in selector.alternatives for matcher in matchers if matcher.name == METRIC_NAME}
    return [
        series.candidate(
            part, prometheus_names=_uses_prometheus_names(part, selector, names), replicated_jobs=replicated_jobs
        )
        for series in sorted(stored_series, key=lambda series: series.metric.name)
        for part in parts_by_metric.get(series.metric, ())
    ]


def _add_resource_labels(candidate: CandidateSeries, names: Iterable[str]) -> CandidateSeries:
    series = candidate.series
    if not (added := resource_labels(names, series.resource, series.labels)):
        return candidate
    labels = {**series.labels, **added}
    return CandidateSeries(replace(series, labels=labels), candidate.distinguishing_labels, identity(labels))


def _uses_prometheus_names(part: NamedPart, selector: Selector, names: set[str]) -> bool:
    """Return whether a query's results name the labels of a metric as in Prometheus, not as in OpenTelemetry.

    By default, that depends on which name of the metric the selector contains.
    """
    if selector.names is not None:
        return selector.names == "prometheus"
    return part.prometheus in names or part.opentelemetry not in names


def _merge_duplicates(candidates: Sequence[CandidateSeries]) -> list[Series]:
    """Merge series with the same labels into one.

    If they belong to different metrics or scopes, add labels that tell them apart instead.
    """
    groups: dict[Identity, list[CandidateSeries]] = defaultdict(list)
    for candidate in candidates:
        groups[candidate.identity].append(candidate)
    series: list[Series] = []
    for group in groups.values():
        series += [group[0].series] if len(group) == 1 else _tell_apart(group)
    return series


def _tell_apart(group: Sequence[CandidateSeries]) -> list[Series]:
    distinguishing = [
        label
        for label in group[0].distinguishing_labels
        if len({candidate.distinguishing_labels.get(label) for candidate in group}) > 1
    ]
    merged: dict[Identity, Series] = {}
    for candidate in group:
        values = candidate.distinguishing_labels
        labels = {**candidate.series.labels, **{label: values[label] for label in distinguishing if values[label]}}
        key = identity(labels)
        series = merged.setdefault(key, replace(candidate.series, labels=labels, ids=()))
        merged[key] = replace(series, ids=tuple(dict.fromkeys((*series.ids, *candidate.series.ids))))
    return list(merged.values())
