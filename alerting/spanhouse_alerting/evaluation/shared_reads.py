"""Reading of the series that many rules need, with one query for each function and window, or one for all.

A query costs about 50 ms of CPU, almost regardless of how many metrics it reads.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

import anyio
from spanhouse_query.interface.logql import LOG_RANGE, read_log_range
from spanhouse_query.interface.metric_sources import (
    ANALYSIS_GAUGE,
    GROWTH_FUNCTIONS,
    RATES,
    SERVICE_LABELS,
    SPAN_METRICS,
    StoredMetrics,
    add_current_names,
    list_optional_labels,
    needs_only_services,
    selects_repeated,
    windows_of,
)
from spanhouse_query.interface.promql import EventLoopCaller, run_in_worker
from spanhouse_query.interface.series import (
    POINT_LABELS,
    Grouping,
    Matrix,
    Selection,
    Selector,
    keep_labels,
    named_labels,
    with_labels,
)
from spanhouse_query.interface.tenant_data import InexactCalls, Reader, TenantQueries
from spanhouse_runtime.concurrently import run_all
from spanhouse_runtime.units import DAY_MS, MINUTE_MS
from spanhouse_storage import StoreUnavailable

from spanhouse_alerting.evaluation.catalogue import RECENT, Catalogue
from spanhouse_alerting.evaluation.label_index import FilterValues, LabelIndex, filter_in_worker
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS
from spanhouse_alerting.evaluation.read import Read
from spanhouse_alerting.evaluation.recent_samples import evaluate_from_samples, select_small_batches

_CONCURRENT_QUERIES = 2
_MAX_SELECTORS = 1000
"""Of one query: names of received metrics, or conditions on spans."""
_MAX_SERIES = 20_000
"""Of one metric. The labels of larger ones are better compared in ClickHouse."""
_SHARE_OF_TIMEOUT = 0.25
"""A slow part of a shared query delays each half that contains it."""
# Other matchers can refer to things that the labels of a result do not show, such as OpenTelemetry's attribute names.
_VISIBLE_LABEL = re.compile(r"__name__|(?!otel_)[a-zA-Z]\w*", re.ASCII)


class SharedReader:
    """Reads series for the rules of a tenant.

    failing: selectors whose last read failed. They are read alone, and the reader updates the set.
    inexact_calls: those that each read has met.
    """

    def __init__(self, queries: TenantQueries, catalogue: Catalogue, now: int, failing: set[Selector]) -> None:
        self.catalogue = catalogue
        self.inexact_calls: dict[Read, InexactCalls | None] = {}
        self._queries = queries
        self._now = now
        self._failing = failing
        self._max_seconds = queries.store.queries.limits.seconds
        # The pool of rules has one client for each tenant, and the wait for it would count towards the time limit.
        self._slots = anyio.Semaphore(1 if queries.pool else _CONCURRENT_QUERIES)

    async def read_all(self, reads: Iterable[Read]) -> dict[Read, Matrix | Exception]:
        """Return the result or the error of each read. Raises StoreUnavailable."""
        batches: dict[object, list[Read]] = defaultdict(list)
        results: dict[Read, Matrix | Exception] = {}
        for read in reads:
            if self._is_after_all_spans(read):
                results[read] = Matrix.empty(read.query.steps.count)
            else:
                batches[self._batch_key(read)].append(read)
        shared = [read for key, batch in batches.items() if not isinstance(key, Read) for read in batch]
        for batch in select_small_batches(shared, self.catalogue, self._now):
            results.update(await self._read_samples(batch))
        remaining = ([read for read in batch if read not in results] for batch in batches.values())
        await run_all([self._read_batch(batch, results) for batch in remaining if batch])
        return results

    async def read(self, read: Read, environment: str | None = None) -> Matrix:
        """Read the series of one selector, as a query of the API does."""
        name, query = read.selector.metric_name, read.query
        if name not in ("", LOG_RANGE, ANALYSIS_GAUGE) and name not in self.catalogue:
            return Matrix.empty(query.steps.count)
        queries = replace(self._queries, environment=environment)
        with queries.context(self._now) as context, anyio.fail_after(self._max_seconds):
            if name == LOG_RANGE:
                return await read_log_range(context, read.selector, query.steps, read.grouping)
            source = self.catalogue.source(context, name)
            selection = await source.select(read.selector, query.steps.start - query.window, query.steps.last)
            matrix = await source.evaluate(selection, query, read.grouping)
            self.inexact_calls[read] = context.reader.inexact_calls
            return matrix

    def _is_after_all_spans(self, read: Read) -> bool:
        """Return whether a read is empty, because it counts spans or logs of a time in which there are none."""
        query = read.query
        if query.function not in GROWTH_FUNCTIONS or not self.catalogue.is_from_spans(read.selector.metric_name):
            return False
        start = query.steps.start - max(windows_of(query))
        unit = MINUTE_MS if start >= self._now - RECENT else DAY_MS  # the start is rounded to a rollup that is stored
        return start // unit * unit > self.catalogue.ends[SPAN_METRICS[read.selector.metric_name].signal]

    async def _read_samples(self, reads: Sequence[Read]) -> dict[Read, Matrix]:
        """Evaluate reads from their samples. After an error return nothing, so that other queries find its cause."""
        try:
            with self._queries.context(self._now) as context, anyio.fail_after(self._max_seconds * _SHARE_OF_TIMEOUT):
                return await evaluate_from_samples(context, self.catalogue, reads)
        except StoreUnavailable:
            raise
        except QUERY_ERRORS:
            return {}

    def _batch_key(self, read: Read) -> object:
        """Return a key that is equal for the reads that can share a query."""
        name = read.selector.metric_name
        matchers, *other_alternatives = read.selector.alternatives
        has_visible_labels = all(_VISIBLE_LABEL.fullmatch(matcher.name) for matcher in matchers)
        if name not in self.catalogue or other_alternatives or not has_visible_labels or read.selector in self._failing:
            return read
        if self.catalogue.is_from_spans(name):
            # The name of a sidecar or its workload decides under which of them the spans of the sidecar count.
            if any(matcher.name == "service" and matcher.value in self.catalogue.mesh_names for matcher in matchers):
                return read
            # Buckets are cheap only if the source adds up the series before it creates them.
            if (metric := SPAN_METRICS[name]).part == "bucket":
                return read
            optional_labels = list_optional_labels(metric, read.selector.alternatives)
            return read.query, name, metric.is_of_requests and selects_repeated(matchers), optional_labels
        kinds = {part.part for part in self.catalogue.parts.get(name, ())}
        if not kinds - {"info"} or self.catalogue.series[name] > _MAX_SERIES:
            return read
        # Native histograms would give all other series their buckets.
        return read.query, name if "histogram" in kinds else "", named_labels(read.selector)

    async def _read_batch(self, reads: Sequence[Read], results: dict[Read, Matrix | Exception]) -> None:
        """Read together what is possible. If that fails, read each half, to find the cause."""
        names = sorted({read.selector.metric_name for read in reads})
        try:
            async with self._slots:
                if len(reads) == 1:
                    results[reads[0]] = await self.read(reads[0])
                    self._failing.discard(reads[0].selector)
                    return
                if len(reads if self.catalogue.is_from_spans(names[0]) else names) <= _MAX_SELECTORS:
                    results.update(zip(reads, await self._read_together(names, reads), strict=True))
                    return
        except StoreUnavailable:
            raise
        except Exception as error:  # of any kind, because it must not affect other rules
            if len(reads) == 1:
                results[reads[0]] = error
                self._failing.add(reads[0].selector)
                return
        middle = len(reads) // 2
        await run_all([self._read_batch(half, results) for half in (reads[:middle], reads[middle:])])

    async def _read_together(self, names: Sequence[str], reads: Sequence[Read]) -> list[Matrix]:
        """Read all series that any of the selectors matches, and divide the result."""
        query, is_from_spans = reads[0].query, self.catalogue.is_from_spans(names[0])
        with self._queries.context(self._now) as context, anyio.fail_after(self._max_seconds * _SHARE_OF_TIMEOUT):
            if is_from_spans:
                source = self.catalogue.source(context, names[0])
                selector = Selector(tuple(read.selector.alternatives[0] for read in reads))
            else:
                parts = [part for name in names for part in self.catalogue.parts[name]]
                source = StoredMetrics(context.reader, cache=context.cache, parts=parts)
                selector = with_labels(Selector(names="prometheus"), named_labels(reads[0].selector))
            whole = await source.select(selector, query.steps.start - query.window, query.steps.last)
            renamed = [await _with_current_names(context.reader, read) for read in reads] if is_from_spans else reads

            def read(call: EventLoopCaller) -> list[Matrix]:
                filter_values = filter_in_worker(context.reader, call)
                selection = whole if is_from_spans else _narrow(whole, reads, filter_values)
                matrix = call(
                    lambda: source.evaluate(selection, query, _common_sum(renamed) if is_from_spans else None)
                )
                index = LabelIndex(matrix.labels, filter_values)
                return [index.select(matrix, read.selector, read.grouping) for read in renamed]

            matrices = await run_in_worker(read)
            self.inexact_calls |= dict.fromkeys(reads, context.reader.inexact_calls)
            return matrices


def _common_sum(reads: Sequence[Read]) -> Grouping | None:
    """Return a sum from which all reads of a metric of spans can be computed, if there is a cheap one."""
    for selector, query, grouping in reads:
        is_sum = grouping and grouping.aggregation == "sum" and query.function in RATES
        if not (grouping and is_sum and needs_only_services(grouping.key, selector.alternatives)):
            return None
    return Grouping("sum", keep_labels(SERVICE_LABELS))


async def _with_current_names(reader: Reader, read: Read) -> Read:
    alternatives = await add_current_names(reader, read.selector.alternatives)
    return read._replace(selector=replace(read.selector, alternatives=alternatives))


def _narrow(whole: Selection, reads: Sequence[Read], filter_values: FilterValues) -> Selection:
    """Return the series that the reads need. They do not have the labels of their points yet."""
    index = LabelIndex([series.labels for series in whole.series], filter_values)
    rows: set[int] = set()
    for read in reads:
        rows |= index.find(matcher for matcher in read.selector.alternatives[0] if matcher.name not in POINT_LABELS)
    return whole if len(rows) == len(whole.series) else Selection([whole.series[row] for row in sorted(rows)])
