"""The endpoint for the targets of a service's outgoing calls. Rollups lack them, so they are read from spans."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import BaseModel, Field
from spanhouse_calls.qualified_names import without_qualifier
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.filters.span_filter import SpanFilter, SpanKind
from spanhouse_query.http_api.answers import Limit, ListMeta, list_meta
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.services.requests import RequestView
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.sample_plan import Plan, plan_reading

# A part of the usual sample is enough, because an operation has few targets and calls them again and again.
_SAMPLE_SIZE = 0.2


class CallTargetsParameters(RangeParameters):
    service: str = Field(description="Name of the service.")
    limit: Limit = 1000


class OutgoingCall(BaseModel):
    """The CLIENT or PRODUCER spans of a service with the same name and kind."""

    operation: str = Field(description="Name of the span.")
    kind: SpanKind = Field(description="Kind of the span.")
    targets: list[str] = Field(description="Services, databases, queues and hosts, the most frequent first.")


class CallTargetsAnswer(BaseModel):
    """The outgoing calls whose target is known, the most frequent first."""

    calls: list[OutgoingCall] = Field(description="One entry for each operation.")
    is_sample: bool = Field(description="Whether only a part of the range was read, so that rare targets are missing.")
    meta: ListMeta


def call_targets_sql(plan: Plan, is_call: str) -> str:
    """Build the query that joins each call with the SERVER span below it, by the id of the call."""
    return f"""
SELECT call.1 AS operation, call.2 AS kind, call.3 AS peer, call.4 AS is_database, callee, count() AS calls
FROM
(
    WITH ({is_call}) AND ({plan.requests_sql}) AS is_call
    SELECT
        anyIf((name::String, kind::String, peer::String, peer_type = 'database'), is_call) AS call,
        anyIf(service::String, NOT is_call) AS callee
    FROM spans_v2
    WHERE tenant = {{tenant:String}} AND ({plan.reach_sql}) AND (is_call OR kind = 'server')
    GROUP BY trace_id, if(is_call, span_id, parent_span_id)
    HAVING max(is_call)
)
WHERE peer != '' OR callee != ''
GROUP BY operation, kind, peer, is_database, callee
ORDER BY calls DESC, operation, peer, callee
"""


async def call_targets(context: RequestContext, parameters: CallTargetsParameters) -> CallTargetsAnswer:
    window = TimeRange(max(parameters.range.start, context.reader.kept_from("spans")), parameters.range.end)
    plan = await plan_reading(context, window, longest=10 * SECOND_NS, size=_SAMPLE_SIZE)
    calls = []
    if plan.slices:
        view = await RequestView.read(context, window, service=parameters.service)
        is_call = view.of_spans(SpanFilter("kind IN ('client', 'producer')", {}))
        calls = _list_calls(await context.reader.rows(call_targets_sql(plan, is_call.sql), is_call.parameters))
    return CallTargetsAnswer(
        calls=calls[: parameters.limit], is_sample=plan.share < 1, meta=list_meta(calls, parameters.limit)
    )


def _list_calls(rows: Sequence[Mapping[str, Any]]) -> list[OutgoingCall]:
    # A call without a response belongs to the service that answers most other calls to its address.
    callees = {row["peer"]: row["callee"] for row in reversed(rows) if row["callee"]}
    targets: defaultdict[tuple[str, SpanKind], Counter[str]] = defaultdict(Counter)
    for row in rows:
        peer = without_qualifier(row["peer"])
        if row["is_database"]:  # its address follows its name after an @
            peer = peer.rsplit("@", 1)[0]
        target = row["callee"] or callees.get(row["peer"]) or peer
        targets[row["operation"], row["kind"]][target] += row["calls"]
    return [
        OutgoingCall(operation=operation, kind=kind, targets=[target for target, _ in counts.most_common()])
        for (operation, kind), counts in targets.items()
    ]
