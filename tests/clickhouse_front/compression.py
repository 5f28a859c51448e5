"""HTTP compression of request bodies (`Content-Encoding`) and responses (`Accept-Encoding`)."""

import gzip
import io
import shutil
import tempfile
import zlib
from contextlib import suppress
from typing import IO, Protocol, cast

from compression import zstd

with suppress(ImportError):  # the driver neither installs nor requests it
    import lz4.frame

from tests.clickhouse_front.errors import CANNOT_DECOMPRESS, NOT_IMPLEMENTED, QueryError

SPOOL_BYTES = 1 << 20
_PREFERENCE = ("zstd", "lz4", "gzip", "deflate")  # the server's order, without brotli


class Encoder(Protocol):
    """An incremental compressor."""

    def compress(self, data: bytes) -> bytes: ...

    def flush(self) -> bytes: ...


class Identity:
    """An encoder without compression."""

    def compress(self, data: bytes) -> bytes:
        return data

    def flush(self) -> bytes:
        return b""


class Lz4Frame:
    """An encoder for one LZ4 frame. Its header is written with the first data."""

    def __init__(self) -> None:
        self._frame = lz4.frame.LZ4FrameCompressor()
        self._header = self._frame.begin()

    def compress(self, data: bytes) -> bytes:
        header, self._header = self._header, b""
        return cast("bytes", header + self._frame.compress(data))

    def flush(self) -> bytes:
        return cast("bytes", self._header + self._frame.flush())


def negotiate(accept_encoding: str) -> str | None:
    """Choose the encoding for an `Accept-Encoding` header like a server. Return None for no compression."""
    return next((name for name in _PREFERENCE if name in accept_encoding), None)


def encoder(name: str | None) -> Encoder:
    """Create an encoder for a result of `negotiate`."""
    if name == "zstd":
        return zstd.ZstdCompressor()
    if name == "lz4":
        return Lz4Frame()
    if name in ("gzip", "deflate"):
        return zlib.compressobj(wbits=31 if name == "gzip" else 15)
    return Identity()


def decompress(body: IO[bytes], encoding: str) -> IO[bytes]:
    """Return the decompressed body, rewound. Raises QueryError for unknown encodings and corrupt data."""
    body.seek(0)
    if encoding in ("", "identity"):
        return body
    plain = tempfile.SpooledTemporaryFile(SPOOL_BYTES)  # noqa: SIM115 - returned to the caller
    try:
        shutil.copyfileobj(_reader(body, encoding), plain)
    except (EOFError, OSError, RuntimeError, zlib.error, zstd.ZstdError) as error:
        raise QueryError.create(
            CANNOT_DECOMPRESS, "CANNOT_DECOMPRESS", f"Cannot decompress {encoding}: {error}"
        ) from error
    plain.seek(0)
    return plain


def _reader(body: IO[bytes], encoding: str) -> IO[bytes]:
    if encoding == "gzip":
        return cast("IO[bytes]", gzip.GzipFile(fileobj=body, mode="rb"))
    if encoding == "zstd":
        return cast("IO[bytes]", zstd.ZstdFile(body))
    if encoding == "lz4":
        return cast("IO[bytes]", lz4.frame.LZ4FrameFile(body))
    if encoding == "deflate":
        return io.BytesIO(zlib.decompress(body.read()))
    raise QueryError.create(NOT_IMPLEMENTED, "NOT_IMPLEMENTED", f"Unknown compression method {encoding}")
