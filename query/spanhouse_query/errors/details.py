"""Endpoints that show one group of exceptions, and resolve, mute or reopen it."""

import json
import re
from functools import partial
from typing import Any, Literal

from pydantic import BaseModel, Field
from spanhouse_access.roles import Action
from spanhouse_runtime.units import HOUR_NS

from spanhouse_query.documents import Documents
from spanhouse_query.errors.exceptions import GROUP_FRAMES, read_groups
from spanhouse_query.errors.first_errors import find_last_times
from spanhouse_query.errors.groups import DEFAULT_POINTS, GROUP_COLUMNS, ErrorGroup, build_groups, find_states
from spanhouse_query.errors.states import ErrorState, StoredState, describe_state, read_states, store_state
from spanhouse_query.filters import LOG
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import (
    Instant,
    Parameters,
    RangeParameters,
    align_to_step,
)
from spanhouse_query.http_api.problems import not_found
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_query.traces.copies import read_copies
from spanhouse_query.traces.resources import read_resources

# Groups without a message are read too, because they may get this id with the message of their caller.
ERROR_SQL = f"""
SELECT{GROUP_COLUMNS},
    min(has_message) AS is_own_message,
    argMax([stack, source, toString(resource_id)], ts) AS latest
FROM (%s
)
GROUP BY service, type, message, frames
HAVING id = {{id:String}} OR message = ''
ORDER BY id = {{id:String}} DESC
LIMIT 1
"""
_KEPT_SQL = f"""
SELECT lower(hex(trace_id)) AS id
FROM important_traces
WHERE {SPANS_IN_RANGE} AND reason = 'error' AND lower(hex(subject)) = {{group:String}}
GROUP BY trace_id
ORDER BY max(ts) DESC, id
LIMIT 5
"""
_MAX_TEXTS = 3
_quote = partial(json.dumps, ensure_ascii=False)


class ErrorIdParameters(Parameters):
    id: str = Field(pattern="^[0-9a-f]{1,16}$", description="Id of the group, as in /api/v1/errors.")


class ResolveParameters(ErrorIdParameters):
    at: Instant | None = Field(None, description="The time of an earlier resolution that is to be restored.")


class ErrorParameters(RangeParameters, ErrorIdParameters):
    """A group of exceptions in a time range."""


class ErrorAnswer(BaseModel):
    """A group of exceptions. If it has none in the range, its `count` is 0, and the rest is from its last hour."""

    group: ErrorGroup
    q: str = Field(description="Filter for its spans. If `sources` has logs, it also finds its records.")
    stacktrace: str = Field(description="Stack trace of the latest exception.")
    resource: dict[str, str] = Field(description="Attributes of the sender of that stack trace.")
    kept_traces: list[str] = Field(description="Ids of the latest examples that stay for `retention_important`.")
    step_ns: int
    meta: Meta


async def error_group(context: RequestContext, parameters: ErrorParameters) -> ErrorAnswer:
    _, step = align_to_step(parameters.range, None, default_points=DEFAULT_POINTS)
    row = await _read_group(context, parameters.id, parameters.range, step)
    has_latest = row is None or parameters.range.end >= context.reader.now
    row = row or await _read_last_hour(context, parameters.id) | {"count": 0, "by_step": {}}
    states = await find_states(context, [row], await read_states(context.reader), has_latest=has_latest)
    (group,) = await build_groups(context, [row], states, with_causes=True)
    kept = await _find_kept_traces(context, group)
    stacktrace, source, resource_id = row["latest"]
    senders = await read_resources(context, [int(resource_id)], LOG.resources if source == "logs" else "resources")
    resource = dict(senders[int(resource_id)].attributes.pairs)
    meta = await context.reader.meta(kept_from=context.spans_missing_before(parameters.range.start))
    return ErrorAnswer(
        group=group,
        q=_build_filter(row),
        stacktrace=stacktrace,
        resource=resource,
        kept_traces=kept,
        step_ns=step,
        meta=meta,
    )


def _build_filter(row: dict[str, Any]) -> str:
    """Return a filter with the type, the constant parts of the message, and the innermost function of a group.

    For a record with `shop.CartError: no cart ? for ?` in `pay`, it is `service = "web" and "CartError" and "no cart"
    and "for" and "pay"`. Only plain text finds it, because its type and message may be part of its body.
    """
    message = row["message"].partition("\n")[0] if row["is_own_message"] else ""
    parts = [part.strip() for part in message.split("?") if re.search(r"\w", part)]
    texts = [*parts[:_MAX_TEXTS], *(frame.split()[-1] for frame in row["frames"][:1])]
    conditions = [f"service = {_quote(row['service'])}"]
    if "logs" in row["sources"]:
        texts.insert(0, row["type"].rpartition(".")[2])  # Python's log handler leaves out the module
    else:
        conditions.append(f'event."exception.type" = {_quote(row["type"])}' if row["type"] else '"exception"')
    return " and ".join([*conditions, *(_quote(text) for text in texts if text)])


async def resolve_error(documents: Documents, context: RequestContext, parameters: ResolveParameters) -> ErrorState:
    return await _change(documents, context, parameters.id, "resolved", parameters.at)


async def mute_error(documents: Documents, context: RequestContext, parameters: ErrorIdParameters) -> ErrorState:
    return await _change(documents, context, parameters.id, "muted")


async def reopen_error(documents: Documents, context: RequestContext, parameters: ErrorIdParameters) -> ErrorState:
    await store_state(documents, context.reader, parameters.id, None)
    return describe_state(None, 0)


async def _change(
    documents: Documents, context: RequestContext, group: str, name: Literal["resolved", "muted"], at: int | None = None
) -> ErrorState:
    row = await _read_last_hour(context, group)
    state = StoredState(
        state=name,
        # With a fast clock, a service has already sent exceptions of the future. These are no regression.
        changed=at or max(context.reader.now, int(row["last_seen"])),
        changed_by=context.identity.name if context.identity.is_known and not at else "",
        service=row["service"],
        type=row["type"],
    )
    await store_state(documents, context.reader, group, state)
    return describe_state(state, int(row["last_seen"]))


async def _read_group(context: RequestContext, group: str, time_range: TimeRange, step: int) -> dict[str, Any] | None:
    read = partial(read_groups, context, ERROR_SQL, time_range, id=group, step=step)
    rows = await read(compared_frames=1)
    if rows and not rows[0]["count"]:
        # With a filter for outer spans, the list has their group, whose frames can differ from those of inner spans.
        rows = await read(compared_frames=GROUP_FRAMES)
    return rows[0] if rows and rows[0]["id"] == group else None


async def _find_kept_traces(context: RequestContext, group: ErrorGroup) -> list[str]:
    # The examples of a frequent exception are from the start of each hour.
    period = TimeRange(int(group.first_seen) // HOUR_NS * HOUR_NS, int(group.last_seen) + 1)
    ids = [row["id"] for row in await context.reader.rows(_KEPT_SQL, range_parameters(period), group=group.id)]
    copies = await read_copies(context.reader, ids) if ids else {}
    return [trace_id for trace_id in ids if trace_id in copies]


async def _read_last_hour(context: RequestContext, group: str) -> dict[str, Any]:
    """Read a group in the hour before its latest exception. Raises Problem (404)."""
    last = (await find_last_times(context, [group])).get(group)
    row = await _read_group(context, group, TimeRange(max(0, last - HOUR_NS), last + 1), HOUR_NS) if last else None
    if row is None:
        place = f" in {context.reader.environment}" if context.reader.environment else ""
        raise not_found(f"no stored span or log record{place} has an exception of the group {group}")
    return row


_change_endpoint = partial(Endpoint, permission=Action.CHANGE_ERRORS, is_query=False)
STATE_ENDPOINTS = [
    _change_endpoint("POST /errors/{id}/resolve", resolve_error, "Resolve a group of exceptions until it returns"),
    _change_endpoint("POST /errors/{id}/mute", mute_error, "Mute a group of exceptions"),
    _change_endpoint("POST /errors/{id}/reopen", reopen_error, "Reopen a resolved or muted group of exceptions"),
]
