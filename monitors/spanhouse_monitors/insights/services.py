"""The hourly traffic, errors and latency of services."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
import orjson
from spanhouse_alerting.analysis.history import History
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.services import read_recount_time, select_requests
from spanhouse_query.interface.tenant_data import HOUR_TIER, Reader, TimeRange
from spanhouse_runtime.units import HOUR_MS, MILLISECOND_NS, SECOND_NS

from spanhouse_monitors.insights.answers import InsightsOverview, InsightSubject
from spanhouse_monitors.insights.changes import ServiceSeries, examine_changes
from spanhouse_monitors.insights.window import Window, spread_over_hours

_SERVICES_PER_BATCH = 100
_MIN_ERROR_CHANGE = 0.005
_MIN_LATENCY_CHANGE = 5 * MILLISECOND_NS

_LOCAL_REQUESTS = """
SELECT
    '' AS region, service, intDiv(toUnixTimestamp(start) - {since:Int64}, 3600) AS position,
    spans, requests, timed_requests, errors, duration_sum
FROM (%s)
WHERE toUnixTimestamp(start) >= {recounted_at:Int64}
"""
_SURVEY = """
SELECT region, uniqExact(service) AS services, arraySort(groupUniqArray(position)) AS hours
FROM (%s) GROUP BY region ORDER BY region
"""
_HISTORIES = f"""
SELECT
    region, service, groupArray(position), groupArray(stored), groupArray(calls), groupArray(failed), groupArray(mean)
FROM
(
    SELECT
        region, service, position, sum(spans) AS stored, sum(requests) AS calls, sum(errors) AS failed,
        ifNull(sum(duration_sum) / sum(timed_requests), nan) AS mean
    FROM (%s)
    WHERE service != '{AGENT_JOB}' AND modulo(cityHash64(service), {{batches:UInt32}}) = {{batch:UInt32}}
    GROUP BY region, service, position
)
GROUP BY region, service
"""


@dataclass(frozen=True, slots=True)
class Services:
    """The services of this instance or of the lower tiers.

    requests_sql: selects their hourly rows, with `parameters`.
    active_hours: by region, the hours in which any service had requests.
    """

    requests_sql: str
    parameters: Mapping[str, Any]
    count: int
    active_hours: dict[str, list[int]]

    @classmethod
    async def survey_local(cls, reader: Reader, window: Window) -> Services:
        hours = TimeRange(max(0, window.start) * MILLISECOND_NS, window.end * MILLISECOND_NS)
        red = await select_requests(reader, HOUR_TIER, hours)
        recount = {"recounted_at": await read_recount_time(reader, hours.end) // SECOND_NS}
        return await cls.survey(reader, _LOCAL_REQUESTS % red.sql, window.parameters | red.parameters | recount)

    @classmethod
    async def survey(cls, reader: Reader, requests_sql: str, parameters: Mapping[str, Any]) -> Services:
        rows = await reader.rows(_SURVEY % requests_sql, parameters)
        count = sum(row["services"] for row in rows)
        return cls(requests_sql, parameters, count, {row["region"]: row["hours"] for row in rows})

    @property
    def batches(self) -> int:
        return math.ceil(self.count / _SERVICES_PER_BATCH)

    async def read(self, reader: Reader, window: Window, batch: int) -> list[bytes]:
        sql = _HISTORIES % self.requests_sql
        return await reader.json_lines(sql, batches=self.batches, batch=batch, **self.parameters)

    def examine(self, lines: list[bytes], window: Window) -> Iterator[InsightsOverview]:
        for region, service, hours, *columns in map(orjson.loads, lines):
            spans, requests, errors, latency = spread_over_hours(hours, columns)
            divisor = np.where(requests > 0, requests, np.nan)
            # An hour without a row had no requests, unless the service did not exist yet.
            first_hour = min(hours)
            requests[first_hour:] = np.nan_to_num(requests[first_hour:])
            is_gap = ~np.isin(np.arange(requests.size), self.active_hours.get(region, hours))
            histories = {
                "traffic": History(requests, window.start, HOUR_MS, "count", spans),
                "errors": History(errors / divisor, window.start, HOUR_MS, "ratio", spans, _MIN_ERROR_CHANGE),
                "latency": History(latency, window.start, HOUR_MS, "level", spans, _MIN_LATENCY_CHANGE),
            }
            subject = InsightSubject(service=service, region=region)
            for measure, history in histories.items():
                yield examine_changes(ServiceSeries(subject, measure, history, requests, is_gap), window)
