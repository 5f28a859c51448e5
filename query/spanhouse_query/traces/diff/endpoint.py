"""The endpoint that compares the steps of two versions, ranges, filters or traces."""

from typing import Annotated

from anyio import to_thread
from pydantic import Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_runtime.units import MINUTE_NS

from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Instant, RangeParameters, TraceIdPrefix
from spanhouse_query.services.releases import read_runs
from spanhouse_query.store_access.compute_budget import stops_at_deadline
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange
from spanhouse_query.traces.diff.answer import Diff
from spanhouse_query.traces.diff.comparison import compare
from spanhouse_query.traces.diff.requests import RequestSet, collect_requests
from spanhouse_query.traces.diff.rules import Rules
from spanhouse_query.traces.diff.stored import read_sample, read_trace_records
from spanhouse_query.traces.extent import MAX_SPANS, locate_trace

_MAX_CHANGES = 200
# The times of a version are those at which its spans arrived.
_MAX_DELAY = MINUTE_NS
_HAS_VERSION = """resource_id IN (
    SELECT id FROM resources WHERE tenant = {tenant:String} AND attributes['service.version'] = {version:String}
)"""


class DiffParameters(RangeParameters):
    """Each parameter of the baseline has the value of its counterpart by default."""

    always_compares = True

    service: str | None = Field(None, description="Compare only the requests of this service.")
    version: str | None = Field(None, description="Value of service.version.")
    baseline_version: str | None = Field(None, description="The version of the baseline.")
    q: str | None = Field(None, description="Filter. It selects a request if that, or a span of it, matches.")
    baseline_q: str | None = Field(None, description="The filter of the baseline.")
    baseline_from: Instant | None = Field(
        None,
        description="Start of the baseline. By default `from`; without any parameter of a baseline, it is the period "
        "before the range.",
    )
    baseline_to: Instant | None = Field(None, description="End of the baseline, exclusive; by default `to`.")
    trace: TraceIdPrefix | None = Field(None, description="Id of a trace, instead of versions, filters and ranges.")
    baseline_trace: TraceIdPrefix | None = Field(None, description="Id of the trace to compare it with.")
    allow: list[Annotated[str, Field(min_length=1, max_length=5000)]] = Field(
        [], max_length=100, description="A text in steps that do not count for the verdict. `*` stands for any text."
    )
    max_added: int = Field(0, ge=0, description="Steps that a request may run in addition.")
    max_steps: int | None = Field(None, ge=0, description="Limit for the steps of any request.")
    max_repeats: int | None = Field(None, ge=1, description="Limit for the calls of one step in any request.")

    @model_validator(mode="after")
    def _check_sides(self) -> DiffParameters:
        selections = (self.service, self.version, self.baseline_version, self.q, self.baseline_q)
        if (self.trace is None) != (self.baseline_trace is None):
            raise _invalid("baseline_trace", "give both trace and baseline_trace, or neither")
        if self.trace and any(value is not None for value in selections):
            raise _invalid("trace", "two traces cannot be combined with a service, a version or a filter")
        if self._has_baseline and self.baseline.start >= self.baseline.end:
            raise _invalid("baseline_from", "baseline_from must be earlier than baseline_to, and before 2106")
        return self

    @property
    def _has_baseline(self) -> bool:
        values = (self.baseline_version, self.baseline_q, self.baseline_from, self.baseline_to)
        return any(value is not None for value in values)

    @property
    def baseline(self) -> TimeRange:
        if not self._has_baseline:
            return TimeRange(max(0, 2 * self.from_ - self.range.end), self.from_)
        start = self.from_ if self.baseline_from is None else self.baseline_from
        return TimeRange(start, min(self.to if self.baseline_to is None else self.baseline_to, MAX_STORED_TIME))


def _invalid(parameter: str, message: str) -> PydanticCustomError:
    return PydanticCustomError("diff", "{message}", {"message": message, "parameter": parameter})


class StoredDiff(Diff):
    """How the requests of two sets of stored traces differ in their steps. It has at most 200 changes."""

    meta: Meta


@stops_at_deadline
async def diff(context: RequestContext, parameters: DiffParameters) -> StoredDiff:
    if parameters.trace and parameters.baseline_trace:
        before = await _read_trace(context, parameters.baseline_trace, "baseline_trace")
        after = await _read_trace(context, parameters.trace, "trace")
    else:
        version = parameters.version if parameters.baseline_version is None else parameters.baseline_version
        q = parameters.q if parameters.baseline_q is None else parameters.baseline_q
        before = await _read_side(context, parameters.baseline, parameters.service, version, q)
        after = await _read_side(context, parameters.range, parameters.service, parameters.version, parameters.q)
    rules = Rules(parameters.allow, parameters.max_added, parameters.max_steps, parameters.max_repeats)
    result = await to_thread.run_sync(lambda: compare(before, after, rules, is_live=not parameters.trace))
    meta = await context.reader.meta(truncated=len(result.changes) > _MAX_CHANGES)
    del result.changes[_MAX_CHANGES:]
    return StoredDiff(**dict(result), meta=meta)


async def _read_trace(context: RequestContext, trace_id: str, parameter: str) -> RequestSet:
    extent = await locate_trace(context.reader, trace_id, parameter)
    requests = await to_thread.run_sync(collect_requests, await read_trace_records(context, extent))
    requests.is_sample = extent.spans > MAX_SPANS
    return requests


async def _read_side(
    context: RequestContext, time_range: TimeRange, service: str | None, version: str | None, q: str | None
) -> RequestSet:
    selected = await build_span_filter(context.reader, time_range, q=q, service=service)
    if version is None:
        return await read_sample(context, time_range, selected)
    selected = SpanFilter(f"{selected.sql} AND {_HAS_VERSION}", {**selected.parameters, "version": version})
    requests = await read_sample(context, time_range, selected)
    if not requests.is_sample:
        return requests
    # The periods of a sample are spread over the whole range, so they can miss a version that ran for a short time.
    runs = await read_runs(context.reader, time_range.start, [service] if service else [])
    runs = [run for run in runs if run.version == version]
    start = max(time_range.start, min((run.start for run in runs), default=0) - _MAX_DELAY)
    end = min(time_range.end, max((run.end for run in runs), default=0))
    if not 0 < 2 * (end - start) < time_range.end - time_range.start:
        return requests
    narrower = await read_sample(context, TimeRange(start, end), selected)
    return max(requests, narrower, key=lambda sample: len(sample.requests))
