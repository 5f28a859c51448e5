"""The endpoint GET /api/v1/metrics, which lists the metrics of a tenant."""

import base64
import binascii
from collections.abc import Mapping
from typing import Any, Literal

import orjson
from pydantic import BaseModel, Field
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage.semantics.service_names import series_with_services_sql

from spanhouse_query.http_api.cursor import hash_parameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.clickhouse.recent_series import ALL_METRICS
from spanhouse_query.metrics.queries.metric_lookup import TYPE_COLUMNS, TYPE_GROUP
from spanhouse_query.metrics.series import MetricType
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

_MAX_OFFSET = 1 << 31


class CatalogueParameters(RangeParameters):
    name: str | None = Field(None, description="Only metrics whose name contains this text, ignoring case.")
    type: MetricType | None = Field(None, description="Only metrics of this type.")
    service: str | None = Field(None, description="Only metrics that this service sends.")
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of metrics on a page.")
    cursor: str | None = Field(None, description="`cursor` of the previous page, with the same parameters.")


class MetricEntry(BaseModel):
    """A metric with one name, type, unit and monotonicity."""

    name: str
    type: MetricType
    unit: str
    description: str = Field(description="The latest description that was sent.")
    monotonic: bool = Field(description="Whether it is a sum that falls only when counting starts again.")
    temporalities: list[Literal["unspecified", "delta", "cumulative"]] = Field(
        description="Temporalities of its series."
    )
    services: list[str] = Field(description="Services that send it, at most 100.")
    services_total: int
    series: int = Field(description="Number of series: its cardinality.")
    first_seen: str = Field(description="When the first data point arrived, nanoseconds since 1970.")
    last_seen: str
    full: bool = Field(description="Whether it has as many series as `max_series` allows: new series are rejected.")
    limited_services: list[str] = Field(description="If it is full, the services that this concerns; empty for all.")
    refused: int = Field(description="Data points of new series that were rejected in the hours of the range.")
    conflicts: list[Literal["type", "unit", "monotonic"]] = Field(
        description="In what other metrics with this name differ (monotonic: other sums). Queries have to specify it."
    )


class CatalogueAnswer(BaseModel):
    """Metrics that received data points in the range, sorted by name."""

    metrics: list[MetricEntry]
    total: int = Field(description="Number of metrics on all pages.")
    cursor: str | None = Field(description="Parameter for the next page; null on the last page.")
    meta: Meta


_IS_ACTIVE = "last_seen >= fromUnixTimestamp64Milli({from:Int64}, 'UTC')"
_HAS_NAME = "({name:String} = '' OR positionCaseInsensitiveUTF8(metric, {name:String}) > 0)"
CATALOGUE_SQL = f"""
WITH (
    SELECT mapFromArrays(groupArray(metric::String), groupArray(arraySlice(services, 1, 100)))
    FROM metric_limits AS l FINAL WHERE tenant = {{tenant:String}} AND l.is_full
) AS limits,
known AS
(
    SELECT
        metric, unit, {TYPE_GROUP} AS type_group, {TYPE_COLUMNS},
        argMax(latest_description, until) AS shown_description,
        arraySort(groupUniqArray(temporality::String)) AS temporalities,
        toUnixTimestamp64Milli(min(since)) AS first,
        toUnixTimestamp64Milli(max(until)) AS last
    FROM {ALL_METRICS}
    WHERE {_HAS_NAME}
    GROUP BY metric, unit, type_group
),
in_range AS
(
    SELECT
        metric, unit, {TYPE_GROUP} AS type_group,
        arraySort(groupUniqArray(100)(service)) AS services,
        uniqExact(service) AS services_total,
        uniqExact(series) AS series_total
    FROM {series_with_services_sql(_IS_ACTIVE)}
    WHERE first_seen < fromUnixTimestamp64Milli({{to:Int64}}, 'UTC') AND {_HAS_NAME}
        AND ({{service:String}} = '' OR service = {{service:String}})
    GROUP BY metric, unit, type_group
)
SELECT *, count() OVER () AS total, limits[metric] AS limited_services, mapContains(limits, metric) AS is_full
FROM
(
    SELECT *,
        length(groupUniqArray(metric_type) OVER same_name) > 1 AS other_type,
        length(groupUniqArray(unit) OVER same_name) > 1 AS other_unit,
        metric_type = 'sum' AND length(groupUniqArrayIf(is_monotonic, metric_type = 'sum') OVER same_name) > 1
            AS other_monotonic
    FROM known
    WINDOW same_name AS (PARTITION BY metric)
) AS named
INNER JOIN in_range USING (metric, unit, type_group)
LEFT JOIN
(
    SELECT metric, sum(points) AS refused
    FROM metric_refused
    WHERE tenant = {{tenant:String}}
        AND hour >= toStartOfHour(fromUnixTimestamp64Milli({{from:Int64}}, 'UTC'))
        AND hour < fromUnixTimestamp64Milli({{to:Int64}}, 'UTC')
    GROUP BY metric
) AS left_out USING metric
WHERE {{type:String}} = '' OR metric_type = {{type:String}}
ORDER BY metric, metric_type, unit, is_monotonic
LIMIT {{limit:UInt32}} OFFSET {{offset:UInt32}}
"""


async def metrics_catalogue(context: RequestContext, parameters: CatalogueParameters) -> CatalogueAnswer:
    """List metrics. Conflicts include metrics that received no data points in the range."""
    filters = parameters.model_dump(include={"name", "type", "service", "limit"})
    time_range, offset = decode_cursor(parameters.cursor, filters) or (parameters.range, 0)
    rows = await context.reader.rows(
        CATALOGUE_SQL,
        {
            "from": max(0, time_range.start // MILLISECOND_NS),
            "to": time_range.end // MILLISECOND_NS,
            "name": parameters.name or "",
            "type": parameters.type or "",
            "service": parameters.service or "",
            "limit": parameters.limit,
            "offset": offset,
        },
    )
    total = rows[0]["total"] if rows else offset
    next_offset = offset + len(rows)
    return CatalogueAnswer(
        metrics=[_metric_entry(row) for row in rows],
        total=total,
        cursor=encode_cursor(time_range, next_offset, filters) if next_offset < total else None,
        meta=await context.reader.meta(),
    )


def _metric_entry(row: dict[str, Any]) -> MetricEntry:
    conflict_columns = {"type": "other_type", "unit": "other_unit", "monotonic": "other_monotonic"}
    return MetricEntry(
        name=row["metric"],
        type=row["metric_type"],
        unit=row["unit"],
        description=row["shown_description"],
        monotonic=bool(row["is_monotonic"]),
        temporalities=row["temporalities"],
        services=row["services"],
        services_total=row["services_total"],
        series=row["series_total"],
        first_seen=str(row["first"] * MILLISECOND_NS),
        last_seen=str(row["last"] * MILLISECOND_NS),
        full=bool(row["is_full"]),
        limited_services=row["limited_services"],
        refused=row["refused"],
        conflicts=[name for name, column in conflict_columns.items() if row[column]],  # type: ignore[misc]
    )


def encode_cursor(time_range: TimeRange, offset: int, filters: Mapping[str, Any]) -> str:
    """Return an opaque cursor with which clients request the next page of metrics.

    The cursor contains the time range, so that pages do not overlap.
    """
    content = orjson.dumps([time_range.start, time_range.end, offset, hash_parameters(filters)])
    return base64.urlsafe_b64encode(content).decode().rstrip("=")


def decode_cursor(text: str | None, filters: Mapping[str, Any]) -> tuple[TimeRange, int] | None:
    """Return the time range and the offset in a page cursor, or None without a cursor.

    Raises Problem for an invalid cursor.
    """
    if text is None:
        return None
    try:
        start, end, offset, digest = orjson.loads(base64.urlsafe_b64decode(text + "=" * (-len(text) % 4)))
        are_integers = all(type(number) is int for number in (start, end, offset))
        if not are_integers or not 0 <= start < end <= MAX_STORED_TIME or not 0 <= offset < _MAX_OFFSET:
            raise ValueError("other content")
    except ValueError, TypeError, binascii.Error:
        raise invalid_parameter("cursor", "invalid cursor; use one from a response of this endpoint") from None
    if digest != hash_parameters(filters):
        detail = "the cursor belongs to a request with other parameters; repeat them, or omit the cursor"
        raise invalid_parameter("cursor", detail)
    return TimeRange(start, end), offset
