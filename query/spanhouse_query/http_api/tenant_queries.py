"""Access to the traces and metrics of a tenant, for requests and for background work such as rules."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from opentelemetry import trace
from spanhouse_runtime.turns import Rank, working_for
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage import QueryPool, Store

from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.admission import Admission
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.store_access.compute_budget import limit_computation
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.store_access.reader import Reader

# As a parent, it keeps the queries of rules out of Spanhouse's own traces, in which they would bury those of users.
_UNSAMPLED = trace.NonRecordingSpan(trace.SpanContext(trace_id=1, span_id=1, is_remote=False))


@dataclass(frozen=True, slots=True)
class TenantQueries:
    """The data of one tenant, with the limits of API requests. pool: None shares the database clients of users."""

    store: Store
    tenant: str
    config: QueryConfig = field(default_factory=QueryConfig)
    cache: QueryCache = field(default_factory=QueryCache)
    pool: QueryPool | None = None
    environment: str | None = None
    rank: Rank = Rank.QUERY

    @contextmanager
    def context(self, now: int, *, seconds: float | None = None) -> Iterator[RequestContext]:
        """Provide the context for work that no client has requested. now: Unix milliseconds."""
        with trace.use_span(_UNSAMPLED), self.request_context(now * MILLISECOND_NS, None, seconds) as context:
            yield context

    @contextmanager
    def request_context(
        self, now_ns: int, admission: Admission | None, seconds: float | None = None
    ) -> Iterator[RequestContext]:
        """Create the context of a handler, and limit its computation. seconds: replaces `query_timeout`."""
        retention = self.config.retention
        reader = Reader(self.store, self.tenant, now_ns, retention=retention, pool=self.pool, cache=self.cache)
        seconds = seconds or self.store.queries.limits.seconds
        with working_for(self.tenant, self.rank), limit_computation(self.tenant, seconds):
            yield RequestContext(reader.in_environment(self.environment), self.config, admission)
