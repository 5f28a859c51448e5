"""Indents JSON for the parameter `prettyPrint`, without holding a long answer in memory."""

import re
from collections.abc import AsyncIterator
from typing import cast

from anyio import to_thread
from starlette.responses import Response, StreamingResponse

_STRING_OR_PUNCTUATION = re.compile(rb'"(?:[^"\\]++|\\.)*+"|\[\]|\{\}|[\[\]{},:]')


def indent_response(response: Response) -> Response:
    """Indent JSON that has no spaces. The chunks of a stream must not end within a string."""
    indenter = _Indenter()

    async def content() -> AsyncIterator[bytes]:
        if isinstance(response, StreamingResponse):
            async for chunk in response.body_iterator:
                yield await to_thread.run_sync(indenter.indent, cast(bytes, chunk))
        else:
            yield await to_thread.run_sync(indenter.indent, bytes(response.body))

    headers = {name: value for name, value in response.headers.items() if name != "content-length"}
    return StreamingResponse(content(), response.status_code, headers)


class _Indenter:
    def __init__(self) -> None:
        self._depth = 0

    def indent(self, chunk: bytes) -> bytes:
        return _STRING_OR_PUNCTUATION.sub(self._add_spaces, chunk)

    def _add_spaces(self, match: re.Match[bytes]) -> bytes:
        match token := match[0]:
            case b"{" | b"[":
                self._depth += 1
                return token + self._line_break()
            case b"}" | b"]":
                self._depth -= 1
                return self._line_break() + token
            case b",":
                return token + self._line_break()
            case b":":
                return b": "
        return token

    def _line_break(self) -> bytes:
        return b"\n" + b"    " * self._depth
