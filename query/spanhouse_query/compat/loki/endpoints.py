"""The endpoints of Loki's API. Like Loki, they ignore unknown parameters and report errors as plain text."""

from functools import partial

from spanhouse_access.roles import Action
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.compat.loki.detected import loki_detected_field_values, loki_detected_fields, loki_detected_labels
from spanhouse_query.compat.loki.discovery import loki_label, loki_label_values, loki_labels, loki_series
from spanhouse_query.compat.loki.drilldown import loki_drilldown_limits
from spanhouse_query.compat.loki.patterns import loki_patterns
from spanhouse_query.compat.loki.queries import loki_query, loki_query_range
from spanhouse_query.compat.loki.volume import loki_volume
from spanhouse_query.compat.tempo.app import TempoAdapter, TempoRefusal
from spanhouse_query.http_api.adapter import read_query_and_form
from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import invalid_parameter, query_too_large
from spanhouse_query.metrics.promql import QueryError
from spanhouse_query.metrics.promql.errors import ExpressionTooLarge
from spanhouse_query.metrics.series.relabel import DuplicateLabels

_ALIASES = {"match": "match[]"}


class LokiAdapter(TempoAdapter):
    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        pairs = [(_ALIASES.get(name, name), value) for name, value in await read_query_and_form(request) if value]
        return self._parse_known_parameters(request, pairs, now)

    async def _respond(self, request: Request) -> Response:
        try:
            return await super()._respond(request)
        except ExpressionTooLarge as error:
            raise query_too_large(str(error)) from error
        except (QueryError, DuplicateLabels) as error:
            raise invalid_parameter("query", str(error)) from error


_endpoint = partial(
    Endpoint,
    permission=Action.READ,
    prefix="/loki/api/v1",
    adapter=LokiAdapter,
    signals=("logs",),
    expires="logs",
    error_model=TempoRefusal,
    error_statuses=(),
    narrowing_hint="ask for a shorter time or add conditions",
)
ENDPOINTS = [
    _endpoint("GET,POST /query_range", loki_query_range, "Loki: log records, or a metric of them over time"),
    _endpoint("GET,POST /query", loki_query, "Loki: a metric of log records at one time"),
    _endpoint("GET,POST /labels", loki_labels, "Loki: names of labels"),
    _endpoint("GET,POST /label", loki_label, "Loki: names of labels, at their older path"),
    _endpoint("GET,POST /label/{name}/values", loki_label_values, "Loki: values of a label"),
    _endpoint("GET,POST /series", loki_series, "Loki: labels of streams"),
    _endpoint("GET,POST /index/volume", loki_volume, "Loki: bytes of records by label", expires=None),
    _endpoint(
        "GET,POST /detected_labels", loki_detected_labels, "Loki: labels of streams with their numbers of values"
    ),
    _endpoint("GET,POST /detected_fields", loki_detected_fields, "Loki: fields of the newest records"),
    _endpoint("GET,POST /detected_field/{name}/values", loki_detected_field_values, "Loki: values of a field"),
    _endpoint("GET,POST /patterns", loki_patterns, "Loki: patterns of lines over time"),
    _endpoint("GET /drilldown-limits", loki_drilldown_limits, "Loki: features for Logs Drilldown", signals=()),
]
