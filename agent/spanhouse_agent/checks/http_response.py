"""Reading of an HTTP/1.1 response."""

from __future__ import annotations

import re
import zlib
from contextlib import suppress

import httptools

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import MAX_RESPONSE_BYTES, Connection
from spanhouse_agent.checks.failure import Failure

_CHARSET = re.compile(r"(?:charset|encoding)=[\"']?([\w-]+)", re.IGNORECASE)
# Pages name these character sets, but use the larger ones that browsers take them for.
_SUPERSETS = {"iso-8859-1": "cp1252", "gb2312": "gb18030", "shift_jis": "cp932", "euc-kr": "cp949"}
_COOKIE = re.compile(rb"\s*(([^\x00-\x20\x7f=;]+)=[^\x00-\x1f\x7f;]*)(?:;|$)")
_STREAMS = ("text/event-stream", "multipart/x-mixed-replace")
_GZIP_OR_ZLIB = zlib.MAX_WBITS | 32


class Response:
    """A response, which is also the receiver of the parser's callbacks. status: 0 until all headers have arrived.

    cookies: NAME=VALUE by name, without those that a request cannot carry.
    """

    def __init__(self, method: str) -> None:
        self.status = 0
        self.headers: dict[str, str] = {}
        self.cookies: dict[str, str] = {}
        self.is_cut = False
        self._has_body = method != "HEAD"
        self._is_complete = False
        self._body = bytearray()
        self._remaining = MAX_RESPONSE_BYTES
        self._parser = httptools.HttpResponseParser(self)
        # Browsers accept these deviations, which are common in embedded servers.
        self._parser.set_dangerous_leniencies(
            lenient_optional_cr_before_lf=True,
            lenient_chunked_length=True,
            lenient_spaces_after_chunk_size=True,
            lenient_headers=True,
        )

    async def read_headers(self, connection: Connection, attempt: Attempt) -> None:
        while not self.status:
            if not self._remaining:
                raise Failure("protocol", f"the headers from {attempt.peer} are larger than 1 MiB")
            if not await self._read(connection, attempt):
                raise Failure("closed", f"{attempt.peer} closed the connection without a response")

    async def read_body(self, connection: Connection, attempt: Attempt) -> None:
        """Read to the end. A stream has none, so read it only until it contains the expected text."""
        is_stream = self.headers.get("content-type", "").lower().startswith(_STREAMS)
        while not self._is_complete and self._remaining:
            if is_stream and (not (text := attempt.check.expect.body) or self.contains(text)):
                return
            if not await self._read(connection, attempt):
                if "content-length" in self.headers or "chunked" in self.headers.get("transfer-encoding", "").lower():
                    raise Failure("closed", f"{attempt.peer} closed the connection before the end of the response")
                return
        self.is_cut = not self._is_complete

    def contains(self, text: str) -> bool:
        """Search the body as UTF-8, and in the character set that its header or its beginning declares."""
        body = self._decompress()
        if text in body.decode(errors="replace"):
            return True
        if charset := _CHARSET.search(f"{self.headers.get('content-type', '')} {body[:1024].decode('latin-1')}"):
            with suppress(LookupError, ValueError):
                return text in body.decode(_SUPERSETS.get(charset[1].lower(), charset[1]), errors="replace")
        return False

    def _decompress(self) -> bytes:
        body = bytes(self._body)
        encoding = self.headers.get("content-encoding", "").lower()
        if encoding in ("gzip", "x-gzip", "deflate"):
            try:
                body = zlib.decompressobj(_GZIP_OR_ZLIB).decompress(body, MAX_RESPONSE_BYTES)
            except zlib.error:
                raise Failure("protocol", f"the body is not valid {encoding}") from None
            self.is_cut |= len(body) == MAX_RESPONSE_BYTES
        elif encoding in ("br", "zstd"):
            raise Failure("unsupported", f"the agent cannot decompress {encoding}")
        return body

    async def _read(self, connection: Connection, attempt: Attempt) -> bool:
        data = await connection.receive(min(self._remaining, 64 * 1024))
        self._remaining -= len(data)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade:
            self._is_complete = True
        except httptools.HttpParserError as error:
            if not self._is_complete:
                raise Failure("protocol", f"the response of {attempt.peer} is not valid HTTP: {error}") from None
        return bool(data)

    def on_header(self, name: bytes, value: bytes) -> None:
        if not self.status:
            self.headers[name.decode("latin-1").lower()] = value.decode(errors="surrogateescape").strip()
            if name.lower() == b"set-cookie" and (cookie := _COOKIE.match(value)):
                self.cookies[cookie[2].decode("latin-1")] = cookie[1].decode(errors="surrogateescape").strip()

    def on_headers_complete(self) -> None:
        status = self._parser.get_status_code()
        if self.status:
            return
        if status < 200 and status != 101:  # An interim response, such as Early Hints.
            self.headers.clear()
        else:
            self.status, self._is_complete = status, not self._has_body

    def on_body(self, body: bytes) -> None:
        self._body += body

    def on_message_complete(self) -> None:
        self._is_complete = bool(self.status)
