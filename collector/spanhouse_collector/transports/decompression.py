"""Decompression of request bodies, with a limit on the decompressed size."""

from collections.abc import Callable
from compression import zstd
from typing import Protocol

from isal import isal_zlib
from spanhouse_runtime.varint import decode_varint

from spanhouse_collector.errors import MalformedRequest, PayloadTooLarge, RequestError, UnsupportedMediaType

ENCODINGS = ("identity", "gzip", "zstd")

_GZIP_WINDOW_BITS = 31  # zlib's value for data with gzip's header and trailer
# A body may have several compressed members in a row. Each copies the rest of the body, which takes quadratic time.
_MAX_MEMBERS = 256
# The window that every zstd frame may use (8 MiB in RFC 9659). Data that was compressed in one piece uses a window of
# its whole size.
_MIN_WINDOW_LOG = 23
_NOT_SNAPPY = "the body is not in the block format of snappy"


class _Decompressor(Protocol):
    """Interface of the gzip and zstd decompressors, for one compressed stream. A body may have several."""

    @property
    def eof(self) -> bool: ...
    @property
    def unused_data(self) -> bytes: ...
    def decompress(self, data: bytes, max_length: int) -> bytes: ...


def decompress(body: bytes, encoding: str, limit: int) -> bytes:
    """Decompress a request body. encoding: value of the Content-Encoding header.

    Raises PayloadTooLarge before the result exceeds `limit` bytes, MalformedRequest for invalid data, and
    UnsupportedMediaType.
    """
    if encoding in ("", "identity"):
        return body
    try:
        if encoding in ("gzip", "x-gzip"):
            return _decompress_members(body, "gzip", limit, lambda: isal_zlib.decompressobj(_GZIP_WINDOW_BITS))
        if encoding == "zstd":
            window_log = max(_MIN_WINDOW_LOG, (limit - 1).bit_length())
            options: dict[int, int] = {zstd.DecompressionParameter.window_log_max: window_log}
            return _decompress_members(body, "zstd", limit, lambda: zstd.ZstdDecompressor(options=options))
    except isal_zlib.error as error:  # type: ignore[misc]  # its stub declares the class as an instance
        raise MalformedRequest(f"the body is not gzip: {error}") from error
    except zstd.ZstdError as error:
        raise _zstd_error(body, limit, error) from error
    message = f"content encoding {encoding!r:.40} is not supported; allowed: {', '.join(ENCODINGS)}"
    if encoding == "snappy":
        message += "; for Prometheus remote write, use the path /v1/prometheus/write, and for Loki /loki/api/v1/push"
    raise UnsupportedMediaType(message)


def snappy_size(body: bytes, limit: int) -> int:
    """Return the size that a snappy block declares for its content. Raises PayloadTooLarge or MalformedRequest."""
    try:
        size, _ = decode_varint(body, 0)
    except ValueError as error:
        raise MalformedRequest(f"{_NOT_SNAPPY}: {error}") from error
    if size > limit:
        raise too_large(limit, " after decompression")
    return size


def decompress_snappy(body: bytes) -> bytes:
    """Decompress a block that `snappy_size` has checked. Raises MalformedRequest."""
    import cramjam

    try:
        return bytes(cramjam.snappy.decompress_raw(body))
    except cramjam.DecompressionError as error:
        raise MalformedRequest(f"{_NOT_SNAPPY}: {error}") from error


def too_large(limit: int, where: str = "") -> PayloadTooLarge:
    """Return the error for a request body that is larger than the option `max_body` allows."""
    return PayloadTooLarge(
        f"the request body is larger than {limit} bytes{where}; send smaller batches or raise max_body"
    )


def _decompress_members(body: bytes, name: str, limit: int, create: Callable[[], _Decompressor]) -> bytes:
    members: list[bytes] = []
    remaining = limit
    while body:
        if len(members) == _MAX_MEMBERS:
            raise MalformedRequest(f"the {name} body has more than {_MAX_MEMBERS} parts")
        decompressor = create()
        member = decompressor.decompress(body, remaining + 1)
        remaining -= len(member)
        if remaining < 0:
            raise too_large(limit, " after decompression")
        if not decompressor.eof:
            raise MalformedRequest(f"the {name} body is cut off")
        members.append(member)
        body = decompressor.unused_data
    return members[0] if len(members) == 1 else b"".join(members)


def _zstd_error(body: bytes, limit: int, error: zstd.ZstdError) -> RequestError:
    """Return PayloadTooLarge if the declared size of a body is above the limit, otherwise MalformedRequest."""
    try:
        declared_size = zstd.get_frame_info(body).decompressed_size
    except zstd.ZstdError:
        declared_size = None
    if declared_size is not None and declared_size > limit:
        return too_large(limit, " after decompression")
    return MalformedRequest(f"the body is not zstd: {error}")
