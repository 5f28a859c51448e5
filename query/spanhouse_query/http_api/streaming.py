"""Responses that are sent while they are generated."""

from collections.abc import AsyncIterator, Mapping

from spanhouse_runtime.turns import for_current_tenant
from starlette.responses import Response, StreamingResponse

_MIN_STREAMED_BYTES = 1 << 19


async def stream_response(
    chunks: AsyncIterator[bytes],
    media_type: str = "application/json",
    headers: Mapping[str, str] | None = None,
    *,
    min_streamed_bytes: int = _MIN_STREAMED_BYTES,
) -> Response:
    """Return a response after its first chunks are generated, so that an early error has its own status.

    A short response is sent at once, which saves the tasks of a stream.
    """
    start = bytearray()
    async for chunk in chunks:
        start += chunk
        if len(start) >= min_streamed_bytes:
            break
    else:
        return Response(bytes(start), headers=headers, media_type=media_type)

    async def content() -> AsyncIterator[bytes]:
        yield bytes(start)
        async for chunk in chunks:
            yield chunk

    return StreamingResponse(for_current_tenant(content()), headers=headers, media_type=media_type)


async def wrap_in_object(name: str, chunks: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    """Generate a JSON object with a single member. name: name of the member. chunks: parts of its JSON value."""
    prefix = b'{"%b":' % name.encode()  # sent with the first chunk, see `stream_response`
    async for chunk in chunks:
        yield prefix + chunk
        prefix = b""
    yield b"}"
