"""Reading of complete lines from pipes and files."""

import codecs
import os
import re
import select
import shutil
import stat
import tempfile
import time
from compression import bz2, gzip, lzma, zlib, zstd
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import IO

from spanhouse_cli.line_positions import Position

CHUNK_BYTES = 1 << 20
FLUSH_SECONDS = 0.2
MAX_LINE_BYTES = 1 << 20  # the server stores even less
SIGNATURE_BYTES = 6

# gzip, zstd, bzip2, xz, zip and lz4. A name need not show it: the kubelet compresses into a `.tmp` file.
_COMPRESSED_START = re.compile(rb"\x1f\x8b|\x28\xb5\x2f\xfd|BZh\d1A|\xfd7zXZ|PK\x03\x04|\x04\x22\x4d\x18")
_CODECS = {".gz": gzip, ".zst": zstd, ".bz2": bz2, ".xz": lzma}


class LineSource:
    """Reads an open file or pipe to its end, and holds back a line until it is complete. path: None for stdin."""

    def __init__(self, descriptor: int, path: Path | None = None) -> None:
        self.path = path
        self.has_ended = False
        self._descriptor = descriptor
        self._has_line_feeds = False
        self.position = Position()
        with suppress(OSError):  # a pipe has no position
            skip_hole(descriptor, os.lseek(descriptor, 0, os.SEEK_CUR))

    @property
    def is_finite(self) -> bool:
        """Whether no program adds to what can be read now."""
        if self.has_ended or stat.S_ISREG(os.fstat(self._descriptor).st_mode):
            return True
        poll = select.poll()
        poll.register(self._descriptor, select.POLLHUP)
        return bool(poll.poll(0))

    def read(self) -> list[bytes]:
        """Return the lines that arrive within `FLUSH_SECONDS`, up to about `CHUNK_BYTES`. Raises OSError."""
        deadline, data = time.monotonic() + FLUSH_SECONDS, bytearray()
        while len(data) < CHUNK_BYTES and (seconds := deadline - time.monotonic()) > 0:
            if not select.select([self._descriptor], [], [], seconds)[0]:
                break
            if not (chunk := os.read(self._descriptor, CHUNK_BYTES - len(data))):
                self.has_ended = True
                return self._split(bytes(data)) + self.flush()
            data += chunk
            if not self._has_line_feeds:
                check_encoding(bytes(data[:SIGNATURE_BYTES]))
        return self._split(bytes(data))

    def flush(self) -> list[bytes]:
        """Return the last line, if it has no line break."""
        line, self.position.partial_line = self.position.partial_line, b""
        return [line] if line else []

    def _split(self, data: bytes) -> list[bytes]:
        text = self.position.partial_line + data
        self._has_line_feeds = self._has_line_feeds or b"\n" in data or b"\n" in self.position.last_bytes
        if data and not self._has_line_feeds and b"\r" in text.rstrip(b"\r"):  # a last one may be half of CRLF
            text = text.replace(b"\r", b"\n")
        pieces = [line.lstrip(b"\0")[:MAX_LINE_BYTES] for line in text.split(b"\n")]  # zeros are the rest of a hole
        self.position.partial_line = pieces.pop()
        return pieces


def check_encoding(start: bytes) -> None:
    """Raise OSError if an input with this start is compressed or UTF-16."""
    if _COMPRESSED_START.match(start):
        raise OSError("it is compressed; use a pipe, such as `zcat FILE | spanhouse send-logs`")
    if start.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise OSError("it is UTF-16; convert it with `iconv -f UTF-16 -t UTF-8`")


def decompress(path: Path) -> IO[bytes] | None:
    """Return a temporary file with the content and the time of a compressed one, or None if that is not possible."""
    if codec := _CODECS.get(path.suffix):
        with suppress(OSError, EOFError, zlib.error, lzma.LZMAError, zstd.ZstdError), ExitStack() as cleanup:
            content = cleanup.enter_context(tempfile.TemporaryFile())
            with codec.open(path) as source:
                shutil.copyfileobj(source, content)
            content.flush()
            modified_at = path.stat().st_mtime_ns
            os.utime(content.fileno(), ns=(modified_at, modified_at))
            cleanup.pop_all()
            return content
    return None


def skip_hole(descriptor: int, offset: int) -> int:
    """Move to the next data, and return its offset. A writer that ignores a truncation leaves a hole of zeros."""
    with suppress(OSError):  # no data follows
        return os.lseek(descriptor, offset, os.SEEK_DATA)
    return offset
