"""The search for stored series that match a PromQL selector, such as `latency_bucket{job="cart", le="1"}`.

PromQL sees a stored metric as one or more parts: a histogram has `_bucket`, `_sum` and `_count`. The steps are:

1. Choose the parts whose name matches.
2. Find the ids of their series whose labels match. `le` and `quantile` belong to the data points of a series, so their
   matchers are passed on with the result. `target_info`, the part "info", has no ids, as it is derived from resources.
3. Read the metadata of the ids, and make a candidate with PromQL's labels for each series and part.
4. Merge candidates with equal labels, or tell them apart, because PromQL identifies a series by its labels.

The result of the last two steps is cached. The key includes the ids, so a new series leads to a new entry.

Series of different resources only have equal labels if one resource has replaced the other, see `identity`.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from anyio import to_thread
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from spanhouse_query.metrics.clickhouse.catalogue import NamedPart
from spanhouse_query.metrics.clickhouse.matchers import SeriesConditions, filter_values
from spanhouse_query.metrics.clickhouse.recent_series import MAX_CLOCK_SKEW
from spanhouse_query.metrics.clickhouse.representatives import keep_representatives
from spanhouse_query.metrics.clickhouse.series_ids import SeriesIds, SeriesSearch
from spanhouse_query.metrics.clickhouse.series_metadata import CandidateSeries, StoredSeries, read_stored_series
from spanhouse_query.metrics.clickhouse.target_info import has_begun, select_target_info
from spanhouse_query.metrics.identity.identities import Identities
from spanhouse_query.metrics.identity.services import read_renamings
from spanhouse_query.metrics.series.labels import METRIC_NAME, Identity, Labels, identity
from spanhouse_query.metrics.series.resource_labels import SERVICE_LABEL, NamedLabels, accepts_all, named_labels
from spanhouse_query.metrics.series.selector import Matcher, Selector
from spanhouse_query.metrics.series.source import Selection, Series
from spanhouse_query.store_access.reader import Reader

_POINT_LABELS = {"bucket": "le", "quantile": "quantile"}


@dataclass(slots=True)
class _Matches:
    """What a selector matches.

    series_ids: groups of parts, each with the ids of its matching series.
    is_complete: whether these are all series of their metrics, because no matcher restricts them.
    """

    series_ids: list[tuple[Sequence[NamedPart], SeriesIds]] = field(default_factory=list)
    target_infos: list[Series] = field(default_factory=list)
    is_complete: bool = True


async def select_series(
    search: SeriesSearch, selector: Selector, parts: Sequence[NamedPart], identities: Identities
) -> tuple[Selection, bool]:
    """Return the stored series that match a PromQL selector, and whether some were merged just now.

    parts: the metrics to search.
    """
    reader, cache, names = search.reader, search.cache, named_labels(selector)
    named = NamedLabels(names, (await read_renamings(reader)).long_names if SERVICE_LABEL in names else frozenset())
    matches = await _find_matches(search, selector, parts, identities, named)

    digests = tuple((hash(tuple(group)), ids.digest) for group, ids in matches.series_ids)
    key = selector, identities.digest, hash(named), digests
    is_cacheable = not matches.target_infos  # the key does not cover them
    if is_cacheable and (cached := cache.get(key, Selection)) is not None:
        return cached, False

    candidates: list[CandidateSeries] = []
    for group, ids in matches.series_ids:
        stored_series = await read_stored_series(reader, ids.ids.tolist(), search.points_from)
        if len(stored_series) != len(ids.ids):  # a replica that lags may have answered
            is_cacheable = False
        candidates += await to_thread.run_sync(_candidates, group, stored_series, selector, identities, named)
    series = await to_thread.run_sync(_merge_duplicates, _with_target_infos(candidates, matches.target_infos))
    selection = Selection(series, selector.point_matchers, matches.is_complete and not matches.target_infos)

    # A resource is stored shortly after its first series. Until then, the labels are incomplete.
    if is_cacheable and all(candidate.series.resource for candidate in candidates):
        cache.put(key, selection)
    return selection, len(series) < len(candidates)


async def _find_matches(
    search: SeriesSearch, selector: Selector, parts: Sequence[NamedPart], identities: Identities, named: NamedLabels
) -> _Matches:
    matches = _Matches(is_complete=selector.listed is None and search.begun_by is None)
    for matchers in selector.alternatives:
        label_matchers = [matcher for matcher in matchers if matcher.name != METRIC_NAME and not accepts_all(matcher)]
        named_parts = await select_parts(search.reader, parts, matchers)
        for group in _group_by_point_label(named_parts):
            kind = group[0].part
            series_matchers = [matcher for matcher in label_matchers if matcher.name != _POINT_LABELS.get(kind)]
            if series_matchers:
                matches.is_complete = False
            if kind == "info":
                arrived_since = search.points_from - MAX_CLOCK_SKEW
                infos = await select_target_info(
                    search.reader, series_matchers, arrived_since, identities.replicated_jobs, named
                )
                matches.target_infos += [info for info in infos if has_begun(info, search.begun_by)]
            else:
                has_remote_write = any(part.metric.unit == REMOTE_WRITE for part in group)
                conditions = SeriesConditions(identities, named.long_names, has_remote_write=has_remote_write)
                conditions.add(series_matchers)
                if search.begun_by is not None:
                    conditions.require_point_by(search.begun_by)
                if selector.listed is not None:
                    keep_representatives(conditions, selector.listed, parts)
                ids = await search.find(sorted({part.metric.name for part in group}), conditions)
                matches.series_ids.append((group, ids))
    return matches


def _with_target_infos(candidates: list[CandidateSeries], target_infos: Sequence[Series]) -> list[CandidateSeries]:
    """Append the derived series of `target_info`, except those that are stored too because Prometheus sent them."""
    if not target_infos:
        return candidates
    stored = {candidate.identity for candidate in candidates}
    derived = [CandidateSeries(info, {}, identity(info.labels)) for info in target_infos]
    return candidates + [candidate for candidate in derived if candidate.identity not in stored]


async def select_parts(reader: Reader, parts: Sequence[NamedPart], matchers: Sequence[Matcher]) -> list[NamedPart]:
    """Return the metrics whose names satisfy the matchers.

    Matchers apply to the names in Prometheus. A name in OpenTelemetry has to be given exactly.
    """
    matchers = [matcher for matcher in matchers if matcher.name == METRIC_NAME]
    names = await filter_values(reader, sorted({part.prometheus for part in parts}), matchers)
    is_exact_name = {matcher.operator for matcher in matchers} == {"="}
    if names or not is_exact_name:
        return [part for part in parts if part.prometheus in names]
    values = {matcher.value for matcher in matchers}
    return [part for part in parts if {part.opentelemetry} == values]


def _group_by_point_label(parts: Iterable[NamedPart]) -> list[list[NamedPart]]:
    """Group the parts that can share a search, because the same matchers apply to their series."""
    groups: dict[str, list[NamedPart]] = defaultdict(list)
    for part in parts:
        key = "info" if part.part == "info" else _POINT_LABELS.get(part.part, "")
        groups[key].append(part)
    return list(groups.values())


def _candidates(
    parts: Sequence[NamedPart],
    stored_series: Sequence[StoredSeries],
    selector: Selector,
    identities: Identities,
    named: NamedLabels,
) -> list[CandidateSeries]:
    """Return a candidate for each stored series and each selected part of its metric."""
    parts_by_metric = defaultdict(list)
    for part in parts:
        parts_by_metric[part.metric].append(part)
    names = {matcher.value for matchers in selector.alternatives for matcher in matchers if matcher.name == METRIC_NAME}
    candidates = []
    for series in sorted(stored_series, key=lambda series: series.metric.name):
        for part in parts_by_metric.get(series.metric, ()):
            prometheus_names = _uses_prometheus_names(part, selector, names)
            candidate = series.candidate(
                part, prometheus_names=prometheus_names, replicated_jobs=identities.replicated_jobs
            )
            own = candidate.series.labels
            added = identities.labels(series.resource, own, prometheus_names=prometheus_names)
            candidates.append(_add_labels(candidate, added | named.of(series.resource, own)))
    return candidates


def _add_labels(candidate: CandidateSeries, added: Labels) -> CandidateSeries:
    if not added:
        return candidate
    labels = {**candidate.series.labels, **added}
    return CandidateSeries(replace(candidate.series, labels=labels), candidate.distinguishing_labels, identity(labels))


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
        if len(group) == 1:
            series.append(group[0].series)
        else:
            series += _tell_apart(group)
    return series


def _tell_apart(group: Sequence[CandidateSeries]) -> list[Series]:
    """Add the labels in which the candidates differ. Those that are still equal become one series with several ids."""
    distinguishing = [
        label
        for label in group[0].distinguishing_labels
        if len({candidate.distinguishing_labels.get(label) for candidate in group}) > 1
    ]
    merged: dict[Identity, Series] = {}
    for candidate in group:
        values = candidate.distinguishing_labels
        added = {label: values[label] for label in distinguishing if values[label]}
        labels = {**candidate.series.labels, **added}
        key = identity(labels)
        series = merged.setdefault(key, replace(candidate.series, labels=labels, ids=()))
        distinct_ids = dict.fromkeys((*series.ids, *candidate.series.ids))
        # A Prometheus series can be stored with two types. Its part as a counter has no quantiles in the rollups.
        metric = candidate.series.metric if candidate.series.metric.monotonic else series.metric
        merged[key] = replace(series, metric=metric, ids=tuple(distinct_ids))
    return list(merged.values())
