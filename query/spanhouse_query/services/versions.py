"""Endpoint for the requests, errors and latency of each version of a service. Rollups lack versions: it reads spans."""

from pydantic import BaseModel, Field
from spanhouse_storage.semantics.span_columns import HAS_FAILED

from spanhouse_query.filters.ast import Attribute
from spanhouse_query.filters.span_filter import (
    MAX_DURATION,
    SpanFilter,
    build_span_filter,
    has_sampled_spans,
)
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.services.percentiles import STANDARD_QUANTILES, Latency, build_latency, exact_percentiles_sql
from spanhouse_query.services.requests import RequestView
from spanhouse_query.services.rollups import summarize_red_sampling
from spanhouse_query.store_access.reader import Meta

_DURATION = f"least(duration, {MAX_DURATION})"


class VersionsParameters(RangeParameters):
    service: str = Field(description="Name of the service.")
    limit: int = Field(100, ge=1, le=1000, description="Maximum number of versions. The newest are returned.")


class ServiceVersion(BaseModel):
    """The requests that one version of a service handled."""

    version: str = Field(description="Value of service.version; empty for senders without one.")
    requests: int = Field(description="Number of requests.")
    errors: int = Field(description="Number of failed requests.")
    error_ratio: float = Field(description="Share of the requests that failed.")
    latency_ns: Latency = Field(description="Durations of the requests.")
    first_seen: str = Field(description="First request in the time range, nanoseconds since 1970.")
    last_seen: str = Field(description="Time of its last request, nanoseconds since 1970.")


class VersionsAnswer(BaseModel):
    """Versions, sorted by their first request, the latest first."""

    versions: list[ServiceVersion] = Field(description="One entry for each version with requests.")
    meta: Meta


def versions_sql(where: SpanFilter, bindings: Bindings, is_timed: str, *, is_sampled: bool = False) -> str:
    """Build the SQL query with a row for each version. is_sampled: whether some of the spans were sampled."""
    return f"""
SELECT
    substring({value_of(Attribute("resource", "service.version"), bindings)}, 2) AS version,
    count() AS spans,
    sum(adjusted_count) AS requests,
    sumIf(adjusted_count, {HAS_FAILED}) AS errors,
    countIf({is_timed}) AS timed,
    maxIf({_DURATION}, {is_timed})::UInt64 AS largest,
    {exact_percentiles_sql(STANDARD_QUANTILES, _DURATION, is_timed, is_weighted=is_sampled)} AS percentiles,
    toUnixTimestamp64Nano(min(ts)) AS first_seen,
    toUnixTimestamp64Nano(max(ts)) AS last_seen
FROM spans_v2
WHERE {where.sql}
GROUP BY version
ORDER BY first_seen DESC, version
LIMIT {{limit:UInt32}}
"""


async def versions(context: RequestContext, parameters: VersionsParameters) -> VersionsAnswer:
    view = await RequestView.read(context, parameters.range, service=parameters.service)
    where = view.of_spans(await build_span_filter(context.reader, parameters.range), only_requests=True)
    bindings = Bindings()
    is_sampled = await has_sampled_spans(context.reader, where)
    sql = versions_sql(where, bindings, view.is_timed_span, is_sampled=is_sampled)
    values = where.parameters | bindings.parameters
    rows = await context.reader.rows(sql, values, limit=parameters.limit + 1)
    return VersionsAnswer(
        versions=[
            ServiceVersion(
                version=row["version"],
                requests=round(row["requests"]),
                errors=round(row["errors"]),
                error_ratio=row["errors"] / row["requests"] if row["requests"] else 0,
                latency_ns=build_latency(row["percentiles"], row["timed"], row["largest"], error=0),
                first_seen=str(row["first_seen"]),
                last_seen=str(row["last_seen"]),
            )
            for row in rows[: parameters.limit]
        ],
        meta=await context.reader.meta(
            truncated=len(rows) > parameters.limit,
            kept_from=context.spans_missing_before(parameters.range.start),
            sampling=summarize_red_sampling(rows),
        ),
    )
