"""Request parameters that select spans, and queries by time step, for the endpoints for latency and heat maps."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

from pydantic import Field
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.semantics.span_columns import ID_PLACEHOLDER, OTHER_NAMES

from spanhouse_query.filters.operation_names import compare_operation, counts_once
from spanhouse_query.filters.span_filter import SpanFilter, SpanKind, build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters, align_to_step
from spanhouse_query.services.requests import RequestView, SidecarsParameter
from spanhouse_query.services.rollups import select_red_source, summarize_red_sampling
from spanhouse_query.store_access.check_spans import AGENT_SERVICE, IS_NO_CHECK, ChecksParameter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.tiers import TierName, finest_tier
from spanhouse_query.store_access.time_range import TimeRange, range_parameters


class SpanParameters(RangeParameters):
    """Parameters that select spans."""

    service: str | None = Field(None, description="Only spans of this service.")
    services: list[str] = Field(
        [], max_length=1000, description="Only spans of these services. Repeat the parameter for each."
    )
    operation: str | None = Field(
        None, description="Only spans with this name, or the requests with it if their service has no such spans."
    )
    operations: list[str] = Field(
        [], max_length=1000, description="Only spans with these names. Repeat the parameter for each."
    )
    kind: SpanKind | None = Field(None, description="Only spans of this kind.")
    q: str | None = Field(None, description="Only spans that match this filter.")
    spans: Literal["entry", "all"] | None = Field(
        None,
        description="entry: only requests. The default is entry, or all if operation, kind or q is set.",
    )
    sidecars: SidecarsParameter = "false"
    checks: ChecksParameter = "false"

    def align(self, step: int | None, min_step: int = SECOND_NS) -> tuple[TimeRange, int]:
        """Return the time range in whole steps, and the length of a step, which is a multiple of a rollup's unit."""
        return align_to_step(self.range, step, min_step=min_step, require_multiple=min_step > SECOND_NS)

    @property
    def omits_checks(self) -> bool:
        """Whether to leave out the runs of checks. A request that selects spans by name or filter gets all of them."""
        return self.checks == "false" and not (self.names or self.services or self.operations or self.q)

    @property
    def entries_only(self) -> bool:
        """Whether to select only requests."""
        is_narrowed = self.operation is not None or self.kind or self.q
        return self.spans == "entry" or (self.spans is None and not is_narrowed)

    def is_timed(self, view: RequestView) -> str:
        """Return SQL for whether the duration of a selected span counts."""
        return view.is_timed_span if self.entries_only else "true"

    @property
    def selects_whole_services(self) -> bool:
        """Whether all requests of the selected services count, and no other spans."""
        return self.entries_only and self.names.keys() <= {"service"} and not self.operations and not self.q

    def selects_service(self, name: str) -> bool:
        if self.omits_checks:
            return name != AGENT_SERVICE
        return self.service in (None, "", name) and (not self.services or name in self.services)

    @property
    def names(self) -> dict[str, str]:
        """Requested service, operation and kind, if set. An empty operation selects spans without a name."""
        names = {"service": self.service or None, "operation": self.operation, "kind": self.kind}
        return {name: value for name, value in names.items() if value is not None}

    @property
    def lists(self) -> dict[str, list[str]]:
        """Values for the parameters of `list_conditions`."""
        return {"services": self.services, "operations": self.operations}

    def list_conditions(self, service_column: str, operation_column: str) -> list[str]:
        """Return the SQL conditions for the requested lists of services and operations, or for all but checks."""
        columns = {"services": service_column, "operations": operation_column}
        conditions = [f"{columns[name]} IN {{{name}:Array(String)}}" for name, values in self.lists.items() if values]
        return [IS_NO_CHECK] if self.omits_checks else conditions

    @property
    def rollup_condition(self) -> str:
        """SQL condition that selects the rollup rows for the requested spans."""
        conditions = [
            "r.start >= fromUnixTimestamp64Nano({from:Int64}, 'UTC')",
            *(["entry"] if self.entries_only else []),
            *(f"{name} = {{{name}:String}}" for name in self.names if name != "operation"),
            *([] if self.operation is None else [compare_operation("=", "{operation:String}", "operation")]),
            *([counts_once("operation")] if self.operation and not self.entries_only else []),
            *self.list_conditions("service", "operation"),
        ]
        return " AND ".join(conditions)

    async def read_view(self, context: RequestContext) -> RequestView:
        roles = await read_roles(context.reader, self.range, may_be_old=context.is_repeated)
        # A filter or name can select the spans of a sidecar, which then count under its own name.
        names_spans = not self.entries_only and not roles.stand_ins(self.service or "")
        return RequestView(
            roles,
            service=self.service or None,
            environment=context.reader.environment,
            shows_sidecars=self.sidecars == "true" or names_spans or any(map(roles.is_sidecar, self.services)),
            times_streams=not self.entries_only,
        )

    def has_rows(self, view: RequestView) -> bool:
        """Return whether the rollups have all spans with the requested names. Those beyond a budget are missing."""
        names = [*self.operations, *filter(None, [self.operation])]
        # A placeholder is only in the rollups, so the other names come from there too.
        if not names or any(name == OTHER_NAMES or ID_PLACEHOLDER in name for name in names):
            return True
        return not any(map(self.selects_service, view.roles.over_budget))

    async def build_filter(self, reader: Reader, time_range: TimeRange, view: RequestView) -> SpanFilter:
        where = await build_span_filter(reader, time_range, operation=self.operation, kind=self.kind, q=self.q)
        conditions = self.list_conditions(view.service_of_span, "name")
        if self.operation and not self.entries_only:
            conditions.append(counts_once("name"))
        if conditions:
            where = replace(where, sql=" AND ".join([where.sql, *conditions]), parameters=where.parameters | self.lists)
        return view.of_spans(where, only_requests=self.entries_only)


ROLLUP_STEP = "intDiv(toUnixTimestamp64Nano(r.start::DateTime64(9, 'UTC')) - {from:Int64}, {step:Int64})"
SPAN_STEP = "intDiv(toUnixTimestamp64Nano(ts) - {from:Int64}, {step:Int64})"


@dataclass(frozen=True, slots=True)
class SpanSeries:
    """Query results for the time steps of a range.

    effective: time range in whole steps.
    step: length of a step in nanoseconds.
    tiers: names of the rollups that were read.
    kept_from: time before which spans may be deleted, if the range begins earlier.
    """

    rows: list[dict[str, Any]]
    effective: TimeRange
    step: int
    tiers: Sequence[TierName]
    kept_from: int | None = None

    @property
    def meta(self) -> dict[str, Any]:
        """Fields of the response's `meta` object."""
        sampling = summarize_red_sampling(self.rows)
        return {"effective": self.effective, "tiers": self.tiers, "kept_from": self.kept_from, "sampling": sampling}


def align_to_rollups(context: RequestContext, parameters: SpanParameters, step: int | None) -> tuple[TimeRange, int]:
    """Return the time range in whole steps, and the length of a step that the rollups can provide."""
    min_step = finest_tier(parameters.from_, context.settings.retention, context.reader.now).unit
    return parameters.align(step, min_step)


async def read_rollups(
    context: RequestContext,
    parameters: SpanParameters,
    view: RequestView,
    step: int | None,
    sql: Callable[[str], str],
    **bound: Any,
) -> SpanSeries:
    """Query the rollups of request metrics by time step.

    step: requested length of a step in nanoseconds. None selects a round length.
    sql: function that builds the query from a subquery that selects rows of the rollup tables.
    bound: further parameters of the query.
    """
    retention, now = context.settings.retention, context.reader.now
    effective, step = align_to_rollups(context, parameters, step)
    red = select_red_source(effective, retention, now, step=None if step == effective.end - effective.start else step)
    red = view.of_rollups(red)
    bound |= {**red.parameters, **range_parameters(effective), **parameters.names, "step": step}
    bound |= parameters.lists
    return SpanSeries(await context.reader.rows(sql(red.sql), bound), effective, step, red.tiers)
