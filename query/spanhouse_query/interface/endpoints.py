"""What an endpoint consists of: its declaration, parameters, answers and errors."""

from spanhouse_query.compat.prometheus.app import prometheus_endpoint
from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.admission import Audience
from spanhouse_query.http_api.answers import Answer, Limit, ListMeta, Time, list_meta
from spanhouse_query.http_api.endpoint import Endpoint, bind
from spanhouse_query.http_api.parameters import (
    Duration,
    Instant,
    NoParameters,
    Parameters,
    RangeParameters,
    align_to_step,
)
from spanhouse_query.http_api.problems import Problem, conflict, invalid_body, invalid_parameter, not_found
