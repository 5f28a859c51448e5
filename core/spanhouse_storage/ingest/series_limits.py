"""Statements that read which series `max_series` refuses, and record the refused points."""

from collections.abc import Mapping
from typing import Any

from clickhouse_connect.driver.client import Client
lazy from spanhouse_native import SeriesLimits

FULL_METRICS = "SELECT tenant, metric, services FROM metric_limits FINAL WHERE is_full"
# The hour does not end now, so that all series continue after an outage of the store.
KNOWN_SERIES = """
WITH (tenant, metric) IN (SELECT tenant, metric FROM metric_limits FINAL WHERE is_full) AS is_limited
SELECT series FROM metric_series
WHERE is_limited AND last_seen >= (SELECT least(now64(3), max(last_seen)) FROM metric_series WHERE is_limited)
    - INTERVAL 1 HOUR
"""
RECORD_REFUSALS = """
INSERT INTO metric_refused (tenant, metric, hour, points)
SELECT {tenant:String}, refusal.1, toStartOfHour(now('UTC')), refusal.2
FROM (SELECT arrayJoin(arrayZip({metrics:Array(String)}, {points:Array(UInt64)})) AS refusal)
"""


def bind_refusals(tenant: str, points: Mapping[str, int]) -> dict[str, Any]:
    """Return the parameters of `RECORD_REFUSALS`. points: their number by metric."""
    return {"tenant": tenant, "metrics": list(points), "points": list(points.values())}


def read_series_limits(client: Client) -> SeriesLimits:
    full_metrics = [(tenant, metric, names) for tenant, metric, names in client.query(FULL_METRICS).result_rows]
    return SeriesLimits(full_metrics, client.raw_query(KNOWN_SERIES, fmt="RowBinary") if full_metrics else b"")
