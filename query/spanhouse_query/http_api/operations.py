"""The registry of operations, from which routes and the OpenAPI document are made, and the one way to run them."""

import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from opentelemetry import trace
from pydantic import BaseModel
from spanhouse_access.control import AccessControl
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Action
from spanhouse_storage import Store
from starlette.responses import Response

from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.admission import TENANT_PARAMETER, Admission, Call, Permission, admit, report_refusals
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters, RangeParameters
from spanhouse_query.http_api.recent_data import RecentData, TrackQuery
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.tracer import TENANT_ATTRIBUTE


class Operations:
    """The operations of a process by name. All transports share it.

    clock: returns Unix nanoseconds. track_query: lets the collector of this process store the recent data that a
    handler reads.
    """

    def __init__(
        self,
        store: Store,
        settings: QueryConfig,
        access: AccessControl,
        cache: QueryCache | None = None,
        clock: Callable[[], int] = time.time_ns,
        track_query: TrackQuery | None = None,
        steady_signals: Callable[[], set[str]] = set,
    ) -> None:
        self.store = store
        self.settings = settings
        self.access = access
        self.cache = QueryCache() if cache is None else cache
        self.clock = clock
        self.track_query = track_query
        self.steady_signals = steady_signals
        self._endpoints: list[Endpoint] = []

    def __iter__(self) -> Iterator[Endpoint]:
        return iter(self._endpoints)

    def add(self, endpoints: Iterable[Endpoint]) -> None:
        """Register endpoints. Raises ValueError if a name, or a method of a path, is taken."""
        for endpoint in endpoints:
            for other in list(self):
                if other.pattern == endpoint.pattern and set(other.methods) & set(endpoint.methods):
                    if not endpoint.replaces:
                        raise ValueError(f"{other.name} and {endpoint.name} have the same route {endpoint.route}")
                    self._endpoints.remove(other)
            if not endpoint.replaces and any(other.name == endpoint.name for other in self):
                raise ValueError(f"two operations have the name {endpoint.name}")
            self._endpoints.append(endpoint)

    def in_routing_order(self) -> list[Endpoint]:
        """Return literal paths before parameters, and longer paths first, because a parameter may contain slashes."""
        return sorted(self, key=lambda endpoint: ["{" not in part for part in endpoint.path.split("/")], reverse=True)

    async def call(self, name: str, arguments: Mapping[str, Any], origin: Origin) -> BaseModel | Response:
        """Run an operation without an HTTP request. Raises KeyError for an unknown name, and the errors of `run`.

        arguments: the parameters of the path and the query, `body`, and optionally `tenant`.
        origin: the connection and the credentials of the client.
        """
        endpoint, values = {endpoint.name: endpoint for endpoint in self}[name], dict(arguments)
        tenant = str(values.pop(TENANT_PARAMETER, None) or "")

        async def parse(admission: Admission, now: int) -> Parameters:
            return endpoint.validate(values, now)

        call = Call(origin, endpoint.methods[0], endpoint.route.format_map(defaultdict(str, values)), tenant)
        return await self.run(call, endpoint.permission, parse, endpoint.bound_handler, endpoint.signals)

    async def run[Arguments, Result](
        self,
        call: Call,
        permission: Permission,
        parse: Callable[[Admission, int], Awaitable[Arguments]],
        handler: Callable[[RequestContext, Arguments], Awaitable[Result]],
        signals: Collection[str],
    ) -> Result:
        """Authorize a call, record it, and run its handler within the limits. `problem_from_error` converts errors.

        parse: reads the arguments, given the time in nanoseconds. It runs only for calls that are allowed.
        signals: those that the handler reads.
        """
        now = self.clock()
        with report_refusals(self.access):
            admission = await admit(self.access, call, permission)
            trace.get_current_span().set_attribute(TENANT_ATTRIBUTE, admission.tenant)
            arguments = await parse(admission, now)
            queries = TenantQueries(self.store, admission.tenant, self.settings, self.cache)
            async with admission.recording():
                with queries.request_context(now, admission) as context:
                    if isinstance(arguments, RangeParameters) and not arguments.compares:
                        context.reader.time_range = arguments.range
                    recent_data = await self._store_recent_data(context, set(signals), arguments)
                    return await handler(replace(context, recent_data=recent_data), arguments)

    async def _store_recent_data(self, context: RequestContext, signals: set[str], arguments: object) -> RecentData:
        if not context.may(Action.READ) or context.is_refresh:
            return RecentData()
        if context.is_live:
            # Otherwise each request of a page causes inserts, which outdate what the others have cached.
            signals -= self.steady_signals()
        parameters = arguments if isinstance(arguments, Parameters) else NoParameters()
        signals.update(parameters.more_signals)
        recent_data = RecentData(self.track_query, context.reader.tenant, signals, context.is_live, parameters.latest)
        await recent_data.store(until=parameters.reads_until, trace_ids=parameters.only_traces)
        return recent_data
