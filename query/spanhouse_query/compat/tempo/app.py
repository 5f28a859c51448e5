"""Adapter for HTTP requests to Tempo's API, and endpoints by which clients test the connection."""

from importlib.metadata import version
from typing import ClassVar

from pydantic import BaseModel, Field, RootModel
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.filters import FilterError
from spanhouse_query.filters.traceql import MetricsCalculation, MetricsQuery, SearchQuery, parse
from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters
from spanhouse_query.http_api.problems import Problem, filter_problem

# Clients choose their requests by it.
_TEMPO_VERSION = "2.9.0"


class TempoRefusal(RootModel[str]):
    """The reason for an error, as plain text. Grafana shows it unchanged."""

    media_type: ClassVar[str] = "text/plain"


class TempoAdapter(EndpointAdapter):
    """Adapter for HTTP requests to Tempo's API, which ignores unknown parameters and those without a value."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        pairs = [(name, value) for name, value in request.query_params.multi_items() if value]
        parameters = self._parse_known_parameters(request, pairs, now)
        names, known = {name for name, _ in pairs}, self._endpoint.query_parameters
        # Only in such a search, Tempo reads unknown parameters, as tags.
        if "tags" in known and names.isdisjoint(("q", "tags", "start", "end")) and (tags := names.difference(known)):
            parameters.warnings.append(
                f"unknown parameters have no effect; use tags or q for {', '.join(sorted(tags))}"
            )
        return parameters

    def _error_response(self, problem: Problem, request: Request) -> Response:
        return Response(problem.detail, problem.status, problem.headers, "text/plain")


def parse_query(text: str) -> SearchQuery | MetricsQuery | MetricsCalculation:
    """Parse a TraceQL query. Raises Problem with the position of the error."""
    try:
        return parse(text)
    except FilterError as error:
        raise filter_problem("q", error, "invalid TraceQL query: ") from error


class BuildInfo(BaseModel):
    """Versions, in the members that Tempo has. Those without a meaning here are empty."""

    version: str = Field(description="The version of Tempo whose API this is.")
    revision: str = Field(description="The version of this service.")
    branch: str = ""
    buildUser: str = ""
    buildDate: str = ""
    goVersion: str = ""


async def tempo_echo(context: RequestContext, _: NoParameters) -> Response:
    """Answer Grafana's test of a data source."""
    return Response("echo", media_type="text/plain")


async def tempo_buildinfo(context: RequestContext, _: NoParameters) -> BuildInfo:
    return BuildInfo(version=_TEMPO_VERSION, revision=f"spanhouse {version('spanhouse')}")
