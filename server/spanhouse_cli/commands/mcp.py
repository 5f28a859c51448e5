"""The command `spanhouse mcp`, which gives a coding agent the tools of a running Spanhouse."""

from dataclasses import replace
from functools import partial
from typing import Any

import click

from spanhouse_cli.api import Api, with_api
from spanhouse_cli.flags import GroupedCommand
from spanhouse_cli.running_server import find_server

EXAMPLES = """
spanhouse mcp
spanhouse mcp --url https://spanhouse.example --tenant shop
"""


@click.command(cls=GroupedCommand, epilog=EXAMPLES)
@with_api
@click.option("--sql", "has_sql", is_flag=True, help="Offer SQL too. The server needs the option `mcp: sql`.")
def mcp(api: Api, has_sql: bool) -> None:
    """Serve read-only tools to a coding agent.

    The agent starts this command, and speaks the Model Context Protocol (MCP) on its standard input and output. Each
    call goes to the running Spanhouse, with the token in SPANHOUSE_TOKEN if that is set.
    """
    import anyio
    from spanhouse_query.mcp.catalogue import ToolResult
    from spanhouse_query.mcp.protocol import serve_stdio

    api = replace(api, find=partial(find_server, prefers_token=True))

    async def forward(name: str, arguments: dict[str, Any]) -> ToolResult:
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
        try:
            answer = await anyio.to_thread.run_sync(api.request, "/mcp", message, abandon_on_cancel=True)
        except click.ClickException as error:
            return ToolResult(error.format_message(), is_error=True)
        if "error" in answer:
            return ToolResult(answer["error"]["message"], is_error=True)
        return ToolResult(answer["result"]["content"][0]["text"], answer["result"].get("isError", False))

    anyio.run(partial(serve_stdio, forward, has_sql=has_sql))
