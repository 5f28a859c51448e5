"""Access to the stored data of one tenant, within the limits of time and computation."""

from spanhouse_query.config import QueryConfig
from spanhouse_query.documents import Documents
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.store_access.computation_queue import TooManyComputations
from spanhouse_query.store_access.compute_budget import (
    ComputationTooLarge,
    charge_cells,
    check_deadline,
    limit_computation,
)
from spanhouse_query.store_access.inexact_calls import InexactCalls
from spanhouse_query.store_access.query_cache import QueryCache
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.tiers import HOUR_TIER, MINUTE_TIER, finest_tier
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE, SPANS_IN_RANGE, TimeRange, range_parameters
