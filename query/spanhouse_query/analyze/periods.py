"""Reading of the measures of an analysis for one period."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from spanhouse_storage import QueryTooLarge

from spanhouse_query.analyze.models import AnalyzeParameters
from spanhouse_query.analyze.names import Measure, Name
from spanhouse_query.analyze.statements import ALL, Statements
from spanhouse_query.filters import LOG, Subject
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.span_filter import IS_ENTRY_SPAN, SpanFilter, build_span_filter, has_sampled_spans
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

Cell = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Period:
    """A time range and its steps, which are empty without series. The first step can begin before the range."""

    time_range: TimeRange
    steps: range

    def previous(self) -> Period:
        length, steps = self.time_range.end - self.time_range.start, self.steps
        time_range = TimeRange(max(0, self.time_range.start - length), self.time_range.start)
        return Period(time_range, range(steps.start - length, steps.stop - length, steps.step))

    def seconds(self, step: int) -> float:
        """Return how long a step is within the range."""
        start, end = self.time_range.start, self.time_range.end
        if step != ALL:
            start, end = max(start, self.steps[step]), min(end, self.steps[step] + self.steps.step)
        return max(1, end - start) / 1e9


@dataclass(frozen=True, slots=True)
class Result:
    """cells: the rows of `Statements.values` by place and step. groups: how many there are, within the limit or not."""

    period: Period
    cells: dict[tuple[int, int], Cell]
    groups: int
    is_sampled: bool
    has_estimates: bool


@dataclass(frozen=True, slots=True)
class Analysis:
    """A request with its parsed parts. The last measure is a count. sort: the index of a measure."""

    reader: Reader
    parameters: AnalyzeParameters
    subject: Subject
    search: Search | None
    groups: Sequence[Name]
    measures: Sequence[Measure]
    sort: int

    async def read(self, period: Period, hashes: Sequence[int] | None = None) -> Result:
        """Compute the measures. hashes: of the groups that get a place, instead of the first ones."""
        where = await self._select(period.time_range)
        is_sampled = self.subject is not LOG and await has_sampled_spans(self.reader, where)
        try:
            return await self._read(period, where, hashes, is_sampled=is_sampled, saves_memory=False)
        except QueryTooLarge:
            return await self._read(period, where, hashes, is_sampled=is_sampled, saves_memory=True)

    async def _read(
        self, period: Period, where: SpanFilter, hashes: Sequence[int] | None, *, is_sampled: bool, saves_memory: bool
    ) -> Result:
        """saves_memory: whether to estimate, and to find the first groups with a statement of their own."""
        build = Statements(self.subject, self.groups, self.measures, is_sampled=is_sampled, estimates=saves_memory)
        order, groups = self.parameters.order.upper(), None
        bound = where.parameters | build.bind.parameters | {"limit": self.parameters.limit}
        if saves_memory and hashes is None:
            rows = await self.reader.rows(build.largest_groups(where.sql, self.sort, order), bound)
            hashes, groups = [int(row["hash"]) for row in rows], int(rows[0]["groups"]) if rows else 0
        sql = build.values(where.sql, self.sort, order, has_steps=bool(period.steps), has_hashes=hashes is not None)
        steps = {"first_step": period.steps.start, "step": period.steps.step}
        rows = await self.reader.rows(sql, bound | steps, hashes=list(hashes or ()))
        cells = {(int(row["place"]), int(row["step"])): row for row in rows}
        if groups is None:
            groups = int(cells[ALL, ALL]["groups"]) if cells else 0
        return Result(period, cells, groups, is_sampled, saves_memory)

    async def _select(self, time_range: TimeRange) -> SpanFilter:
        parameters, node = self.parameters, self.search.node if self.search else None
        common: dict[str, Any] = {"service": parameters.service or None, "q": parameters.q}
        if self.subject is LOG:
            records = await build_log_filter(self.reader, time_range, node, traces=parameters.traces, **common)
            return SpanFilter(records.sql, records.parameters)
        where = await build_span_filter(
            self.reader, time_range, node, operation=parameters.operation, kind=parameters.kind, **common
        )
        is_narrowed = parameters.service or parameters.operation or parameters.kind or node
        conditions = [where.sql]
        conditions += [IS_ENTRY_SPAN] * (parameters.spans == "entry")
        conditions += [IS_NO_CHECK] * (parameters.checks == "false" and not is_narrowed)
        return replace(where, sql=" AND ".join(conditions))
