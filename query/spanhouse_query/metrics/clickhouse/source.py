"""The source from which PromQL queries read the received metrics of a tenant."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial

from anyio import to_thread
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS

from spanhouse_query.metrics.clickhouse.catalogue import NamedPart, Version, named_parts, read_catalogue, read_versions
from spanhouse_query.metrics.clickhouse.evaluation import Evaluation, split_into_batches
from spanhouse_query.metrics.clickhouse.exemplars import read_exemplars
from spanhouse_query.metrics.clickhouse.hour_cache import HourCache, is_cacheable
from spanhouse_query.metrics.clickhouse.matchers import filter_label_values
from spanhouse_query.metrics.clickhouse.points.evaluation import INSTANT_FUNCTIONS, PointEvaluation, has_rollups
from spanhouse_query.metrics.clickhouse.recent_series import points_from
from spanhouse_query.metrics.clickhouse.selection import select_parts, select_series
from spanhouse_query.metrics.clickhouse.series_ids import SeriesSearch
from spanhouse_query.metrics.clickhouse.shared_series import mark_shared
from spanhouse_query.metrics.clickhouse.tier_coverage import lacks_points, list_resolutions, points_per_series
from spanhouse_query.metrics.identity.identities import Identities
from spanhouse_query.metrics.identity.learning import read_identities
from spanhouse_query.metrics.refusals import count_refusals, describe_refusal
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.labels import METRIC_NAME
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry, Metric
from spanhouse_query.metrics.series.raw_samples import split_histogram_series, split_series
from spanhouse_query.metrics.series.resolution import (
    evaluate_where_present,
    evaluate_whole_windows,
    needs_presence,
    split_by_resolution,
)
from spanhouse_query.metrics.series.selector import Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping, RawSeries, Selection, Series
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader

_MAX_SERIES = 1_000_000
_MAX_EXEMPLARS = 10_000
# Whether a grouping keeps these labels is part of the cache key, because the series do not have them yet.
_POINT_LABELS = {"le": "1", "quantile": "1"}


class StoredMetrics:
    """A source of PromQL series that reads the received metrics of a tenant from ClickHouse.

    budget: limits what all evaluations together may read. cache: holds selected series and results of past hours.
    parts: the metrics that selectors can match, if the caller knows them already.
    lists_series: whether the caller shows selected series without reading their points.
    """

    def __init__(
        self,
        reader: Reader,
        budget: Budget | None = None,
        cache: TenantCache | None = None,
        parts: Sequence[NamedPart] | None = None,
        *,
        lists_series: bool = False,
    ) -> None:
        self._parts = parts
        self._lists_series = lists_series
        self._reader = reader
        self._budget = budget or Budget()
        self._cache = cache
        self._identities: Identities | None = None
        self._versions: dict[tuple[str, int], Mapping[Metric, Version]] = {}

    async def catalogue(self) -> Sequence[CatalogueEntry]:
        return await read_catalogue(self._reader)

    async def select(self, selector: Selector, start: int, end: int) -> Selection:
        self._reader.note_expiry("days", start * MILLISECOND_NS)
        since = points_from(self._reader, start)
        versions = await self._read_versions(selector, since) if self._parts is None else {}
        cache = self._cache or self._reader.cache
        search = SeriesSearch(self._reader, cache, since, _MAX_SERIES, versions)
        # The present of a client lies a little in the past. Versions do not show an earlier point of a series.
        if self._lists_series and end < self._reader.now // MILLISECOND_NS - MINUTE_MS:
            search = replace(search, versions={}, begun_by=max(0, end))
        parts = self._parts or list(named_parts(versions))
        if versions:
            await self._warn_of_refusals(selector, parts, start, end)
        if not parts:
            return Selection([], selector.point_matchers, is_complete=True)
        # All selectors of a query need the same identities, or the operands of an operator would not match.
        identities = self._identities or await read_identities(self._reader)
        selection, has_merged = await select_series(search, selector, parts, identities)
        if has_merged and not self._identities:  # their resources may have just arrived
            current = await read_identities(self._reader, may_refresh=True)
            if current != identities:
                selection, _ = await select_series(search, selector, parts, identities := current)
        self._identities = identities
        if start < self._reader.minutes_start and any(s.metric.type == "summary" for s in selection.series):
            self._reader.note_expiry("summaries", start * MILLISECOND_NS)
        if selector.listed is not None:  # shared writers only change values
            return selection
        return await mark_shared(self._reader, selection, start, end, tuple(versions.values()) or None)

    async def names(self, selector: Selector, start: int) -> set[str]:
        """Return the Prometheus names that a selector matches, of the metrics with points since `start`."""
        versions = await self._read_versions(selector, points_from(self._reader, start))
        names = [part.prometheus for part in named_parts(versions)]
        return set(await filter_label_values(self._reader, names, METRIC_NAME, selector.alternatives))

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        layout = await to_thread.run_sync(selection.layout, None if grouping is None else grouping.key)
        self._budget.check_cells(layout.rows, query.steps.count)
        evaluation = Evaluation(
            self._reader,
            self._budget,
            layout.kinds,
            selection.point_matchers,
            selection.is_complete,
            grouping,
        )
        evaluate = partial(self._evaluate, evaluation, layout.fingerprint)
        resolutions = list_resolutions(self._reader) if any(has_rollups(kind[0]) for kind in layout.kinds) else []
        matrices = []
        for part, resolution in split_by_resolution(query, resolutions, self._reader.now // MILLISECOND_NS):
            if resolution is None or part.function in INSTANT_FUNCTIONS or evaluation.can_use_minutes(part):
                matrices.append(await evaluate(part))
            elif needs_presence(part, resolution) and grouping:
                matrices.append(await to_thread.run_sync(aggregate, await self.evaluate(selection, part), grouping))
            elif needs_presence(part, resolution):
                matrices.append(await evaluate_where_present(part, resolution, evaluate))
            else:
                matrices.append(await evaluate_whole_windows(part, resolution, evaluate))
        return matrices[0] if len(matrices) == 1 else await to_thread.run_sync(Matrix.join_steps, matrices)

    async def _evaluate(self, evaluation: Evaluation, fingerprint: int, query: WindowQuery) -> Matrix:
        slices = await evaluation.split_by_tier(query)
        needs_tiers = slices or lacks_points(self._reader, query.steps.start - query.window)
        if self._cache is None or needs_tiers or not is_cacheable(query.steps, (kind[0] for kind in evaluation.kinds)):
            return (await evaluation.evaluate(query, slices)).matrix
        grouping = evaluation.grouping
        grouping_key = grouping and (grouping.aggregation, *grouping.key(_POINT_LABELS))
        cache = HourCache(self._reader, self._cache, (fingerprint, evaluation.point_matchers, grouping_key))
        return await cache.evaluate(query, lambda steps: evaluation.evaluate(replace(query, steps=steps), slices))

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        points = PointEvaluation(self._reader, self._budget, selection.point_matchers)
        rows_per_series = points_per_series(until - after)
        result: list[RawSeries] = []
        for kind in selection.layout(None).kinds:
            for series in split_into_batches(kind, rows_per_series):
                if kind[0].part == "histogram":
                    native = await points.read_histograms(series, after, until)
                    labels = [s.labels for s in series]
                    result += await to_thread.run_sync(split_histogram_series, labels, native)
                else:
                    numbers = await points.read_numbers(series, after, until)
                    result += await to_thread.run_sync(split_series, numbers.labels, numbers.samples)
        return result

    async def exemplars(
        self, selection: Selection, after: int, until: int
    ) -> Sequence[tuple[Series, Sequence[Exemplar]]]:
        if selection.series:
            self._reader.note_expiry("points", after * MILLISECOND_NS)
        return await read_exemplars(self._reader, selection.series, after, until, limit=_MAX_EXEMPLARS)

    async def _warn_of_refusals(self, selector: Selector, parts: Sequence[NamedPart], start: int, end: int) -> None:
        refusals = await count_refusals(self._reader, start, end)
        if parts := [part for part in parts if part.metric.name in refusals]:
            for matchers in selector.alternatives:
                for part in await select_parts(self._reader, parts, matchers):
                    add_warning(describe_refusal(part.metric.name, refusals[part.metric.name]))

    async def _read_versions(self, selector: Selector, since: int) -> Mapping[Metric, Version]:
        name = selector.metric_name
        if (name, since) not in self._versions:
            self._versions[name, since] = await read_versions(self._reader, [name] if name else None, since)
        return self._versions[name, since]
