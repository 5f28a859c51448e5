"""Reading of the measures of an analysis for one period."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from anyio import to_thread
from spanhouse_runtime.units import MINUTE_NS
from spanhouse_storage import QueryTooLarge
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.analyze.models import AnalyzeParameters
from spanhouse_query.analyze.names import COUNTS, Measure, Name
from spanhouse_query.analyze.sizes import Pieces, RunSample, plan_sample
from spanhouse_query.analyze.small_steps import withhold_small_steps
from spanhouse_query.analyze.statements import ALL, IS_NO_PART, Cells, Statements
from spanhouse_query.filters import LOG, Subject
from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.log_filter import LOGGED_TRACES, build_log_filter
from spanhouse_query.filters.operation_names import counts_once
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter, has_sampled_spans
from spanhouse_query.filters.trace_reach import find_reach
from spanhouse_query.services.requests import RequestView
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.reader import FilterHint, Reader
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange

# Exact percentiles keep several copies of each value, and own times the children of each span.
_BYTES_PER_VALUE = 200


class _Plan(NamedTuple):
    """What an analysis finds out before its main statement, mostly to save memory.

    one_in: own times come from one of so many traces. Above 1, percentiles are estimated too.
    is_frugal: whether to estimate distinct values too, to let joins use the disk, and to rank the groups first.
    lead: how many nanoseconds before the range the earliest selected span began.
    compression: the parameters of the measure `bytes`.
    """

    one_in: int
    lead: int
    compression: Mapping[str, Any]
    is_frugal: bool = False

    @property
    def estimated(self) -> tuple[str, ...]:
        if self.is_frugal:
            return ("quantile", "distinct")
        return ("quantile",) if self.one_in > 1 else ()

    def estimates(self, measure: Measure) -> bool:
        return (measure.is_own_time and self.one_in > 1) or measure.function in ("bytes", *self.estimated)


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
    """The values of an analysis for one period.

    groups: how many there are, within the limit or not.
    withholds: whether a missing cell stands for too few people, instead of no data.
    """

    period: Period
    cells: Cells
    groups: int
    is_sampled: bool
    estimates: Callable[[Measure], bool]
    withholds: bool


@dataclass(frozen=True, slots=True)
class Analysis:
    """A request with its parsed parts. The last measure is a count.

    sort: the index of a measure. runs: the rows to read, if not all.
    """

    reader: Reader
    parameters: AnalyzeParameters
    subject: Subject
    search: Search | None
    groups: Sequence[Name]
    measures: Sequence[Measure]
    sort: int
    person: Name | None
    runs: RunSample | None = None

    @property
    def _is_by_key(self) -> bool:
        return any(name.is_key for name in self.groups)

    async def with_units(self, time_range: TimeRange) -> Analysis:
        """Return the analysis that reads an attribute as durations if it has more of them than plain numbers."""
        measures = list(self.measures)
        names = dict.fromkeys(measure.argument for measure in measures if measure.function not in COUNTS)
        for name in names:
            if name and isinstance(name.target, Attribute) and await self._has_durations(name, time_range):
                measures = [replace(item, reads_durations=True) if item.argument == name else item for item in measures]
        return replace(self, measures=measures)

    async def plan_runs(self, time_range: TimeRange) -> RunSample | None:
        """Return the sample for an analysis of only bytes, if there are too many rows to read all their texts."""
        if self.person or any(measure.function != "bytes" for measure in self.measures[:-1]):
            return None
        return await plan_sample(self.reader, self.subject, await self.select(time_range))

    async def read(self, period: Period, hashes: Sequence[int] | None = None) -> Result:
        """Compute the measures. hashes: of the groups that get a place, instead of the first ones."""
        if not self.runs and (runs := await self.plan_runs(period.time_range)):
            result = await replace(self, runs=runs).read(period, hashes)
            return replace(result, cells={key: runs.extrapolate(cell) for key, cell in result.cells.items()})
        where = await self.select(period.time_range)
        if self.runs:
            where = replace(where, sql=f"{self.runs.condition} AND {where.sql}")
        is_sampled = self.subject is not LOG and await has_sampled_spans(self.reader, where)
        plan = _Plan(
            await self._measure_excess(where),
            await self._find_lead(where, period.time_range.start),
            await self._measure_compression(where, period.time_range),
        )
        try:
            result = await self._read(period, where, hashes, plan, is_sampled=is_sampled)
        except QueryTooLarge:
            result = await self._read(period, where, hashes, plan._replace(is_frugal=True), is_sampled=is_sampled)
        return await self._count_rows_once(result) if self._is_by_key else result

    async def build_statements(self, time_range: TimeRange, name: Name) -> Statements:
        """Return the statements for the values of one name."""
        return Statements(
            self.subject, [name], [], spans_of_traces=await self._find_spans_of_traces(time_range, [name])
        )

    async def _find_spans_of_traces(self, time_range: TimeRange, names: Sequence[Name | None]) -> str:
        if not (owners := {name.owner for name in names if name and name.owner}):
            return "false"
        traces = LOGGED_TRACES if self.subject is LOG else ""
        return await find_reach(self.reader, time_range, only_roots=owners == {"root"}, traces=traces)

    async def _has_durations(self, name: Name, time_range: TimeRange) -> bool:
        where, build = await self.select(time_range), await self.build_statements(time_range, name)
        sql, settings = build.value_forms(where.sql), spill_settings(self.reader.pool.limits.memory)
        (row,) = await self.reader.rows_with(settings, sql, where.parameters | build.bind.parameters)
        numbers, durations = int(row["numbers"]), int(row["durations"])
        if numbers and durations:
            counted = "durations" if durations > numbers else "numbers"
            message = f"{name.text} has both durations and numbers without a unit; only the {counted} count"
            self.reader.add_hint(FilterHint(type="reading", parameter="measure", message=message, suggestions=[]))
        return durations > numbers

    async def _find_lead(self, where: SpanFilter, start: int) -> int:
        """Return how long before `start` a selected long span began, if the measures depend on its children."""
        if self.subject is LOG or not any(measure.is_own_time for measure in self.measures):
            return 0
        sql = f"SELECT minOrNull({START_NS}) AS first_start FROM spans_v2 WHERE duration > {MINUTE_NS} AND {where.sql}"
        (row,) = await self.reader.rows(sql, where.parameters)
        return max(0, start - int(row["first_start"] or start))

    async def _measure_excess(self, where: SpanFilter) -> int:
        """Return how many times `query_memory` the exact measures may need, at least 1."""
        if not any(measure.function == "quantile" or measure.is_own_time for measure in self.measures):
            return 1
        (row,) = await self.reader.rows(
            f"SELECT count() AS n FROM {self.subject.table} WHERE {where.sql}", where.parameters
        )
        return 1 + int(row["n"]) * _BYTES_PER_VALUE // self.reader.pool.limits.memory

    async def _measure_compression(self, where: SpanFilter, time_range: TimeRange) -> Mapping[str, Any]:
        if not any(measure.function == "bytes" for measure in self.measures):
            return {}
        unfiltered = replace(self, parameters=AnalyzeParameters.model_construct(checks="true"), search=None)
        all_rows, settings = await unfiltered.select(time_range), spill_settings(self.reader.pool.limits.memory)
        return await Pieces(self.subject, by_key=self._is_by_key).measure(self.reader, where, all_rows, settings)

    async def _count_rows_once(self, result: Result) -> Result:
        """Replace the totals, in which a row counts for each of its attributes. Only bytes are divided among these."""
        count = self.measures[-1]
        measures = [count if measure.function == "bytes" else measure for measure in self.measures]
        ungrouped = await replace(self, groups=[], measures=measures).read(result.period)
        cells = dict(result.cells)
        for key, total in ungrouped.cells.items():
            if key[0] == ALL and key in cells:
                pairs = zip(self.measures, cells[key]["measures"], total["measures"], strict=True)
                values = [by_key if measure.function == "bytes" else once for measure, by_key, once in pairs]
                cells[key] = cells[key] | {"n": total["n"], "measures": values}
        return replace(result, cells=cells)

    async def _read(
        self, period: Period, where: SpanFilter, hashes: Sequence[int] | None, plan: _Plan, *, is_sampled: bool
    ) -> Result:
        names = (*self.groups, self.person, *(measure.argument for measure in self.measures))
        build = Statements(
            self.subject,
            self.groups,
            self.measures,
            is_sampled=is_sampled,
            only_requests=self.parameters.spans == "entry",
            estimated=plan.estimated,
            person=self.person,
            spans_of_traces=await self._find_spans_of_traces(period.time_range, names),
        )
        order, groups = self.parameters.order.upper(), None
        settings = spill_settings(self.reader.pool.limits.memory) if plan.is_frugal else {}
        bound = where.parameters | build.bind.parameters | {"limit": self.parameters.limit, "one_in": plan.one_in}
        bound |= plan.compression
        bound["min_people"] = self.parameters.min_people
        bound["listed_people"] = self.parameters.min_people + 1  # one can be NOBODY
        bound["first_start"] = period.time_range.start - plan.lead
        if plan.is_frugal and hashes is None:
            rows = await self.reader.rows_with(settings, build.largest_groups(where.sql, self.sort, order), bound)
            hashes, groups = [int(row["hash"]) for row in rows], int(rows[0]["groups"]) if rows else 0
        sql = build.values(where.sql, self.sort, order, has_steps=bool(period.steps), has_hashes=hashes is not None)
        bound |= {"first_step": period.steps.start, "step": period.steps.step, "hashes": list(hashes or ())}
        cells = {
            (int(row["place"]), int(row["step"])): row for row in await self.reader.rows_with(settings, sql, bound)
        }
        if groups is None:
            groups = int(cells[ALL, ALL]["groups"]) if cells else 0
        if self.person:
            cells = await to_thread.run_sync(withhold_small_steps, cells, self.parameters.min_people)
        return Result(period, cells, groups, is_sampled, plan.estimates, withholds=self.person is not None)

    async def select(self, time_range: TimeRange) -> SpanFilter:
        parameters, node = self.parameters, self.search.node if self.search else None
        common = parameters.model_dump(include={"q"})
        common["service"] = parameters.service or None
        if self.subject is LOG:
            records = await build_log_filter(self.reader, time_range, node, traces=parameters.traces, **common)
            return SpanFilter(records.sql, records.parameters)
        where = await build_span_filter(
            self.reader, time_range, node, operation=parameters.operation, kind=parameters.kind, **common
        )
        is_narrowed = parameters.service or parameters.operation or parameters.kind or node
        conditions = [where.sql, IS_NO_PART]
        if parameters.operation and parameters.spans == "all":
            conditions.append(counts_once("name"))
        if parameters.checks == "false" and not is_narrowed:
            conditions.append(IS_NO_CHECK)
        where = replace(where, sql=" AND ".join(conditions))
        if parameters.spans == "all":
            return where
        roles = await read_roles(self.reader, time_range)
        view = RequestView(roles, shows_sidecars=roles.is_sidecar(parameters.service or ""))
        return view.of_spans(where, only_requests=True)


def spill_settings(memory: int) -> Settings:
    return {
        "max_bytes_before_external_group_by": memory // 4,
        "join_algorithm": "grace_hash",
        "grace_hash_join_initial_buckets": 8,
        "max_bytes_in_join": memory // 4,
    }
