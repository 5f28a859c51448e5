"""The endpoints of Loki's API. Like Tempo, it ignores unknown parameters and reports errors as plain text."""

from functools import partial

from spanhouse_access.roles import Action
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.compat.loki.discovery import loki_label_values, loki_labels, loki_series
from spanhouse_query.compat.loki.queries import loki_query, loki_query_range
from spanhouse_query.compat.tempo.app import TempoAdapter, TempoRefusal
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.http_api.problems import invalid_parameter
from spanhouse_query.metrics.promql import QueryError
from spanhouse_query.metrics.series.relabel import DuplicateLabels


class LokiAdapter(TempoAdapter):
    async def _respond(self, request: Request) -> Response:
        try:
            return await super()._respond(request)
        except (QueryError, DuplicateLabels) as error:
            raise invalid_parameter("query", str(error)) from error


_endpoint = partial(
    Endpoint,
    permission=Action.READ,
    prefix="/loki/api/v1",
    adapter=LokiAdapter,
    signals=("logs",),
    error_model=TempoRefusal,
    error_statuses=(),
    narrowing_hint="ask for a shorter time or add conditions",
)
ENDPOINTS = [
    _endpoint("GET /query_range", loki_query_range, "Loki: log records, or a metric of them over time"),
    _endpoint("GET /query", loki_query, "Loki: a metric of log records at one time"),
    _endpoint("GET /labels", loki_labels, "Loki: names of labels"),
    _endpoint("GET /label/{name}/values", loki_label_values, "Loki: values of a label"),
    _endpoint("GET /series", loki_series, "Loki: labels of streams"),
]
