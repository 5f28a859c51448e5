"""Endpoint for the requests that enter the system: those of all services, without the calls between them."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import numpy as np
from anyio import to_thread
from pydantic import BaseModel, Field
from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.service_map.edges import align_window, read_edges
from spanhouse_query.service_map.entrances import MEASURES, Entrances, Work
from spanhouse_query.service_map.node_names import resolve_nodes
from spanhouse_query.service_map.rollup import EdgeQuery
from spanhouse_query.service_map.scope import join_sidecars, read_workloads
from spanhouse_query.services.listing import Listing
from spanhouse_query.services.minutes import ServiceMinutes
from spanhouse_query.services.rollups import RED_TABLES
from spanhouse_query.services.services import ApdexParameters, Service, SparklineParameters, describe_total
from spanhouse_query.services.totals import all_services
from spanhouse_query.store_access.check_spans import AGENT_SERVICE, IS_NO_CHECK
from spanhouse_query.store_access.reader import Meta

_WORK_SQL = f"""
WITH r.kind NOT IN ('server', 'consumer') AS is_other_kind, is_other_kind AND r.entry_type = 'root' AS is_root
SELECT
    r.service::String AS name, sumIf(r.requests, r.entry) AS requests, sumIf(r.errors, r.entry) AS errors,
    sumIf(r.requests, r.entry AND is_root) AS jobs, sumIf(r.errors, r.entry AND is_root) AS job_errors,
    sumIf(r.requests, is_root) AS roots, sumIf(r.requests, r.entry AND is_other_kind AND NOT is_root) AS continuations,
    sumIf(r.requests - r.errors, r.entry AND is_root AND r.kind IN ('client', 'producer')) AS good_calls
FROM (%s
) AS r
WHERE {IS_NO_CHECK} AND toUInt32(r.start) < {{covered_until:Int64}}
GROUP BY name
"""


class IncomingParameters(SparklineParameters, ApdexParameters):
    """Parameters of the requests that enter the system."""


class IncomingAnswer(BaseModel):
    """The requests that no other service has sent."""

    total: Service | None = Field(description="These requests as one service with an empty name. Null without any.")
    helpers: list[str] = Field(
        description="Services whose requests are left out, because they probably come from services without spans."
    )
    meta: Meta


class _Period(NamedTuple):
    """The rows of all services in a time range, and how much of each service enters the system."""

    rows: ServiceMinutes
    work: Mapping[str, Work]
    entrances: Entrances

    def select_incoming(self, helpers: Collection[str]) -> ServiceMinutes | None:
        """Return the rows, each weighted with the share of its service that comes from outside."""
        rows = self.rows
        shares = np.array([(0, 0) if name in helpers else self._find_shares(name) for name in rows.names], float)
        share, error_share = shares[rows.counts.service].T
        if not share.any():
            return None
        counts = replace(
            rows.counts,
            requests=rows.counts.requests * share,
            errors=rows.counts.errors * error_share,
            client_errors=rows.counts.client_errors * share,
        )
        sketches = replace(rows.sketches, weight=rows.sketches.weight * share[rows.sketches.row])
        return ServiceMinutes(rows.names, counts, sketches)[share > 0]

    def _find_shares(self, service: str) -> tuple[float, float]:
        entrance = self.entrances.by_service.get(service)
        if not entrance or not entrance.requests:
            return 0, 0
        return entrance.requests / self.work[service].requests, entrance.errors / max(self.work[service].errors, 1)


async def incoming_requests(context: RequestContext, parameters: IncomingParameters) -> IncomingAnswer:
    list_services = partial(Listing, context, all_services())
    listing = list_services(parameters.range)
    current = await _read_period(context, listing)
    helpers = current.entrances.find_helpers() if current else []
    total = None
    if rows := current and current.select_incoming(helpers):
        previous = await _read_period(context, list_services(listing.previous_range))
        earlier = previous.select_incoming(helpers) if previous else None
        if parameters.steps == "data" and not previous:
            listing.skip_empty_start()
        total = await to_thread.run_sync(describe_total, rows, earlier, listing, parameters.apdex_t, context.reader.now)
    meta = await context.reader.meta(effective=listing.red.effective, tiers=listing.red.tiers)
    return IncomingAnswer(total=total, helpers=helpers, meta=meta)


async def _read_period(context: RequestContext, listing: Listing) -> _Period | None:
    rows = await listing.read_rows(omitted=AGENT_SERVICE)
    if rows is None:
        return None
    reader, red = context.reader, listing.red
    window = align_window(red.effective, reader.now, context.settings.retention)
    edges = await read_edges(context, window, EdgeQuery(MEASURES))
    table = resolve_nodes(edges.table, await reader.fetch_node_names())
    table = join_sidecars(table, await read_workloads(context, window))

    parameters = {**red.parameters, "covered_until": edges.covered_range.end // SECOND_NS}
    load = partial(reader.rows, _WORK_SQL % red.sql, parameters)
    version = reader.store.red_write_count(red.effective.start, red.effective.end)
    totals = await reader.cache.read(("work", red.sql, repr(parameters)), load, tables=RED_TABLES, version=version)
    work = {row["name"]: Work(*(row[name] for name in Work._fields)) for row in totals}
    return _Period(rows, work, await to_thread.run_sync(Entrances, work, table))
