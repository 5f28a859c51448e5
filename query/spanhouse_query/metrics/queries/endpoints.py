"""The endpoints for metrics."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.metrics.queries.as_promql import metrics_promql
from spanhouse_query.metrics.queries.attributes import metrics_attribute_values, metrics_attributes
from spanhouse_query.metrics.queries.catalogue import metrics_catalogue
from spanhouse_query.metrics.queries.query import metrics_query
from spanhouse_query.metrics.queries.query_range import metrics_query_range
from spanhouse_query.metrics.queries.trend import metrics_trend

_read = partial(Endpoint, permission=Action.READ)

ENDPOINTS = [
    _read("GET /metrics", metrics_catalogue, "Metrics with type, unit and cardinality"),
    _read("GET /metrics/attributes", metrics_attributes, "Attributes of series"),
    _read(
        "GET /metrics/attributes/{key:path}/values",
        metrics_attribute_values,
        "Values of an attribute of series",
        error_statuses=(),
    ),
    _read("GET /metrics/promql", metrics_promql, "A metric query as PromQL", error_statuses=(404,)),
    _read("GET /metrics/query", metrics_query, "One number for each group of a metric's series", error_statuses=(404,)),
    _read(
        "GET /metrics/query_range", metrics_query_range, "Groups of a metric's series over time", error_statuses=(404,)
    ),
    _read(
        "GET /metrics/trend",
        metrics_trend,
        "Line, season, forecast and verdict of a metric's series",
        error_statuses=(404,),
    ),
]
