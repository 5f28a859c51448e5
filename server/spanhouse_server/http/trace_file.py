"""The HTTP endpoint that shows a trace file. It uses the receiver's converters, but no collector and no store."""

import re

from anyio import to_thread
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_collector.errors import PayloadTooLarge, RequestError
from spanhouse_collector.transports.file_reader import read_trace_file
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.middleware import MAX_TRACE_FILE
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import body_too_large, invalid_body
from spanhouse_query.traces.extent import MAX_SPANS
from spanhouse_query.traces.files.answer import TraceFileAnswer, describe_file
from spanhouse_runtime.turns import Turns
from starlette.responses import Response


class TraceFileParameters(Parameters):
    body: bytes = Field(repr=False)
    trace_id: str | None = Field(None, pattern="^[0-9a-f]{32}$", description="Selects one of several traces.")


class TraceFiles:
    """Reads one file at a time, because a file needs many times its size in memory."""

    def __init__(self) -> None:
        self._turns = Turns(1)

    async def view_trace_file(self, context: RequestContext, parameters: TraceFileParameters) -> Response:
        async with self._turns.take():
            return await to_thread.run_sync(_respond, parameters)


def _respond(parameters: TraceFileParameters) -> Response:
    try:
        request, warning = read_trace_file(parameters.body, MAX_TRACE_FILE, MAX_SPANS)
    except RequestError as error:
        reason = re.sub("the (request body|request|body)", "the file", str(error))
        if isinstance(error, PayloadTooLarge):  # its advice is for senders
            raise body_too_large(f"{reason.partition(';')[0]}; split it") from None
        raise invalid_body(reason) from None
    answer = describe_file(request, parameters.trace_id, warning)
    return Response(answer, media_type="application/json")


ENDPOINTS = [
    Endpoint(
        "POST /trace-file",
        TraceFiles.view_trace_file,
        "The traces of a file in any format that the receiver accepts, without storing them",
        Action.READ,
        response_model=TraceFileAnswer,
        error_statuses=(403, 404, 413),
        is_query=False,
        signals=(),
    ),
]
