"""The rows of rollups and the spans that belong to a service, an environment and their requests."""

import hashlib
from dataclasses import replace
from typing import Annotated, Any, Literal

from pydantic import Field

from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.services.rollups import RedSource, build_red_source
from spanhouse_query.store_access.ownership import IN_ENVIRONMENT
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.request_definition import TEXT, RequestDefinition
from spanhouse_query.store_access.roles import Roles, read_roles
from spanhouse_query.store_access.tiers import Tier, TierRange
from spanhouse_query.store_access.time_range import TimeRange

_UNTIMED_VALUES = {
    "timed_spans": ("spans", "0"),
    "timed_requests": ("requests", "0"),
    "duration_sum": ("duration_sum", "0"),
    "duration_min": ("duration_min", "18446744073709551615"),
    "duration_max": ("duration_max", "0"),
    "buckets": ("buckets", "map()::Map(Int16, Float64)"),
    "failed_buckets": ("failed_buckets", "map()::Map(Int16, Float64)"),
}

SidecarsParameter = Annotated[
    Literal["true", "false"], Field(description="true: show the sidecars of a service mesh as services of their own.")
]


class RequestView(RequestDefinition):
    """Applies the definition to rollups and spans. Views are equal if they read the same rows in the same way.

    service, environment: the only ones to read. The name of a sidecar selects that sidecar.
    times_streams: whether the durations of streams count, as they do for a single operation.
    counts_repeated: see `RequestDefinition`.
    """

    def __init__(
        self,
        roles: Roles,
        *,
        service: str | None = None,
        environment: str | None = None,
        shows_sidecars: bool = False,
        times_streams: bool = False,
        counts_repeated: bool = False,
    ) -> None:
        shows_sidecars = shows_sidecars or roles.is_sidecar(service or "")
        super().__init__(roles, shows_sidecars=shows_sidecars, counts_repeated=counts_repeated)
        self.service = service
        self.environment = environment or None
        self._omits_streams = roles.has_streams and not times_streams
        # This binds all values that the SQL for spans needs too.
        self._rollup_sql = self._build_rollup_sql()
        self._key = hashlib.sha256(
            repr((self._rollup_sql, self._parameters, roles.corrected_operations)).encode()
        ).hexdigest()

    @classmethod
    async def read(cls, context: RequestContext, time_range: TimeRange, **options: Any) -> RequestView:
        roles = await read_roles(context.reader, time_range, may_be_old=context.is_repeated)
        return cls(roles, environment=context.reader.environment, **options)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, RequestView) and self._key == other._key

    def __hash__(self) -> int:
        return hash(self._key)

    def __repr__(self) -> str:
        return f"RequestView({self._key})"

    def of_all_services(self) -> RequestView:
        return RequestView(
            self.roles,
            environment=self.environment,
            shows_sidecars=self._shows_sidecars,
            times_streams=not self._omits_streams,
            counts_repeated=self._counts_repeated,
        )

    def of_rollups(self, red: RedSource) -> RedSource:
        """Return the rows of services instead of the stored ones.

        `entry` then says whether a row has requests, `request` has their name, and `errors` has all that failed.
        `timed_spans` and `timed_requests` are the numbers of durations.
        """
        if operations := self.roles.corrected_operations:
            red = red.with_corrections_applied(operations)
        return replace(red, sql=self._rollup_sql.replace("%s", red.sql), parameters=red.parameters | self._parameters)

    def of_spans(self, where: SpanFilter, *, only_requests: bool = False) -> SpanFilter:
        """Limit a filter to the spans of the service and environment."""
        conditions = [where.sql]
        if self.service is not None:
            conditions.append(f"service IN {self._bind_stored_names(self.service)}")
        if self.environment:
            conditions.append(IN_ENVIRONMENT)
        if only_requests:
            conditions.append(self.is_request_span)
        return replace(where, sql=" AND ".join(conditions), parameters=where.parameters | self._parameters)

    def _build_rollup_sql(self) -> str:
        conditions = self._is_visible("s.", "s.start")
        if self.service is not None:
            conditions.append(f"s.service IN {self._bind_stored_names(self.service)}")
        if self.environment:
            self._parameters["environment"] = self.environment
            conditions.append("s.environment = {environment:String}")
        is_timed = self._is_timed("s.")
        durations = ", ".join(
            f"if({is_timed}, s.{column}, {empty}) AS {name}" if self._omits_streams else f"s.{column} AS {name}"
            for name, (column, empty) in _UNTIMED_VALUES.items()
        )
        return f"""
    SELECT
        start, {self._service("s.")} AS service, environment, operation,
        if(s.request = '', s.operation, s.request)::{TEXT} AS request, kind,
        {self._is_request("s.", "s.start")}::Bool AS entry, spans, requests,
        s.errors + s.implied_errors + s.graphql_errors AS errors, client_errors, first_seen, last_seen,
        entry_type, {durations}
    FROM (%s
    ) AS s
    WHERE {" AND ".join(conditions) or "true"}"""

    def _bind_stored_names(self, service: str) -> str:
        stand_ins = [] if self._shows_sidecars else self.roles.stand_ins(service)
        return self._bind("stored_names", [service, *stand_ins])


async def select_requests(reader: Reader, tier: Tier, time_range: TimeRange) -> RedSource:
    """Return the rows of one rollup that have requests, for all services."""
    view = RequestView(await read_roles(reader, time_range), environment=reader.environment)
    red = view.of_rollups(build_red_source([TierRange(tier, time_range)]))
    return replace(red, sql=f"SELECT * FROM ({red.sql}\n    ) WHERE entry")
