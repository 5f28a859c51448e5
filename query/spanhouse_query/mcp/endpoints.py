"""The endpoint /mcp. It imports the SDK with its first request, because that takes over a second and 30 MB."""

from collections.abc import Callable
from functools import partial
from importlib import import_module

from anyio import to_thread
from pydantic import PrivateAttr
from spanhouse_access.errors import Forbidden
from spanhouse_access.roles import Action
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.http_api.adapter import EndpointAdapter
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.http_api.parameters import LinkParameters, Parameters


class McpParameters(LinkParameters):
    _message: bytes = PrivateAttr(b"")
    _on_store_error: Callable[[str], None] = PrivateAttr()


class _McpAdapter(EndpointAdapter):
    """Leaves the body to the SDK, which reports an invalid one as an error of the protocol."""

    async def _parse_parameters(self, request: Request, now: int) -> Parameters:
        parameters = await super()._parse_parameters(request, now)
        assert isinstance(parameters, McpParameters)  # noqa: S101
        parameters._message = await request.body()
        parameters._on_store_error = self._on_store_error  # errors of tools are results, and do not reach `handle`
        return parameters


async def mcp(operations: Operations, context: RequestContext, parameters: McpParameters) -> Response:
    if context.origin.is_from_foreign_page:  # the protocol requires this for reads too
        raise Forbidden("the request came from a web page of another origin")
    await to_thread.run_sync(import_module, "spanhouse_query.mcp.protocol")
    from spanhouse_query.mcp.catalogue import call_tool
    from spanhouse_query.mcp.protocol import answer_http

    call = partial(call_tool, operations, context, parameters._on_store_error)
    return await answer_http(call, context.origin.headers, parameters._message, has_sql=context.settings.has_sql_tool)


ENDPOINTS = [
    Endpoint(
        "POST /mcp",
        mcp,
        "Tools for coding agents, in the Model Context Protocol",
        Action.READ,
        prefix="",
        adapter=_McpAdapter,
        signals=(),  # the tools call other operations
        media_types={"application/json": {"type": "object"}},
    )
]
