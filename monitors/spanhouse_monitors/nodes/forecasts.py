"""The series that say when hosts are full. The leader stores them, and built-in rules and the API read them."""

from collections import defaultdict

import orjson
from spanhouse_alerting.analysis.growth import Growth
from spanhouse_alerting.analysis.host_capacity import Space, read_growths, read_host_forecasts
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MINUTE_MS

from spanhouse_monitors.nodes.node import Forecast
from spanhouse_monitors.nodes.registry import Queries

FORECAST_SECONDS = 120.0
_LOOKBACK = 5 * MINUTE_MS  # as in PromQL
_MAX_SECONDS = 600
_METRIC = "host_seconds_until_full"
_LAST_SAMPLES = """
SELECT attributes['instance'], attributes['resource'] AS resource, attributes['mountpoint'], full_at
FROM
(
    SELECT series, argMax(toUnixTimestamp64Milli(ts) + toInt64(value * 1000), ts) AS full_at
    FROM metric_numbers
    WHERE tenant = {tenant:String} AND metric = {metric:String} AND value BETWEEN 0 AND 1e8
        AND ts > fromUnixTimestamp64Milli({since:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')
    GROUP BY series
) AS p
INNER JOIN
(
    SELECT series, attributes FROM metric_series
    WHERE tenant = {tenant:String} AND metric = {metric:String} AND attributes['resource'] IN ('disk', 'memory')
    LIMIT 1 BY series
) AS s USING series
ORDER BY full_at
"""


class Forecaster:
    """Stores the forecasts of hosts. It reads their history once an hour, and their last reports if any grows."""

    def __init__(self, queries: Queries) -> None:
        self._queries = queries
        self._growths: dict[str, tuple[int, dict[Space, list[Growth]]]] = {}

    async def update(self, tenant: str, now: int) -> None:
        queries = self._queries(tenant)
        read_at, growths = self._growths.get(tenant, (0, {}))
        with queries.context(now, seconds=_MAX_SECONDS) as context:
            if abs(now - read_at) >= HOUR_MS:
                growths = await read_growths(context.reader, now)
                self._growths[tenant] = now, growths
            forecasts = await read_host_forecasts(context.reader, growths, now)
        if forecasts:
            samples = (
                ({METRIC_NAME: _METRIC, "resource": forecast.space.resource, **forecast.labels}, now, forecast.seconds)
                for forecast in forecasts
            )
            await store_series(queries.store, tenant, samples)


async def read_forecasts(reader: Reader, now: int) -> dict[str, list[Forecast]]:
    """Return the stored forecasts by the id of the agent, earliest first."""
    lines = await reader.json_lines(_LAST_SAMPLES, metric=_METRIC, since=now - _LOOKBACK, until=now)
    forecasts: defaultdict[str, list[Forecast]] = defaultdict(list)
    for agent_id, resource, mountpoint, full_at in map(orjson.loads, lines):
        forecasts[agent_id].append(Forecast(resource, mountpoint, full_at))
    return dict(forecasts)
