"""Queries for the rows of the edge rollups, and for the expected rows."""

import secrets
import time
from typing import NamedTuple

from spanhouse_calls import Matching
from spanhouse_calls.rollup_tables import MINUTE_COLUMNS, encode_minutes

_COLUMNS = """
SELECT client, client_type, server, server_type, connection, toUnixTimestamp(minute) AS at, calls, errors, retries,
    client_ns, server_ns, gap_ns, slowest.duration, failed.duration, typical.duration, named, found, missing
FROM service_edges_1m
"""
_ORDER = "ORDER BY at, client, client_type, server, server_type, connection, environment, view, workload_client"
MINUTE_ROWS = f"""
{_COLUMNS}
WHERE tenant = {{tenant:String}} AND stamp = 0
    AND (tenant, minute, version) IN (SELECT tenant, minute, max(version) FROM edge_versions_1m GROUP BY tenant, minute)
{_ORDER}
"""


async def match_rows(store, tenant, minutes):
    """Match all settled minutes at once, and return the rows that MINUTE_ROWS should return."""

    async def read(sql, parameters):
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    result = await Matching(read=read, lookback=15, memory=400 << 20).edges(minutes)
    expected = {"tenant": f"expected-{secrets.token_hex(6)}", "version": time.time_ns()}
    await store.queries.insert("service_edges_1m", MINUTE_COLUMNS, encode_minutes(result.edges, minutes, **expected))
    settled = "stamp = 0 AND minute < (SELECT max(settled) FROM edge_progress)"
    return store.rows(f"{_COLUMNS} WHERE tenant = {{tenant:String}} AND {settled} {_ORDER}", expected)


class CoarseTier(NamedTuple):
    """A rollup by hour or day. Its rows must equal sums over the rows by minute."""

    name: str
    seconds: int
    edges: str
    versions: str

    @property
    def stored_rows(self):
        return f"""
SELECT {SUMS} FROM {self.edges} AS e
WHERE tenant = {{tenant:String}} AND stamp = 0 AND ({self.name}, version) IN (
    SELECT {self.name}, argMax(version, (stamp, version)) FROM {self.versions}
    WHERE tenant = {{tenant:String}} GROUP BY {self.name})
GROUP BY client, client_type, server, server_type, connection, toUnixTimestamp({self.name}) AS at
ORDER BY at, client, client_type, server, server_type, connection
"""

    @property
    def expected_rows(self):
        settled = "(SELECT toUnixTimestamp(max(settled)) FROM edge_progress)"
        return f"""
SELECT {SUMS} FROM service_edges_1m AS e
WHERE tenant = {{tenant:String}} AND stamp = 0
    AND (minute, version) IN (
        SELECT minute, max(version) FROM edge_versions_1m WHERE tenant = {{tenant:String}} GROUP BY minute)
    AND toUnixTimestamp(minute) < intDiv({settled}, {self.seconds}) * {self.seconds}
GROUP BY client, client_type, server, server_type, connection,
    intDiv(toUnixTimestamp(minute), {self.seconds}) * {self.seconds} AS at
ORDER BY at, client, client_type, server, server_type, connection
"""


SUMS = (
    "at, client, client_type, server, server_type, connection, sum(e.stored), sum(e.calls), sum(e.errors), "
    + ("sum(e.retries), sum(e.named), sum(e.found), max(e.slowest.1), max(e.failed.1), ")
    + ", ".join(
        f"sum(e.{view}.n), max(e.{view}.max), minIf(e.{view}.min, e.{view}.n > 0), sumMap(e.{view}.buckets)"
        for view in ("client_ns", "server_ns", "gap_ns")
    )
)
HOUR_TIER = CoarseTier("hour", 3600, "service_edges_1h", "edge_versions_1h")
DAY_TIER = CoarseTier("day", 86_400, "service_edges_1d", "edge_versions_1d")
COARSE_TIERS = (HOUR_TIER, DAY_TIER)
