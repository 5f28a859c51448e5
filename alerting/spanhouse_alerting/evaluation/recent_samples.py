"""Evaluation of all rules on small gauges and counters from one read of their recent samples.

For few series, planning a statement costs more than its rows. The embedded engine is not even asked again until points
arrive, so rules for missing data need no statement.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from spanhouse_query.interface.metric_sources import (
    LabeledSamples,
    NamedPart,
    PointEvaluation,
    StoredMetrics,
    read_identities,
    set_shared_since,
)
from spanhouse_query.interface.promql import EventLoopCaller, run_in_worker
from spanhouse_query.interface.series import (
    METRIC_NAME,
    SERVICE_LABEL,
    Budget,
    Matrix,
    Selection,
    Selector,
    WindowQuery,
    apply_range_function,
    named_labels,
    with_labels,
)
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS

from spanhouse_alerting.evaluation.catalogue import RECENT, Catalogue, read_series_version
from spanhouse_alerting.evaluation.label_index import LabelIndex, filter_in_worker
from spanhouse_alerting.evaluation.read import Read

_MAX_SERIES_MINUTES = 60_000
_AHEAD = 60 * MINUTE_MS
"""How far samples are read beyond the present, so that later instants can use them."""
_BYTES_PER_SERIES, _BYTES_PER_SAMPLE = 600, 32


@dataclass(frozen=True, slots=True)
class _RecentSamples:
    """The samples of some series in the range (after, until].

    shared_names: the metrics that are left out, because each function merges the points of their writers differently.
    """

    after: int
    until: int
    numbers: LabeledSamples | None
    shared_names: frozenset[str]

    @property
    def nbytes(self) -> int:
        if self.numbers is None:
            return _BYTES_PER_SERIES
        return _BYTES_PER_SERIES * len(self.numbers.labels) + _BYTES_PER_SAMPLE * self.numbers.samples.ts.size


def select_small_batches(reads: Iterable[Read], catalogue: Catalogue, now: int) -> list[list[Read]]:
    """Return the arguments for `evaluate_from_samples`. The selectors must only match labels that results show."""
    batches: dict[frozenset[str], list[Read]] = defaultdict(list)
    for read in reads:
        parts, steps = catalogue.parts.get(read.selector.metric_name), read.query.steps
        has_numbers = parts and all(part.part == "value" and not part.metric.is_delta for part in parts)
        if has_numbers and steps.count == 1 and now - RECENT <= _start(read) and steps.last <= now:
            batches[named_labels(read.selector)].append(read)

    def is_small(batch: Sequence[Read]) -> bool:
        series = sum(catalogue.series[name] for name in {read.selector.metric_name for read in batch})
        return series * (now - min(map(_start, batch))) <= _MAX_SERIES_MINUTES * MINUTE_MS

    return [batch for batch in batches.values() if is_small(batch)]


async def evaluate_from_samples(
    context: RequestContext, catalogue: Catalogue, reads: Sequence[Read]
) -> dict[Read, Matrix]:
    """Return the result of each read, except for metrics with a series that several processes write."""
    recent = await _read_samples(context, catalogue, reads)
    reads = [read for read in reads if read.selector.metric_name not in recent.shared_names]
    if (numbers := recent.numbers) is None:
        return dict.fromkeys(reads, Matrix.empty(1))

    def evaluate(call: EventLoopCaller) -> dict[Read, Matrix]:
        index = LabelIndex(numbers.labels, filter_in_worker(context.reader, call))
        matrices = {query: _apply(query, numbers) for query in {read.query for read in reads}}
        return {read: index.select(matrices[read.query], read.selector, read.grouping).drop_empty() for read in reads}

    return await run_in_worker(evaluate)


def _start(read: Read) -> int:
    return read.query.steps.start - read.query.window


def _apply(query: WindowQuery, numbers: LabeledSamples) -> Matrix:
    result = apply_range_function(query.function, numbers.samples, query.steps, query.window, query.parameters)
    return Matrix(numbers.labels, *result)


async def _read_samples(context: RequestContext, catalogue: Catalogue, reads: Sequence[Read]) -> _RecentSamples:
    reader, now = context.reader, context.reader.now // MILLISECOND_NS
    names, labels = sorted({read.selector.metric_name for read in reads}), named_labels(reads[0].selector)
    parts = tuple(part for name in names for part in catalogue.parts[name])
    key, after = ("recent samples", parts, labels), min(map(_start, reads))
    writes = reader.store.write_count("metric_numbers", "metric_series", "resources")
    known = None if writes is None else context.cache.get(key, _RecentSamples, writes)
    if known and known.after <= after and now <= known.until:
        return known
    selection = await _select(context, parts, labels)
    shared_names = frozenset(series.labels[METRIC_NAME] for series in selection.series if series.shared_since)
    others = [series for series in selection.series if series.labels[METRIC_NAME] not in shared_names]
    until, points = now if writes is None else now + _AHEAD, PointEvaluation(reader, Budget())
    numbers = await points.read_numbers(others, after, until, with_start_ts=True) if others else None
    recent = _RecentSamples(after, until, numbers, shared_names)
    if writes is not None:
        context.cache.put(key, recent, writes)
    return recent


async def _select(context: RequestContext, parts: tuple[NamedPart, ...], labels: frozenset[str]) -> Selection:
    """Return all recent series of some metrics, with some resource labels."""
    # The catalogue is read once for a round, during which series may arrive or be recorded.
    identities = await read_identities(context.reader)
    key, version = ("recent series", parts, labels, identities.digest), await read_series_version(context)
    now = context.reader.now // MILLISECOND_NS
    if version.value is None or (selection := context.cache.get(key, Selection, version.value)) is None:
        source = StoredMetrics(context.reader, cache=context.cache, parts=parts)
        selector = with_labels(Selector(names="prometheus"), labels)
        selection = await source.select(selector, min(version.start, now - RECENT), now)
        # The labels of a series change when its resource is stored, and its service when spans claim its name.
        if version.value is None or SERVICE_LABEL in labels or not all(series.resource for series in selection.series):
            return selection
        context.cache.put(key, selection, version.value)
    # Any point can be the one that shows a second writer.
    return await set_shared_since(context.reader, selection, now - RECENT, now, (version.value, version.starts))
