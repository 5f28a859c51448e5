"""The tools as a server of the official SDK, over HTTP and over standard input and output."""

from collections.abc import Awaitable, Callable, Mapping
from importlib.metadata import version
from typing import Any

import anyio
from mcp import MCPError, types
from mcp.server import Server
from mcp.server.stdio import stdio_server
from mcp.server.streamable_http_manager import StreamableHTTPSessionManager
from starlette.responses import Response
from starlette.types import Message

from spanhouse_query.mcp.catalogue import INSTRUCTIONS, TOOLS, ToolResult, select_tools

type CallTool = Callable[[str, dict[str, Any]], Awaitable[ToolResult]]

_VERSION = version("spanhouse")
_READ_ONLY = types.ToolAnnotations(read_only_hint=True)
_DEFINITIONS = [
    types.Tool(name=name, description=tool.description, input_schema=tool.schema(), annotations=_READ_ONLY)
    for name, tool in TOOLS.items()
]


async def answer_http(call: CallTool, request_headers: Mapping[str, str], body: bytes, *, has_sql: bool) -> Response:
    """Answer one message of an admitted client. The server keeps no state, so each request has its own."""
    request: list[Message] = [{"type": "http.request", "body": body}]
    response: list[Message] = []

    async def receive() -> Message:
        if not request:
            await anyio.sleep_forever()  # the middleware cancels the request if its client disconnects
        return request.pop()

    async def send(message: Message) -> None:
        response.append(message)

    fields = {"accept": "*/*", **request_headers}  # the SDK refuses a request without this optional header
    headers = [(name.encode("latin-1"), value.encode("latin-1")) for name, value in fields.items()]
    scope = {"type": "http", "method": "POST", "path": "/mcp", "query_string": b"", "headers": headers}
    transport = StreamableHTTPSessionManager(_create_server(call, has_sql=has_sql), json_response=True, stateless=True)
    async with transport.run():
        await transport.handle_request(scope, receive, send)
    start, *parts = response
    return Response(b"".join(part.get("body", b"") for part in parts), start["status"], media_type="application/json")


async def serve_stdio(call: CallTool, *, has_sql: bool) -> None:
    """Answer messages until the standard input ends."""
    server = _create_server(call, has_sql=has_sql)
    async with stdio_server() as (reader, writer):
        await server.run(reader, writer, server.create_initialization_options())


def _create_server(call: CallTool, *, has_sql: bool) -> Server:
    tools = select_tools(has_sql=has_sql)

    async def list_tools(_context: object, _parameters: object) -> types.ListToolsResult:
        return types.ListToolsResult(tools=[definition for definition in _DEFINITIONS if definition.name in tools])

    async def run_tool(_context: object, request: types.CallToolRequestParams) -> types.CallToolResult:
        if request.name not in tools:
            raise MCPError(types.INVALID_PARAMS, f"unknown tool {request.name!r:.80}: use one of {', '.join(tools)}")
        text, is_error = await call(request.name, request.arguments or {})
        return types.CallToolResult(content=[types.TextContent(text=text)], is_error=is_error)

    server = Server(
        "spanhouse", version=_VERSION, instructions=INSTRUCTIONS, on_list_tools=list_tools, on_call_tool=run_tool
    )
    server.middleware.clear()  # its tracing would record each request a second time
    return server
