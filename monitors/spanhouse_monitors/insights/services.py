"""The hourly traffic, errors and latency of services."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np
import orjson
from spanhouse_alerting.analysis.history import History
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS, MILLISECOND_NS

from spanhouse_monitors.insights.answers import InsightsOverview, InsightSubject
from spanhouse_monitors.insights.changes import ServiceSeries, examine_changes
from spanhouse_monitors.insights.window import SINCE, UNTIL, Window, spread_over_hours

_SERVICES_PER_BATCH = 100
_MIN_ERROR_CHANGE = 0.005
_MIN_LATENCY_CHANGE = 5 * MILLISECOND_NS

LOCAL_REQUESTS = f"""
SELECT
    '' AS region, service, intDiv(toUnixTimestamp(hour) - {{since:Int64}}, 3600) AS position,
    spans, requests, errors, duration_sum
FROM red_1h
WHERE tenant = {{tenant:String}} AND entry AND hour >= {SINCE} AND hour < {UNTIL}
"""
_SURVEY = """
SELECT region, uniqExact(service) AS services, arraySort(groupUniqArray(position)) AS hours
FROM (%s) GROUP BY region ORDER BY region
"""
_HISTORIES = f"""
SELECT region, service, groupArray(position), groupArray(stored), groupArray(calls), groupArray(failed), groupArray(ns)
FROM
(
    SELECT
        region, service, position, sum(spans) AS stored, sum(requests) AS calls, sum(errors) AS failed,
        ifNull(sum(duration_sum), nan) AS ns
    FROM (%s)
    WHERE service != '{AGENT_JOB}' AND modulo(cityHash64(service), {{batches:UInt32}}) = {{batch:UInt32}}
    GROUP BY region, service, position
)
GROUP BY region, service
"""


@dataclass(frozen=True, slots=True)
class Services:
    """The services of this instance or of the lower tiers.

    requests_sql: selects their hourly rows. active_hours: by region, the hours in which any service had requests.
    """

    requests_sql: str
    count: int
    active_hours: dict[str, list[int]]

    @classmethod
    async def survey(cls, reader: Reader, window: Window, requests_sql: str) -> Services:
        rows = await reader.rows(_SURVEY % requests_sql, window.parameters)
        count = sum(row["services"] for row in rows)
        return cls(requests_sql, count, {row["region"]: row["hours"] for row in rows})

    @property
    def batches(self) -> int:
        return math.ceil(self.count / _SERVICES_PER_BATCH)

    async def read(self, reader: Reader, window: Window, batch: int) -> list[bytes]:
        sql = _HISTORIES % self.requests_sql
        return await reader.json_lines(sql, batches=self.batches, batch=batch, **window.parameters)

    def examine(self, lines: list[bytes], window: Window) -> Iterator[InsightsOverview]:
        for region, service, hours, *columns in map(orjson.loads, lines):
            spans, requests, errors, duration = spread_over_hours(hours, columns)
            divisor = np.where(requests > 0, requests, np.nan)
            # An hour without a row had no requests, unless the service did not exist yet or nothing was stored.
            first_hour = min(hours)
            known_hours = [hour for hour in self.active_hours.get(region, ()) if hour > first_hour]
            requests[known_hours] = np.nan_to_num(requests[known_hours])
            histories = {
                "traffic": History(requests, window.start, HOUR_MS, "count", spans),
                "errors": History(errors / divisor, window.start, HOUR_MS, "ratio", spans, _MIN_ERROR_CHANGE),
                "latency": History(duration / divisor, window.start, HOUR_MS, "level", spans, _MIN_LATENCY_CHANGE),
            }
            subject = InsightSubject(service=service, region=region)
            for measure, history in histories.items():
                yield examine_changes(ServiceSeries(subject, measure, history, requests), window)
