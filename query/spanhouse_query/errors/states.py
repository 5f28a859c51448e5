"""The states of groups of exceptions. A group is open unless a user has resolved or muted it."""

from collections.abc import Collection
from typing import Any, Literal

from pydantic import BaseModel, Field

from spanhouse_query.documents import MAX_DOCUMENTS, Documents
from spanhouse_query.errors.exceptions import GROUP_ID, read_groups
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import conflict
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

KIND = "error state"
type StateName = Literal["open", "resolved", "muted"]

STATES_SQL = f"""
SELECT id, content FROM documents FINAL WHERE tenant = {{tenant:String}} AND kind = '{KIND}' AND content != ''
"""
UNMUTED_SQL = f"""
SELECT type, min(e.message) AS message, countIf(id NOT IN {{muted:Array(String)}} AND NOT is_repeated) AS count
FROM (SELECT {GROUP_ID} AS id, type, message, is_repeated FROM (%s
)) AS e
WHERE type IN {{types:Array(String)}}
GROUP BY type
"""


class StoredState(BaseModel):
    """The decision of a user about a group. changed: nanoseconds since 1970."""

    state: Literal["resolved", "muted"]
    changed: int
    changed_by: str
    service: str
    type: str


class ErrorState(BaseModel):
    """State of a group of exceptions."""

    state: StateName
    is_regression: bool = Field(
        description="Whether the group is open because a span or log record from after its resolution has it."
    )
    changed: str | None = Field(description="When it was resolved or muted, nanoseconds since 1970.")
    changed_by: str | None = Field(description="Who did that; empty without a login.")


def describe_state(stored: StoredState | None, last_seen: int) -> ErrorState:
    """Return the state of a group whose latest exception was at `last_seen`."""
    if stored is None:
        return ErrorState(state="open", is_regression=False, changed=None, changed_by=None)
    is_regression = stored.state == "resolved" and last_seen > stored.changed
    return ErrorState(
        state="open" if is_regression else stored.state,
        is_regression=is_regression,
        changed=str(stored.changed),
        changed_by=stored.changed_by,
    )


async def read_states(reader: Reader) -> dict[str, StoredState]:
    rows = await reader.cached_rows(["documents"], STATES_SQL)
    return {row["id"]: StoredState.model_validate_json(row["content"]) for row in rows}


async def store_state(documents: Documents, reader: Reader, group: str, state: StoredState | None) -> None:
    """Store the state of a group, or None to reopen it.

    At the limit, a resolution makes room if all exceptions from before it have expired, so that no group opens again.
    Without one, the new state is refused.
    """
    stored = await read_states(reader)
    if state is None:
        if group in stored:
            await documents.delete(reader.tenant, group)
        return
    resolved = [(other.changed, other_id) for other_id, other in stored.items() if other.state == "resolved"]
    if group not in stored and len(stored) >= MAX_DOCUMENTS:
        if not resolved or min(resolved)[0] >= min(reader.complete_from("spans"), reader.complete_from("logs")):
            raise conflict(f"a tenant can have {MAX_DOCUMENTS:,} resolved and muted errors; reopen one first")
        await documents.delete(reader.tenant, min(resolved)[1])
    revision = (await documents.get(reader.tenant, group)).revision if group in stored else 0
    await documents.replace(reader.tenant, group, revision, state.model_dump_json())


async def count_unmuted(
    context: RequestContext, service: str, types: Collection[str], time_range: TimeRange
) -> dict[str, int]:
    """Count the exceptions of a service that are not muted, for each of the types that has a muted group."""
    stored = await read_states(context.reader) if types else {}
    muted = {
        group: state.type
        for group, state in stored.items()
        if state.state == "muted" and state.service == service and state.type in types
    }
    if not muted:
        return {}
    values: dict[str, Any] = {"muted": list(muted), "types": list(muted.values())}
    rows = await read_groups(context, UNMUTED_SQL, time_range, service=service, compared_frames=1, **values)
    return {row["type"]: row["count"] for row in rows}
