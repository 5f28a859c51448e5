"""The operations of the API, as tools call them."""

from typing import Any, cast
from urllib.parse import urlencode

import orjson
from pydantic import BaseModel
from spanhouse_access.roles import Action
from spanhouse_storage.tenant import DEFAULT_TENANT
from starlette.responses import Response, StreamingResponse

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.mcp.text import MAX_FILTER_LENGTH, instant, period, quote
from spanhouse_query.traces.extent import locate_trace

_MAX_QUERY_LENGTH = 600


class Source:
    """Reads with the credentials, the tenant and the limits of one request.

    notes: sentences about data that the answers lack, one for each reason.
    """

    def __init__(self, operations: Operations, context: RequestContext) -> None:
        self._operations = operations
        self._context = context
        self.now = context.reader.now
        self.spans_start = context.reader.spans_start
        self.notes: dict[str, str] = {}

    def has(self, operation: str) -> bool:
        """Return whether an operation exists and only reads."""
        return any(endpoint.name == operation and endpoint.permission is Action.READ for endpoint in self._operations)

    async def get(self, operation: str, /, **parameters: object) -> Any:
        """Return the JSON answer of an operation. Empty parameters are left out."""
        if not self.has(operation):
            raise LookupError(f"tools cannot call {operation}")
        values = {name: value for name, value in parameters.items() if value != ""}
        values["tenant"] = self._context.reader.tenant
        answer = await self._operations.call(operation, values, self._context.origin)
        if isinstance(answer, StreamingResponse):
            chunks: list[Any] = [chunk async for chunk in answer.body_iterator]
            document = orjson.loads(b"".join(chunks))
        elif isinstance(answer, BaseModel):
            document = answer.model_dump(mode="json", by_alias=True)
        else:
            document = orjson.loads(answer.body)
        meta = document.get("meta", {})
        if kept_from := meta.get("kept_from"):
            note = f"Raw data from before {instant(kept_from)} has expired."
            self.notes["expiry"] = max(note, self.notes.get("expiry", ""))  # each operation has its own time
        if complete_until := meta.get("complete_until"):
            self.notes["unstored"] = f"Data that has arrived since {instant(complete_until)} may not be stored yet."
        if damage := meta.get("damage"):
            self.notes["damage"] = damage["message"]
        for hint in meta.get("hints") or []:
            suggestions = " or ".join(quote(text, MAX_FILTER_LENGTH) for text in hint["suggestions"])
            advice = f" Try {hint['parameter']}={suggestions}." if suggestions else ""
            self.notes[hint["message"]] = f"Hint: {quote(hint['message'])}.{advice}"
        if meta.get("sampling"):
            self.notes["sampling"] = "Spans were sampled, so the figures of requests and calls are estimates."
        if left_out := meta.get("left_out"):
            self.notes["backlog"] = f"The calls {period(left_out)} are not counted yet."
        if estimated := meta.get("estimated"):
            self.notes["estimate"] = f"The calls {period(estimated)} are estimates, and rare ones may be missing."
        if searched_until := document.get("searched_until"):
            self.notes["timeout"] = (
                f"The search of logs is unfinished: it came only to {instant(searched_until)} within its time limit, "
                "so more records may match. Call search_logs for the rest of the time range."
            )
        return document

    async def run_sql(self, request: dict[str, str]) -> Any:
        """Return the JSON answer to a statement. Unlike other operations, this needs the role of an admin."""
        values = {"body": request, "tenant": self._context.reader.tenant}
        response = cast(Response, await self._operations.call("run_sql", values, self._context.origin))
        return orjson.loads(response.body)

    async def find_trace_range(self, trace_id: str) -> dict[str, str]:
        """Return `from` and `to` for the spans of a trace. With a wrong clock, they are not the reported times."""
        extent = await locate_trace(self._context.reader, trace_id)
        return {"from": str(extent.first), "to": str(extent.last + 1)}

    def link(self, path: str, /, **parameters: str | list[str]) -> str:
        """Return the address of a page in the web UI. It leaves out a very long filter."""
        origin, tenant = self._context.origin, self._context.reader.tenant
        base = origin.config.public_url or f"{'https' if origin.is_https else 'http'}://{origin.host}"
        parameters["tenant"] = "" if tenant == DEFAULT_TENANT else tenant
        pairs = (urlencode({name: value}, doseq=True) for name, value in parameters.items() if value)
        query = "&".join(pair for pair in pairs if len(pair) <= _MAX_QUERY_LENGTH)
        return f"{base.rstrip('/')}{path}?{query}".removesuffix("?")
