"""Endpoint that adds up the sampled stacks of the latest slow spans."""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE, range_parameters
from spanhouse_query.traces.attribute_sample import query_sample
from spanhouse_query.traces.resources import read_resources
from spanhouse_query.traces.stacks import MAX_STACKS_LENGTH, STACKS_ATTRIBUTE, Stack, StackFrame, parse_stacks

_SAMPLE_SIZE = 200
_MAX_STACKS = 10

_THRESHOLDS_SQL = f"""
SELECT DISTINCT toUInt32OrZero(attributes['spanhouse.profile.after_ms']) AS after_ms
FROM resources
WHERE {SENDERS_OF_RANGE} AND ({{service:String}} = '' OR service = {{service:String}})
    AND mapContains(attributes, 'spanhouse.profile.after_ms')
"""
_SPANS_SQL = f"""
SELECT *, count() OVER () AS looked_at
FROM
(
    SELECT
        lower(hex(trace_id)) AS trace, lower(hex(span_id)) AS span, resource_id, ts,
        toValidUTF8(substringUTF8(attributes['{STACKS_ATTRIBUTE}'], 1, {MAX_STACKS_LENGTH})) AS stacks
    FROM spans_v2
    WHERE %s AND duration >= {{threshold:UInt64}} AND stacks != ''
    ORDER BY ts DESC
    LIMIT {_SAMPLE_SIZE}
)
ORDER BY ts DESC
"""


class SlowCodeParameters(RangeParameters):
    service: str | None = Field(None, description="Service of the spans.")
    q: str | None = Field(None, description="Filter for the spans.")


class StackTotal(BaseModel):
    """The time in one stack, and the latest span that has it."""

    frames: list[StackFrame] = Field(description="From the outermost to the innermost.")
    markers: list[str] = Field(description="Remarks of the sampler, such as `event loop blocked by`.")
    duration_ns: int
    trace_id: str
    span_id: str
    resource: dict[str, str] = Field(description="Resource attributes of that span.")


class SlowCode(BaseModel):
    """Where slow spans spend their time."""

    spans: int = Field(description=f"Number of added spans: the latest {_SAMPLE_SIZE} that have stacks.")
    duration_ns: int = Field(description="Their sampled time, with that of stacks that are not listed.")
    stacks: list[StackTotal] = Field(description=f"The {_MAX_STACKS} with the most time, sorted.")
    meta: Meta


async def slow_code(context: RequestContext, parameters: SlowCodeParameters) -> SlowCode:
    spans = await _read_spans(context.reader, parameters)
    totals, examples = await to_thread.run_sync(_add_up, spans)
    longest = totals.most_common(_MAX_STACKS)
    resources = await read_resources(context, (examples[stack]["resource_id"] for stack, _ in longest))
    stacks = [
        StackTotal(
            frames=list(stack.frames),
            markers=list(stack.markers),
            duration_ns=milliseconds * MILLISECOND_NS,
            trace_id=examples[stack]["trace"],
            span_id=examples[stack]["span"],
            resource=dict(resources[examples[stack]["resource_id"]].attributes.pairs),
        )
        for stack, milliseconds in longest
    ]
    meta = await context.reader.meta(truncated=len(spans) == _SAMPLE_SIZE or len(totals) > _MAX_STACKS)
    return SlowCode(spans=len(spans), duration_ns=totals.total() * MILLISECOND_NS, stacks=stacks, meta=meta)


async def _read_spans(reader: Reader, parameters: SlowCodeParameters) -> list[dict[str, Any]]:
    """Return the latest spans with stacks. No span is read if the service ran without the sampler."""
    where = await build_span_filter(reader, parameters.range, q=parameters.q, service=parameters.service)
    samplers = await reader.rows(_THRESHOLDS_SQL, range_parameters(parameters.range), service=parameters.service or "")
    if not samplers:
        return []
    threshold = min(sampler["after_ms"] for sampler in samplers) * MILLISECOND_NS
    values = {**where.parameters, "threshold": threshold}
    return await query_sample(reader, parameters.range, _SPANS_SQL % where.sql, values, min_size=_SAMPLE_SIZE)


def _add_up(spans: Sequence[dict[str, Any]]) -> tuple[Counter[Stack], dict[Stack, dict[str, Any]]]:
    """Return the milliseconds of each stack, and the first of the spans that has it."""
    totals: Counter[Stack] = Counter()
    examples: dict[Stack, dict[str, Any]] = {}
    for span in spans:
        for stack, milliseconds in parse_stacks(span["stacks"]).items():
            totals[stack] += milliseconds
            examples.setdefault(stack, span)
    return totals, examples
