"""The conventions of Alertmanager's API: names in camel case, times in RFC 3339, and errors as JSON strings."""

from datetime import UTC, datetime, timedelta
from typing import Annotated

from pydantic import BaseModel, BeforeValidator, ConfigDict, PlainSerializer, RootModel, WithJsonSchema
from pydantic.alias_generators import to_camel
from spanhouse_query.interface.endpoints import EndpointAdapter, Parameters, Problem
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_alerting.delivery.message import format_time

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)
_LATEST = (datetime(2262, 1, 1, tzinfo=UTC) - _EPOCH) // _MILLISECOND
"""Later times, with which users mean "forever", do not fit into 64 bits of nanoseconds."""


def _parse_time(value: object) -> int:
    """Convert RFC 3339 to milliseconds. The result is 0 for no time, which programs in Go write as the year 1."""
    if value in (None, ""):
        return 0
    try:
        moment = datetime.fromisoformat(value.upper() if isinstance(value, str) else "")
    except ValueError:
        raise ValueError(f"{value!r:.100} is not a time such as 2026-01-31T12:00:00Z") from None
    return min(_LATEST, max(0, (moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH) // _MILLISECOND))


_SCHEMA = WithJsonSchema({"type": "string", "format": "date-time"})
PostedTime = Annotated[int, BeforeValidator(_parse_time), _SCHEMA]
Time = Annotated[int, PlainSerializer(format_time), _SCHEMA]
# Go writes an empty map as null.
LabelSet = Annotated[dict[str, str], BeforeValidator(lambda labels: {} if labels is None else labels)]


class Message(BaseModel):
    """Base of the bodies of requests and responses. Unknown keys are ignored."""

    model_config = ConfigDict(alias_generator=to_camel, populate_by_name=True, defer_build=True)


class AlertmanagerError(RootModel[str]):
    """The reason for an error."""


class AlertmanagerAdapter(EndpointAdapter):
    """Adapter for HTTP requests to Alertmanager's API, which ignores unknown parameters."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        if self._endpoint.body_model:
            return await self._validate(await self._body_values(request), now)
        return self._parse_known_parameters(request, request.query_params.multi_items(), now)

    def _error_response(self, problem: Problem, request: Request) -> Response:
        body = AlertmanagerError(problem.detail).model_dump_json()
        return Response(body, problem.status, problem.headers, "application/json")
