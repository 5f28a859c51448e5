"""The endpoint for the steps that requests repeat, with the version that introduced each.

Versions 1.0 and 1.1 read `stock` once in each request for a basket, and 1.2 and 1.3 read it 20 times. Then 1.2 is the
first version with the loop, and 1.1 the last one without it. If the range has only 1.3, earlier spans are read too.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from anyio import to_thread
from pydantic import Field
from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.semantics.span_columns import REQUEST_NAME

from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.http_api.answers import Answer, Limit, ListMeta, list_meta
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.store_access.compute_budget import checked, stops_at_deadline
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.diff.requests import Request, RequestSet
from spanhouse_query.traces.diff.stored import SAMPLE_SPANS, read_sample
from spanhouse_query.traces.steps import MIN_REPETITIONS, Step

_HISTORY = 7 * DAY_NS
# A version is free of a loop if so many of its requests would have had it. They all lack it by chance in 5 % of cases.
_EXPECTED_REQUESTS = 3
_HAS_NAME = f"service IN {{services:Array(String)}} AND {REQUEST_NAME} IN {{names:Array(String)}}"


class RepeatedParameters(RangeParameters):
    always_compares = True

    service: str | None = Field(None, description="Only the requests of this service.")
    limit: Limit = 50


class RepeatedStep(Answer):
    """A step that runs at least five times in some requests of one name."""

    service: str
    request: str = Field(description="The name of the requests.")
    target: str = Field(description="The database, host or queue, or an empty text.")
    text: str = Field(description="The statement, route or name, without values.")
    calls: float = Field(description="Mean number of calls in a request that repeats it.")
    share: float = Field(description="Share of the requests that repeat it.")
    total_ns: int = Field(description="Time of these calls in the whole range; an estimate if it is a sample.")
    example: str = Field(description="Id of the trace in which they take longest.")
    version: str | None = Field(description="The first version that was seen to repeat it; null without versions.")
    previous_version: str | None = Field(
        description="The version before that, if it did not repeat the step. Null if the loop may be older."
    )


class RepeatedSteps(Answer):
    """The statements and calls that requests repeat."""

    steps: list[RepeatedStep] = Field(description="Sorted by their total time.")
    requests: int = Field(description="Number of examined requests.")
    is_sample: bool = Field(description="Whether the range has more requests.")
    meta: ListMeta


@dataclass(slots=True)
class _Loop:
    """requests: all with its name. repeating: those among them that repeat the step."""

    step: Step
    requests: Sequence[Request]
    repeating: list[Request] = field(default_factory=list)

    @property
    def total_ns(self) -> float:
        return sum(request.weight * request.steps[self.step].duration_ns for request in self.repeating)


@stops_at_deadline
async def repeated_steps(context: RequestContext, parameters: RepeatedParameters) -> RepeatedSteps:
    time_range = parameters.range
    selected = await build_span_filter(context.reader, time_range, service=parameters.service)
    sample = await read_sample(context, time_range, selected)
    loops = await to_thread.run_sync(_find_loops, sample)
    listed = loops[: parameters.limit]
    undated = await to_thread.run_sync(lambda: [loop for loop in listed if _lacks_origin(loop)])
    earlier = (await _read_history(context, time_range, undated)).by_name()

    def describe() -> list[RepeatedStep]:
        return [_describe(loop, earlier.get((loop.requests[0].service, loop.requests[0].name), [])) for loop in listed]

    return RepeatedSteps(
        steps=await to_thread.run_sync(describe),
        requests=len(sample.requests),
        is_sample=sample.is_sample,
        meta=list_meta(loops, parameters.limit),
    )


def _find_loops(sample: RequestSet) -> list[_Loop]:
    loops: dict[tuple[object, Step], _Loop] = {}
    for name, requests in sample.by_name().items():
        for request in checked(requests):
            for step in request.steps:
                if _repeats(request, step):
                    loops.setdefault((name, step), _Loop(step, requests)).repeating.append(request)
    return sorted(loops.values(), key=lambda loop: -loop.total_ns)


def _repeats(request: Request, step: Step) -> bool:
    return step in request.steps and request.steps[step].count >= MIN_REPETITIONS


def _lacks_origin(loop: _Loop) -> bool:
    version, previous = _find_origin(loop.step, loop.requests)
    return version is not None and previous is None


async def _read_history(context: RequestContext, time_range: TimeRange, loops: Sequence[_Loop]) -> RequestSet:
    if not loops or not time_range.start:
        return RequestSet()
    history = TimeRange(max(0, time_range.start - _HISTORY), time_range.start)
    where = await build_span_filter(context.reader, history)
    examples = [loop.requests[0] for loop in loops]
    names = {"services": sorted({own.service for own in examples}), "names": sorted({own.name for own in examples})}
    selected = SpanFilter(f"{where.sql} AND {_HAS_NAME}", where.parameters | names)
    return await read_sample(context, history, selected, SAMPLE_SPANS // 2)


def _find_origin(step: Step, requests: Iterable[Request]) -> tuple[str | None, str | None]:
    """Return the version since which a step is repeated, and the one before it if that was free of the loop."""
    repeats_by_version: defaultdict[str, list[bool]] = defaultdict(list)
    for request in sorted(requests, key=lambda request: request.start):
        if request.version:
            repeats_by_version[request.version].append(_repeats(request, step))
    first, share = None, 0.0
    for version, repeats in reversed(repeats_by_version.items()):
        if any(repeats):
            first, share = version, sum(repeats) / len(repeats)
        elif first and (share == 1 or share * len(repeats) >= _EXPECTED_REQUESTS):
            return first, version
    return first, None


def _describe(loop: _Loop, earlier: Sequence[Request]) -> RepeatedStep:
    example = max(loop.repeating, key=lambda request: request.steps[loop.step].duration_ns)
    weight = sum(request.weight for request in loop.repeating)
    version, previous = _find_origin(loop.step, [*earlier, *loop.requests])
    return RepeatedStep(
        service=example.service,
        request=example.name,
        **loop.step._asdict(),
        calls=round(sum(request.weight * request.steps[loop.step].count for request in loop.repeating) / weight, 1),
        share=round(weight / sum(request.weight for request in loop.requests), 4),
        total_ns=round(loop.total_ns),
        example=example.trace_id,
        version=version,
        previous_version=previous,
    )
