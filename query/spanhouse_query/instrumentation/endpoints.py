"""The endpoint that lists faults in the instrumentation, the timeouts and the retries of services."""

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.answers import Answer, Limit, ListMeta, list_meta
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.instrumentation.calls import list_calls
from spanhouse_query.instrumentation.findings import InstrumentationFinding, summarize
from spanhouse_query.instrumentation.instances import find_missing_instance_ids
from spanhouse_query.instrumentation.long_requests import find_long_requests
from spanhouse_query.instrumentation.missing_spans import find_missing_spans
from spanhouse_query.instrumentation.naming import find_ids_in_names, find_missing_attributes, find_too_many_names
from spanhouse_query.instrumentation.peers import find_too_many_peers
from spanhouse_query.instrumentation.propagation import find_broken_propagation
from spanhouse_query.instrumentation.retries import find_multiplied_retries
from spanhouse_query.instrumentation.sample import OWN_SERVICES, read_sample
from spanhouse_query.instrumentation.structure import find_duplicates, find_missing_parents, find_wrong_clocks
from spanhouse_query.instrumentation.timeouts import audit_timeouts
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.sample_plan import plan_reading

_RULES = (find_missing_attributes, find_ids_in_names, find_missing_parents, find_duplicates, find_wrong_clocks)


class InstrumentationParameters(RangeParameters):
    service: str = Field("", description="Only the traces and findings of this service.")
    limit: Limit = 100


class InstrumentationAnswer(Answer):
    """The findings of a time range, and the traces that they come from."""

    findings: list[InstrumentationFinding] = Field(description="The most harmful types come first.")
    traces: int = Field(description="Number of examined traces.")
    unsettled_traces: int = Field(
        description="Examined traces that were not checked for missing parents and broken propagation, because they "
        "received a span in the last minute or were only read in part."
    )
    is_sample: bool = Field(description="Whether the range may have more traces.")
    meta: ListMeta


async def list_findings(context: RequestContext, parameters: InstrumentationParameters) -> InstrumentationAnswer:
    reader, service = context.reader, parameters.service
    window = TimeRange(max(parameters.range.start, reader.kept_from("spans")), parameters.range.end)
    plan = await plan_reading(context, window, longest=10 * SECOND_NS)
    sample = await read_sample(reader, plan, service)
    occurrences = await find_broken_propagation(reader, sample, plan, window)
    for rule in _RULES:
        await to_thread.run_sync(occurrences.extend, rule(sample))
    roles = await read_roles(reader, window)
    await to_thread.run_sync(occurrences.extend, find_too_many_names(sample, roles.over_budget))
    calls = await to_thread.run_sync(list_calls, sample, set(roles.unmarked_streams))
    occurrences += await audit_timeouts(context, calls, window)
    occurrences += await find_too_many_peers(context, window)
    occurrences += await find_missing_spans(context, window)
    occurrences += await find_missing_instance_ids(reader, window)
    occurrences += await find_long_requests(context, window, service)
    await to_thread.run_sync(occurrences.extend, find_multiplied_retries(calls))
    selected = (
        own
        for own in occurrences
        if service in ("", own.service, own.peer) and {own.service, own.peer}.isdisjoint(OWN_SERVICES)
    )
    findings = await to_thread.run_sync(summarize, selected)
    return InstrumentationAnswer(
        findings=findings[: parameters.limit],
        traces=len(sample.traces),
        unsettled_traces=sum(not trace.is_settled for trace in sample.traces),
        is_sample=sample.is_partial,
        meta=list_meta(findings, parameters.limit),
    )


ENDPOINTS = [
    Endpoint(
        "GET /instrumentation",
        list_findings,
        "Faults in instrumentation, timeouts and retries",
        Action.READ,
        expires="spans",
    )
]
