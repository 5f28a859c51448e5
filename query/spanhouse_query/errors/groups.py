"""Endpoint for the exceptions of spans and log records, grouped by service, type, message and stack frames."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Literal

from pydantic import BaseModel, Field
from spanhouse_runtime.type_aliases import literals

from spanhouse_query.errors.causes import ErrorCause, find_causes
from spanhouse_query.errors.exceptions import GROUP_ID, MAX_MESSAGE_LENGTH, read_groups
from spanhouse_query.errors.first_errors import find_last_times
from spanhouse_query.errors.messages import shorten_message
from spanhouse_query.errors.states import ErrorState, StateName, StoredState, describe_state, read_states
from spanhouse_query.filters import LOG
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, RangeParameters, align_to_step
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.traces.exception_names import STACK_START, name_exception
from spanhouse_query.traces.resources import StoredResource, read_resources

DEFAULT_POINTS = 60
_SUMMARY_LENGTH = 120


class ErrorsParameters(RangeParameters):
    service: str | None = Field(None, description="Only exceptions of this service.")
    q: str | None = Field(None, description="Filter on spans. It also applies to log records without a span.")
    state: StateName | None = Field(None, description="Only groups in this state. A regression is open.")
    step: Duration | None = Field(
        None, examples=["1m"], description="Length of a step of `counts`. The default makes at most 60 steps."
    )
    limit: int = Field(50, ge=1, le=500, description="Maximum number of groups. The largest are returned.")
    causes: Literal["true", "false"] = Field("false", description="true: add the `cause` of each group.")


class ErrorCount(BaseModel):
    """Number of exceptions in one step."""

    t: str = Field(description="Start of the step, nanoseconds since 1970.")
    count: int


class ErrorGroup(ErrorState):
    """Exceptions of one service with the same type, message and stack frames."""

    id: str = Field(description="Hash of the service, type, message and frames.")
    service: str
    type: str = Field(description="Instead of a number, it has the name of the gRPC status or the class.")
    message: str = Field(
        description="Message with ? instead of numbers, ids and quoted texts. An exception without a message has that "
        "of its span's status, or else of the caller's status."
    )
    example: str = Field(description="Original message of the latest exception.")
    summary: str = Field(description="`example` as a short line that keeps its root cause, or its gRPC status.")
    cause: ErrorCause | None = Field(
        description="The group that caused it in its latest traces. A list needs `causes`."
    )
    frames: list[str] = Field(description="The three innermost stack frames without line numbers, the innermost first.")
    count: int
    first_seen: str = Field(
        description="First exception in the time range, nanoseconds since 1970; for the very first, see "
        "/api/v1/errors/first."
    )
    last_seen: str
    versions: list[str] = Field(description="Values of service.version.")
    operations: list[str] = Field(description="Names of the spans that recorded the exceptions; at most ten.")
    traces: list[str] = Field(description="Ids of the latest traces; at most five.")
    sources: list[Literal["logs", "spans"]] = Field(
        description="Where the exceptions were found. A log record that repeats the exception of a span does not count."
    )
    counts: list[ErrorCount] = Field(description="Steps with exceptions.")


class ErrorsAnswer(BaseModel):
    """Groups of exceptions, sorted by size."""

    groups: list[ErrorGroup]
    total: int = Field(description="Number of all groups.")
    exceptions: int = Field(description="Number of exceptions in all groups.")
    states: dict[StateName, int] = Field(description="Number of groups in each state, whatever `state` selects.")
    step_ns: int
    meta: Meta


GROUP_COLUMNS = f"""
    {GROUP_ID} AS id,
    service::String AS service, type, message, frames,
    argMax(substringUTF8(full_text, 1, {MAX_MESSAGE_LENGTH}), ts) AS example,
    argMax(substringUTF8(stack, 1, {STACK_START}), ts) AS stack_start,
    countIf(NOT is_repeated) AS count,
    toString(toUnixTimestamp64Nano(min(ts))) AS first_seen,
    toString(toUnixTimestamp64Nano(max(ts))) AS last_seen,
    arraySort(groupUniqArray(source)) AS sources,
    groupUniqArrayIf(1000)(resource_id, source = 'spans') AS resources,
    groupUniqArrayIf(1000)(resource_id, source = 'logs') AS log_resources,
    arraySort(groupUniqArrayIf(10)(name::String, source = 'spans')) AS operations,
    arraySlice(arrayDistinct(arrayMap(pair -> lower(hex(pair.2)),
        groupArraySortedIf(50)((-toUnixTimestamp64Nano(ts), trace_id), notEmpty(trace_id)))), 1, 5) AS traces,
    sumMapIf(map(intDiv(toUnixTimestamp64Nano(ts), {{step:Int64}}) * {{step:Int64}}, 1::UInt64), NOT is_repeated)
        AS by_step"""
# Groups with a stored state come first, so that the limit cuts off only open ones.
ERRORS_SQL = f"""
SELECT{GROUP_COLUMNS},
    count() OVER () AS total,
    sum(count) OVER () AS exceptions
FROM (%s
)
GROUP BY service, type, message, frames
HAVING count > 0
ORDER BY id IN {{stored:Array(String)}} DESC, count DESC, id
LIMIT {{limit:UInt32}}
"""


async def error_groups(context: RequestContext, parameters: ErrorsParameters) -> ErrorsAnswer:
    """Group the exceptions in the range. Each counts once, even if it passed several spans, or these were sampled."""
    _, step = align_to_step(parameters.range, parameters.step, default_points=DEFAULT_POINTS)
    stored = await read_states(context.reader)
    limit = parameters.limit + len(stored)
    values: dict[str, Any] = {"step": step, "limit": limit, "stored": list(stored)}
    values |= parameters.model_dump(include={"service", "q"})
    rows = await read_groups(context, ERRORS_SQL, parameters.range, compared_frames=1, **values)
    has_latest = not parameters.q and parameters.range.end >= context.reader.now
    states = await find_states(context, rows, stored, has_latest=has_latest)
    sizes, counts = _count_by_state(rows, states)
    names = [parameters.state] if parameters.state else literals(StateName)
    rows = [row for row in rows if states[row["id"]].state in names]
    rows = sorted(rows, key=lambda row: (-row["count"], row["id"]))[: parameters.limit]
    total = sum(sizes[name] for name in names)
    return ErrorsAnswer(
        groups=await build_groups(context, rows, states, with_causes=parameters.causes == "true"),
        total=total,
        exceptions=sum(counts[name] for name in names),
        states={name: sizes[name] for name in literals(StateName)},
        step_ns=step,
        meta=await context.reader.meta(
            truncated=total > len(rows), kept_from=context.spans_missing_before(parameters.range.start)
        ),
    )


async def find_states(
    context: RequestContext, rows: Sequence[dict[str, Any]], stored: Mapping[str, StoredState], *, has_latest: bool
) -> dict[str, ErrorState]:
    """Return the state of each group. has_latest: whether the rows include the latest exceptions of their groups."""
    last = {row["id"]: int(row["last_seen"]) for row in rows}
    resolved = {
        group: state.changed
        for group, state in stored.items()
        if state.state == "resolved" and group in last and last[group] <= state.changed
    }
    if resolved and not has_latest:
        last |= await find_last_times(context, resolved, since=min(resolved.values()))
    return {group: describe_state(stored.get(group), time) for group, time in last.items()}


def _count_by_state(
    rows: Sequence[dict[str, Any]], states: Mapping[str, ErrorState]
) -> tuple[Counter[StateName], Counter[StateName]]:
    """Return the numbers of groups and of exceptions in each state. Groups without a row are open."""
    sizes, counts = Counter[StateName](), Counter[StateName]()
    for row in rows:
        sizes[states[row["id"]].state] += 1
        counts[states[row["id"]].state] += row["count"]
    if rows:
        sizes["open"] += rows[0]["total"] - sizes.total()
        counts["open"] += rows[0]["exceptions"] - counts.total()
    return sizes, counts


async def build_groups(
    context: RequestContext, rows: Sequence[dict[str, Any]], states: Mapping[str, ErrorState], *, with_causes: bool
) -> list[ErrorGroup]:
    resources = await read_resources(context, {resource_id for row in rows for resource_id in row["resources"]})
    log_ids = {resource_id for row in rows for resource_id in row["log_resources"]}
    resources |= await read_resources(context, log_ids, LOG.resources)
    causes = await find_causes(context, rows) if with_causes else {}
    return [_group(row, resources, states[row["id"]], causes.get(row["id"])) for row in rows]


def _group(
    row: dict[str, Any], resources: Mapping[int, StoredResource], state: ErrorState, cause: ErrorCause | None
) -> ErrorGroup:
    versions = {
        version
        for resource_id in (*row["resources"], *row["log_resources"])
        for key, version in resources[resource_id].attributes.pairs
        if key == "service.version" and version
    }
    counts = [ErrorCount(t=str(start), count=count) for start, count in sorted(row["by_step"].items())]
    type_, example = name_exception(row["type"], row["example"], row["stack_start"])
    _, message = name_exception(row["type"], row["message"], row["stack_start"])
    texts: dict[str, Any] = {"type": type_, "message": message, "summary": shorten_message(example, _SUMMARY_LENGTH)}
    return ErrorGroup(**row | texts, **dict(state), cause=cause, versions=sorted(versions), counts=counts)
