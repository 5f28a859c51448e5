"""List of the endpoints of Prometheus' API under the path /prometheus, which Grafana's Prometheus data source uses."""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial, wraps
from importlib.metadata import version
from typing import Any

import orjson
from spanhouse_storage import StoreError
from starlette.responses import PlainTextResponse, Response

from spanhouse_query.compat.prometheus import discovery, queries, syntax_tree
from spanhouse_query.compat.prometheus.app import prometheus_endpoint
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_query.metrics.promql import BadExpression, QueryError
from spanhouse_query.metrics.series.annotations import collect_annotations
from spanhouse_query.metrics.series.relabel import DuplicateLabels
from spanhouse_query.store_access.time_range import format_instant

_INVALID_REGEX = "CANNOT_COMPILE_REGEXP"
"""ClickHouse's name of the error."""
_NARROWING_HINT = "select fewer series, or a shorter range"
_PROMETHEUS_VERSION = "3.5.0"
"""The version whose PromQL is supported. Grafana chooses its features by it."""


async def buildinfo(context: RequestContext, nothing: NoParameters) -> dict[str, str]:
    return {"application": "Spanhouse", "version": _PROMETHEUS_VERSION, "revision": version("spanhouse")}


async def rules(context: RequestContext, nothing: NoParameters) -> dict[str, list[Any]]:
    """Return no rules. Grafana needs the endpoint to offer its rule editor."""
    return {"groups": []}


async def prometheus_healthy(context: RequestContext, nothing: NoParameters) -> Response:
    return PlainTextResponse("Spanhouse is Healthy.\n")


async def prometheus_ready(context: RequestContext, nothing: NoParameters) -> Response:
    await context.reader.rows("SELECT 1")
    return PlainTextResponse("Spanhouse is Ready.\n")


@contextmanager
def _expression_errors() -> Iterator[None]:
    """Raise QueryError for each error that the expression has caused, so that no transport blames the service."""
    try:
        yield
    except DuplicateLabels as error:
        raise QueryError(str(error)) from None
    except RecursionError:
        raise QueryError("the expression nests too many functions") from None
    except StoreError as error:
        if _INVALID_REGEX in str(error):
            raise BadExpression("invalid regular expression; the syntax is RE2") from None
        raise


def _endpoint(method_and_path: str, handler: Callable[..., Awaitable[Any]], summary: str) -> Endpoint:
    """Declare an endpoint of Prometheus' API. handler: returns the content of the field `data` in the response."""

    @wraps(handler)
    async def respond(context: RequestContext, parameters: Any) -> Response:
        with _expression_errors(), collect_annotations() as annotations:
            response = {"status": "success", "data": await handler(context, parameters)}
        if damage := context.reader.find_damage():
            annotations.warnings[damage.message] = None
        annotations.warnings.update(dict.fromkeys(context.reader.all_warnings))
        if context.admission is None and (until := context.reader.complete_until):  # an event has no headers
            annotations.infos[f"complete for the data that arrived before {format_instant(until)}"] = None
        if tiers := context.reader.tiers_read:
            annotations.infos[f"read from tiers instead of points: {', '.join(tiers)}"] = None
        if error := context.reader.estimate_error:
            estimate = f"quantiles are estimates, each within {error:.1%} of the samples it lies between"
            annotations.infos[estimate] = None
        return Response(orjson.dumps(response | annotations.as_lists()), media_type="application/json")

    return prometheus_endpoint(method_and_path, respond, summary, error_statuses=(), narrowing_hint=_NARROWING_HINT)


_probe = partial(
    prometheus_endpoint, prefix="/prometheus/-", media_types={"text/plain": {"type": "string"}}, signals=()
)
INSTANT_QUERY = _endpoint("GET,POST /query", queries.query, "PromQL at one time")
ENDPOINTS = [
    _probe("GET /healthy", prometheus_healthy, "Whether the API of Prometheus answers"),
    _probe("GET /ready", prometheus_ready, "Whether the store answers queries"),
    INSTANT_QUERY,
    _endpoint("GET,POST /query_range", queries.query_range, "PromQL over a range"),
    _endpoint("GET,POST /query_exemplars", discovery.exemplars, "Exemplars of the series in an expression"),
    _endpoint("GET,POST /series", discovery.series, "Series of selectors"),
    _endpoint("GET,POST /labels", discovery.labels, "Names of labels"),
    _endpoint("GET /label/{name}/values", discovery.label_values, "Values of a label"),
    _endpoint("GET /metadata", discovery.metadata, "Type, unit and help text of metrics"),
    _endpoint("GET,POST /format_query", queries.format_query, "PromQL formatted"),
    _endpoint("GET,POST /parse_query", syntax_tree.parse_query, "Syntax tree of PromQL"),
    _endpoint("GET /status/buildinfo", buildinfo, "Supported version of Prometheus"),
    _endpoint("GET /rules", rules, "Recording and alerting rules: none"),
]
