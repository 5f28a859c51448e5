"""Endpoints that list services and their operations with request rates, errors and latency."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal, cast

from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.concurrently import run_both

from spanhouse_query.filters.span_filter import SpanKind
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Duration, RangeParameters
from spanhouse_query.services.listing import Entry, Listing
from spanhouse_query.services.marks import Mark, Observation
from spanhouse_query.services.minutes import ServiceMinutes
from spanhouse_query.services.operation_roles import OperationRole
from spanhouse_query.services.percentiles import SKETCH_ERROR, Latency, build_latency
from spanhouse_query.services.rates import Rate, compute_rate
from spanhouse_query.services.requests import SidecarsParameter
from spanhouse_query.services.totals import (
    Key,
    Steps,
    Totals,
    add_up_services,
    all_services,
    operations_of,
    requests_of,
)
from spanhouse_query.services.trends import ServiceTrend, compute_trends
from spanhouse_query.store_access.check_spans import AGENT_SERVICE, ChecksParameter
from spanhouse_query.store_access.ownership import Ownership, explain_unknown_names, list_environments
from spanhouse_query.store_access.reader import Meta, RangeAnswer, format_range, summarize_sampling
from spanhouse_query.store_access.time_range import MAX_INT64
from spanhouse_query.thresholds import Failure, Slowdown

_NO_REQUESTS = Totals(0, 0, 0, 0, 0, 0, 0, 0, [], build_latency((), 0, 0, SKETCH_ERROR), [], None)


class ListParameters(RangeParameters):
    sidecars: SidecarsParameter = "false"
    compare: Literal["true", "false"] = Field(
        "false",
        description="true: compare with the previous period, include those that are silent, and sort the worst first.",
    )

    @property
    def view_options(self) -> dict[str, Any]:
        return {"shows_sidecars": self.sidecars == "true"}

    @property
    def reads_until(self) -> int:
        return self.range.end


class ApdexParameters(RangeParameters):
    apdex_t: Duration = Field(
        "500ms",
        validate_default=True,
        description="Apdex threshold: requests up to it are satisfied, those up to four times as long are tolerated.",
    )


class SparklineParameters(RangeParameters):
    steps: Literal["range", "data"] = Field(
        "range",
        description="data: if the first spans are in the range, sparklines may begin with them and have shorter steps.",
    )


class ServicesParameters(SparklineParameters, ApdexParameters, ListParameters):
    trends: Literal["true", "false"] = Field(
        "false", description="true: add errors and latency over time, and the total of all services."
    )
    checks: ChecksParameter = "false"


class OperationsParameters(ListParameters):
    service: str = Field(description="Name of the service.")
    by: Literal["span", "request"] = Field(
        "span", description="request: list only requests, by their names, such as those of GraphQL operations."
    )


class Previous(BaseModel):
    """Requests in the previous period."""

    requests: int = Field(description="Number of requests.")
    error_ratio: float = Field(description="Share of the requests that failed.")
    client_errors: int = Field(description="Number of requests with a 4xx status.")
    latency_ns: Latency = Field(description="Durations of the requests.")


class RedMetrics(Rate):
    """Rate, errors and duration of requests."""

    requests: int = Field(description="Number of requests.")
    errors: int = Field(description="Number of failed requests.")
    error_ratio: float = Field(description="Share of requests with errors, 0 to 1; 0 without requests.")
    client_errors: int = Field(description="SERVER spans with an HTTP status from 400 to 499, or a gRPC equivalent.")
    latency_ns: Latency = Field(description="Durations of the requests.")
    first_seen: str = Field(description="Start of its first span of any kind in the range, nanoseconds since 1970.")
    last_seen: str = Field(description="Start of its last span. Without spans in the range, both times lie before it.")
    previous: Previous | None = Field(description="Null without `compare`, or without requests in that period.")
    marks: list[Mark] | None = Field(description="What stands out, the worst first. Null without `compare`.")
    failure: Failure | None = Field(description="Set with the mark `failing`.")
    slowdown: Slowdown | None = Field(description="Set with the mark `slower`.")


class Sparkline(BaseModel):
    """Requests over time."""

    start: str = Field(description="Start of the first step, nanoseconds since 1970.")
    step_ns: int = Field(description="Length of a step.")
    requests: list[int] = Field(description="Number of requests in each step.")


class Service(RedMetrics):
    """A service with its requests."""

    service: str = Field(description="Name of the service.")
    apdex: float | None = Field(description="(satisfied + tolerated / 2) / requests; null without requests.")
    sparkline: Sparkline = Field(description="Its requests over time.")
    trend: ServiceTrend | None = Field(description="Null without `trends`, or without spans in the range.")
    environments: list[str] | None = Field(description="Where it runs. Null without `compare`.")
    team: str | None = Field(description="Null without `compare`, or if no resource attribute names one.")


class Operation(RedMetrics):
    """The spans of a service with the same name and kind."""

    operation: str = Field(description="Name of the span.")
    kind: SpanKind = Field(description="Kind of the span.")
    role: OperationRole = Field(
        description="request: at least half of its spans are requests. call: other CLIENT and PRODUCER spans. "
        "step: the rest. Only requests can be silent."
    )
    span_names: list[str] = Field(description="Names of its spans. With `by=request`, they can differ from its name.")


class ListAnswer(BaseModel):
    environments: list[str] | None = Field(description="The values for `environment`. Null without `compare`.")
    previous: RangeAnswer | None = Field(description="The previous period. Null without `compare`.")
    meta: Meta


class ServicesAnswer(ListAnswer):
    """Services with spans in the range, sorted by the total duration of their requests, or the worst first."""

    services: list[Service] = Field(description="One entry for each service.")
    total: Service | None = Field(
        description="All services as one, with an empty name. Null without `trends`, or without spans in the range."
    )


class OperationsAnswer(ListAnswer):
    """Operations of a service, sorted by their total duration. With `compare`, by role and then the worst first."""

    operations: list[Operation] = Field(description="One entry for each operation.")


async def services(context: RequestContext, parameters: ServicesParameters) -> ServicesAnswer:
    listing = Listing(
        context,
        all_services(),
        parameters.range,
        keeps_rows=parameters.trends == "true",
        skips_empty_start=parameters.steps == "data",
        **parameters.view_options,
    )
    entries = await _read(context, listing, parameters, parameters.apdex_t)
    entries = [entry for entry in entries if entry.key.name != AGENT_SERVICE or parameters.checks == "true"]
    rows, total = await to_thread.run_sync(_describe_services, entries, listing, parameters, context.reader.now)
    if not rows:
        await explain_unknown_names(context.reader, parameters.range.start)
    common = await _common_fields(context, listing, parameters, entries, listing.ownership.values())
    return ServicesAnswer(services=rows, total=total, **common)


async def operations(context: RequestContext, parameters: OperationsParameters) -> OperationsAnswer:
    subject = (requests_of if parameters.by == "request" else operations_of)(parameters.service)
    listing = Listing(
        context, subject, parameters.range, needs_steps=parameters.compare == "true", **parameters.view_options
    )
    entries = await _read(context, listing, parameters)
    rows = await to_thread.run_sync(lambda: [_operation(entry, listing, context.reader.now) for entry in entries])
    owners = [listing.ownership.get(parameters.service, Ownership())]
    return OperationsAnswer(operations=rows, **await _common_fields(context, listing, parameters, entries, owners))


async def _read(context: RequestContext, listing: Listing, parameters: ListParameters, apdex_t: int = 0) -> list[Entry]:
    await context.recent_data.store(until=listing.red.effective.end)
    read = listing.compare if parameters.compare == "true" else listing.read
    entries, _ = await run_both(read(apdex_t), context.reader.freshness())  # `meta` needs the freshness
    return entries


async def _common_fields(
    context: RequestContext,
    listing: Listing,
    parameters: ListParameters,
    entries: Sequence[Entry],
    owners: Iterable[Ownership],
) -> dict[str, Any]:
    red, is_compared = listing.red, parameters.compare == "true"
    totals = [entry.observation.current for entry in entries if entry.observation.current]
    return {
        "environments": list_environments(owners) if is_compared else None,
        "previous": format_range(listing.previous_range) if is_compared else None,
        "meta": await context.reader.meta(
            effective=red.effective,
            tiers=red.tiers,
            sampling=summarize_sampling(sum(row.spans for row in totals), sum(row.requests for row in totals)),
        ),
    }


def _red_metrics(entry: Entry, listing: Listing, now: int) -> dict[str, Any]:
    observation = entry.observation
    row, seen, before = observation.current or _NO_REQUESTS, observation.current or observation, observation.previous
    previous = None
    if before and before.spans:
        previous = Previous(
            requests=round(before.requests),
            error_ratio=before.error_ratio,
            client_errors=round(before.client_errors),
            latency_ns=before.latency,
        )
    effective = listing.red.effective
    return {
        **compute_rate(row.requests, row.spans, row.first_request, row.last_request, effective, now),
        "requests": round(row.requests),
        "errors": round(row.errors),
        "error_ratio": row.error_ratio,
        "client_errors": round(row.client_errors),
        "latency_ns": row.latency,
        "first_seen": str(seen.first_seen),
        "last_seen": str(seen.last_seen),
        "previous": previous,
        "marks": entry.marks,
        "failure": observation.judgement.failure,
        "slowdown": observation.judgement.slowdown,
    }


def _describe_services(
    entries: Sequence[Entry], listing: Listing, parameters: ServicesParameters, now: int
) -> tuple[list[Service], Service | None]:
    """Return the services and their total."""
    omitted = None if parameters.checks == "true" else AGENT_SERVICE
    rows, earlier = (listing.rows_of(period, omitted) for period in (parameters.range, listing.previous_range))
    trends = compute_trends(rows, listing.steps) if rows else {}
    described = [_service(entry, listing, now, trends.get(entry.key.name)) for entry in entries]
    if rows is None:
        return described, None
    return described, describe_total(rows, earlier, listing, parameters.apdex_t, now)


def describe_total(
    rows: ServiceMinutes, earlier: ServiceMinutes | None, listing: Listing, apdex_t: int, now: int
) -> Service:
    """Describe rows as one service. earlier: those of the previous period."""
    key, rows = Key("", ""), rows.as_one_service()
    current = add_up_services(rows, listing.steps, apdex_t)[key]
    previous = add_up_services(earlier.as_one_service(), Steps(0, MAX_INT64, 1))[key] if earlier else None
    trend = compute_trends(rows, listing.steps)[key.name]
    return _service(Entry(key, Observation(current, previous)), listing, now, trend)


def _service(entry: Entry, listing: Listing, now: int, trend: ServiceTrend | None) -> Service:
    row, steps = entry.observation.current or _NO_REQUESTS, listing.steps
    requests = row.requests_by_step or [0] * steps.count
    owner, is_compared = listing.ownership.get(entry.key.name, Ownership()), entry.marks is not None
    return Service(
        service=entry.key.name,
        apdex=row.apdex,
        sparkline=Sparkline(start=str(steps.start), step_ns=steps.length, requests=requests),
        trend=trend,
        environments=list_environments([owner]) if is_compared else None,
        team=owner.team if is_compared else None,
        **_red_metrics(entry, listing, now),
    )


def _operation(entry: Entry, listing: Listing, now: int) -> Operation:
    kind = cast(SpanKind, entry.key.kind)
    return Operation(
        operation=entry.key.name,
        kind=kind,
        role=listing.role_of(entry.key),
        span_names=listing.roles.span_names.get(entry.key, [entry.key.name]),
        **_red_metrics(entry, listing, now),
    )
