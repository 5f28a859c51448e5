"""The endpoints for metrics."""

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.metrics.queries.attributes import metrics_attribute_values, metrics_attributes
from spanhouse_query.metrics.queries.catalogue import metrics_catalogue
from spanhouse_query.metrics.queries.query import metrics_query
from spanhouse_query.metrics.queries.query_range import metrics_query_range
from spanhouse_query.metrics.queries.trend import metrics_trend

ENDPOINTS = [
    Endpoint("GET /metrics", metrics_catalogue, "Metrics with type, unit and cardinality", Action.READ),
    Endpoint("GET /metrics/attributes", metrics_attributes, "Attributes of series", Action.READ),
    Endpoint(
        "GET /metrics/attributes/{key:path}/values",
        metrics_attribute_values,
        "Values of an attribute of series",
        Action.READ,
        error_statuses=(),
    ),
    Endpoint(
        "GET /metrics/query",
        metrics_query,
        "One number for each group of a metric's series",
        Action.READ,
        error_statuses=(404,),
    ),
    Endpoint(
        "GET /metrics/query_range",
        metrics_query_range,
        "Groups of a metric's series over time",
        Action.READ,
        error_statuses=(404,),
    ),
    Endpoint(
        "GET /metrics/trend",
        metrics_trend,
        "Line, season, forecast and verdict of a metric's series",
        Action.READ,
        error_statuses=(404,),
    ),
]
