"""Subscriptions to a PromQL query, whose results are sent as server-sent events.

Equal subscriptions of a tenant share one `Feed`, which evaluates the query and keeps only its newest event. So a slow
reader skips events. A feed has no credentials: each reader is admitted by itself, and all of them may see the same.
"""

import asyncio
import contextvars
import time
from collections import defaultdict
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

from pydantic import Field, field_validator
from spanhouse_access.roles import Action
from spanhouse_runtime.turns import Rank, Turns
from spanhouse_runtime.units import MILLISECOND_NS, SECOND_NS
from spanhouse_storage import QueryCancelled, StoreError
from starlette.responses import Response

from spanhouse_query.compat.prometheus.endpoints import INSTANT_QUERY
from spanhouse_query.compat.prometheus.parameters import QueryParameters
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.event_stream import (
    KEEP_ALIVE,
    KEEP_ALIVE_SECONDS,
    MEDIA_TYPES,
    EventStream,
    StopsWithin,
    StreamParameters,
    format_event,
)
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.parameters import Duration
from spanhouse_query.http_api.problems import Problem, invalid_parameter, problem_from_error, query_too_large
from spanhouse_query.http_api.shared_work import SharedWork
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.promql import QueryError
from spanhouse_query.metrics.promql.errors import ExpressionTooLarge

_PATH = "/api/v1/metrics/stream"
# New readers are refused while the newest evaluation has failed, so a short outage must not count for a long interval.
_RETRY_SECONDS = 15.0
_MAX_FEEDS = 1000  # of one tenant, because each takes turns with the queries of all users
_REVOKED = Problem(401, "unauthenticated", "Not signed in", "the token or session has ended, or has lost its role")


class SubscriptionParameters(StreamParameters):
    query: str = Field(description="PromQL.", examples=["vector(1)"])
    interval: Duration = Field("15s", validate_default=True, description="Time between evaluations, at least 1s.")

    @field_validator("interval")
    @classmethod
    def _check_interval(cls, interval: int) -> int:
        if interval < SECOND_NS:
            raise ValueError("the interval must be at least 1s")
        return interval


class Feed:
    """The repeated evaluation of a query, until it is cancelled or the service stops.

    event: the newest one. problem: its error, if it has one.
    changed: is resolved and replaced with each event, and resolved for good at the end.
    """

    def __init__(self, evaluate: Callable[[], Awaitable[Response]], seconds: float, stops_within: StopsWithin) -> None:
        self.event = b""
        self.problem: Problem | None = None
        self.changed: asyncio.Future[None] = asyncio.Future()
        # The tasks must not inherit the deadline and the span of the first reader's request.
        self._tasks = [
            asyncio.create_task(work, context=contextvars.Context())
            for work in (self._repeat(evaluate, seconds), self._cancel_at_shutdown(stops_within))
        ]

    def cancel(self) -> None:
        for task in self._tasks:
            task.cancel()
        self.changed.cancel()

    async def _cancel_at_shutdown(self, stops_within: StopsWithin) -> None:
        while not await stops_within(3600):
            pass
        self.cancel()

    async def _repeat(self, evaluate: Callable[[], Awaitable[Response]], seconds: float) -> None:
        start = time.monotonic()
        while not self.changed.done():
            try:
                self._publish(format_event("result", (await evaluate()).body), None)
            except Exception as error:
                problem = problem_from_error(error, INSTANT_QUERY.hint)
                self._publish(format_event("error", problem.response(_PATH).body), problem)
            pause = seconds - (time.monotonic() - start) % seconds  # a slow evaluation skips the times that it missed
            is_unavailable = self.problem is not None and self.problem.status == 503
            await asyncio.sleep(min(pause, _RETRY_SECONDS) if is_unavailable else pause)

    def _publish(self, event: bytes, problem: Problem | None) -> None:
        if not self.changed.done():
            self.event, self.problem = event, problem
            self.changed.set_result(None)
            self.changed = asyncio.Future()


@dataclass(frozen=True, slots=True)
class Subscriptions:
    """on_store_error: gets the problem type of each evaluation whose store query has failed.

    evaluations: a slot for each client of the store. More would be no faster, and their threads would compete with
    requests for the interpreter's lock.
    """

    operations: Operations
    stops_within: StopsWithin
    on_store_error: Callable[[str], None]
    evaluations: Turns
    _feeds: defaultdict[str, SharedWork[Feed]] = field(default_factory=lambda: defaultdict(SharedWork))

    async def metrics_stream(self, context: RequestContext, parameters: SubscriptionParameters) -> Response:
        events = self._events(context.reader.tenant, parameters)
        await anext(events)  # a query that fails gets an error response instead of a stream
        revoked_event = format_event("error", _REVOKED.response(_PATH).body)
        return EventStream(events, context.admission, parameters.deadline(), revoked_event)

    async def _events(self, tenant: str, parameters: SubscriptionParameters) -> AsyncGenerator[bytes]:
        """Generate an empty chunk when the query has a result, and then its events. Raises Problem before that."""
        evaluate = partial(self._evaluate_and_count, tenant, parameters)
        start_feed = partial(Feed, evaluate, parameters.interval / SECOND_NS, self.stops_within)
        feeds, key = self._feeds[tenant], (parameters.query, parameters.selected_environment, parameters.interval)
        if key not in feeds.keys and len(feeds.keys) >= _MAX_FEEDS:
            raise query_too_large(f"the tenant has {_MAX_FEEDS} different subscriptions; end or combine some of them")
        with feeds.join(key, start_feed) as feed:
            if not feed.event:
                await asyncio.wait([feed.changed])
            if feed.changed.done():
                raise QueryCancelled
            if feed.problem:
                raise feed.problem.with_traceback(None)
            yield b""
            end, sent_event = parameters.deadline(), None
            while not feed.changed.done():
                is_new, sent_event = feed.event is not sent_event, feed.event
                yield sent_event if is_new else KEEP_ALIVE
                if feed.event is sent_event:
                    await asyncio.wait([feed.changed], timeout=min(KEEP_ALIVE_SECONDS, end - time.monotonic()))
                if time.monotonic() >= end:
                    return

    async def _evaluate_and_count(self, tenant: str, subscription: SubscriptionParameters) -> Response:
        try:
            return await self._evaluate(tenant, subscription)
        except StoreError as error:
            problem = problem_from_error(error, INSTANT_QUERY.hint)
            self.on_store_error(problem.kind)
            raise problem from None

    async def _evaluate(self, tenant: str, subscription: SubscriptionParameters) -> Response:
        """Run an instant query with the limits of a request. Raises Problem for an error in the query."""
        operations, parameters = self.operations, QueryParameters.model_validate({"query": subscription.query})
        parameters = parameters.select_environment(subscription.selected_environment)
        queries = TenantQueries(operations.store, tenant, operations.settings, operations.cache, rank=Rank.SUBSCRIPTION)
        # The time limit begins with the turn, so a subscription that falls behind skips evaluations and does not fail.
        async with self.evaluations.take(tenant), operations.turns.take(tenant, Rank.SUBSCRIPTION):
            with queries.context(operations.clock() // MILLISECOND_NS) as context:
                # As for a page that refreshes itself, a steady flow keeps its large inserts.
                await operations.recent_data(context, INSTANT_QUERY.signals, is_live=True).store()
                try:
                    response = await INSTANT_QUERY.bound_handler(context, parameters)
                except ExpressionTooLarge as error:
                    raise query_too_large(str(error), parameter="query") from None
                except QueryError as error:
                    raise invalid_parameter("query", str(error)) from None
        assert isinstance(response, Response)  # noqa: S101 - the handlers of Prometheus' API encode their answers
        return response


ENDPOINTS = [
    Endpoint(
        "GET /metrics/stream",
        Subscriptions.metrics_stream,
        "Results of a PromQL query at an interval, as server-sent events",
        Action.READ,
        media_types=MEDIA_TYPES,
        signals=(),
    ),
]
