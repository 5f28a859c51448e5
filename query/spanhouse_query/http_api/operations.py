"""The registry of operations, from which routes and the OpenAPI document are made, and the one way to run them."""

import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

from opentelemetry import trace
from pydantic import BaseModel
from spanhouse_access.control import AccessControl
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Action
from spanhouse_runtime.turns import Turns
from spanhouse_runtime.unstored_data import Need
from spanhouse_storage import Store
from starlette.responses import Response

from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.admission import TENANT_PARAMETER, Admission, Call, Permission, admit, report_refusals
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters, RangeParameters
from spanhouse_query.http_api.recent_data import RecentData, StoreForQuery
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.http_api.unsent_responses import assign_response
from spanhouse_query.store_access.compute_budget import seconds_left
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.tracer import TENANT_ATTRIBUTE

_MAX_WAIT_SECONDS = 5.0  # for recent data
_MIN_SLOTS = 16


class Operations:
    """The operations of a process by name. All transports share it.

    clock: returns Unix nanoseconds.
    store_for_query: lets the collector of this process store the recent data that a handler reads.
    delays: without such a collector, the seconds for which those of other processes gather each signal.
    turns: the slots for requests that read telemetry. They also limit how many threads a tenant can occupy.
    """

    def __init__(
        self,
        store: Store,
        settings: QueryConfig,
        access: AccessControl,
        cache: QueryCache | None = None,
        clock: Callable[[], int] = time.time_ns,
        store_for_query: StoreForQuery | None = None,
        delays: Mapping[str, float] | None = None,
    ) -> None:
        self.store = store
        self.settings = settings
        self.access = access
        self.cache = QueryCache() if cache is None else cache
        self.clock = clock
        self.slots = max(_MIN_SLOTS, 2 * store.queries.size)
        self.turns = Turns(self.slots, spare=self.slots)
        self._store_for_query = store_for_query
        self._delays = delays or {}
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
            assign_response(admission.tenant)
            arguments = await parse(admission, now)
            queries = TenantQueries(self.store, admission.tenant, self.settings, self.cache)
            async with admission.recording():
                with queries.request_context(now, admission) as context:
                    if isinstance(arguments, RangeParameters) and not arguments.compares:
                        context.reader.time_range = arguments.range
                    recent_data = await self._store_recent_data(context, set(signals), arguments)
                    is_read = signals and permission is Action.READ
                    async with self.turns.take(max_wait=seconds_left()) if is_read else nullcontext():
                        return await handler(replace(context, recent_data=recent_data), arguments)

    def recent_data(self, context: RequestContext, signals: Collection[str], *, is_live: bool) -> RecentData:
        """Return the means with which a request that begins now waits for acknowledged data."""
        reader = context.reader
        if self._delays and signals:
            reader.delay_ms = round(1000 * max(self._delays[signal] for signal in signals))
        need = Need(signals, reader.tenant, is_live=is_live, asked_at=time.monotonic())
        seconds = 0.0 if context.is_refresh else min(_MAX_WAIT_SECONDS, self.store.queries.limits.seconds / 2)
        return RecentData(self._store_for_query, need, seconds, reader.note_unstored)

    async def _store_recent_data(self, context: RequestContext, signals: set[str], arguments: object) -> RecentData:
        if not context.may(Action.READ):
            return RecentData()
        parameters = arguments if isinstance(arguments, Parameters) else NoParameters()
        signals.update(parameters.more_signals)
        recent_data = self.recent_data(context, signals, is_live=context.is_live)
        await recent_data.store(until=parameters.reads_until, trace_ids=parameters.only_traces)
        return recent_data
