"""Reading of an HTTP/1.1 response."""

from __future__ import annotations

import asyncio
import re

import httptools

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import MAX_RESPONSE_BYTES, Connection
from spanhouse_agent.checks.decoding import decode, decompress
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.http_body import describe_missing_text

_PROTOCOL = b"HTTP/"
_STATUS_LINE = re.compile(rb"HTTP/\d(?:\.\d)? +([1-9]\d\d)(?!\d)", re.IGNORECASE)
_END_OF_HEAD = re.compile(rb"\n\r?\n")
_FOLD = re.compile(rb"\r?\n[ \t]+")
_STREAMS = ("text/event-stream", "multipart/x-mixed-replace")


class Response:
    """A response, which is also the receiver of the parser's callbacks. status: 0 until all headers have arrived.

    The parser only reads the body, because it rejects headers that browsers ignore.
    cookies: the values of Set-Cookie.
    """

    def __init__(self, method: str, url: str, max_bytes: int | None) -> None:
        self.url = url
        self.status = 0
        self.headers: dict[str, str] = {}
        self.cookies: list[str] = []
        self.is_cut = False
        self._fields: list[tuple[str, str]] = []
        self._has_body = method != "HEAD"
        self._encodings: dict[str, list[str]] = {"content-encoding": [], "transfer-encoding": []}
        self._is_complete = False
        self._length: int | None = None
        self._unparsed, self._body = bytearray(), bytearray()
        self._max_bytes = max_bytes or MAX_RESPONSE_BYTES
        self._remaining = max(self._max_bytes, MAX_RESPONSE_BYTES)  # with the headers
        self._parser = httptools.HttpResponseParser(self)
        # Browsers accept these deviations, which are common in embedded servers.
        self._parser.set_dangerous_leniencies(
            lenient_optional_cr_before_lf=True, lenient_spaces_after_chunk_size=True, lenient_headers=True
        )

    async def read_headers(self, connection: Connection, attempt: Attempt) -> None:
        while not self.status:
            head = await self._read_head(connection, attempt)
            if not (line := _STATUS_LINE.match(head)):
                raise _invalid(attempt, "the first line has no status")
            if (status := int(line[1])) >= 200 or status == 101:  # Others are interim responses, such as Early Hints.
                self._parse_headers(head, attempt)
                self.status = status

    async def read_body(self, connection: Connection, attempt: Attempt) -> None:
        """Read to the end. A stream has none, so read it only until it contains the expected text."""
        if not self._has_body or self.status in (101, 204, 304):
            return
        framing = b"" if self._length is None else b"content-length: %d\r\n" % self._length
        if "chunked" in self.headers.get("transfer-encoding", "").lower():
            framing = b"transfer-encoding: chunked\r\n"
        self._parse_body(b"HTTP/1.1 200 OK\r\n%b\r\n%b" % (framing, bytes(self._unparsed)), attempt)
        is_stream = self.headers.get("content-type", "").lower().startswith(_STREAMS)
        while not self._is_complete and self._remaining:
            if is_stream and await self._has_expected_text(attempt):
                return
            if not (data := await self._receive(connection)):
                if framing:
                    raise Failure("closed", f"{attempt.peer} closed the connection before the end of the response")
                return
            self._parse_body(data, attempt)
            if len(self._body) > MAX_RESPONSE_BYTES:  # Reading from a fast server never waits, and would delay checks.
                await asyncio.sleep(0)
        self.is_cut = not self._is_complete

    @property
    def body_size(self) -> int:
        """The number of bytes before decompression."""
        return len(self._body)

    def combined_header(self, name: str) -> str | None:
        """Return the values of all headers with a lower-case name, with commas between them."""
        values = [value for field_name, value in self._fields if field_name == name]
        return ", ".join(values) if values else None

    def decode_body(self) -> list[str]:
        """Return the body in each character set that it may have, and update `is_cut`."""
        return decode(self.decompress_body(), self.headers.get("content-type", ""))

    def decompress_body(self, *, needs_end: bool = False) -> bytes:
        """Return the bytes of the body, and update `is_cut`."""
        encodings = ",".join(map(",".join, self._encodings.values()))
        body, is_cut = decompress(bytes(self._body), encodings, self._max_bytes, needs_end=needs_end)
        self.is_cut |= is_cut or len(body) > self._max_bytes
        return body

    async def _has_expected_text(self, attempt: Attempt) -> bool:
        if not attempt.check.expect.needs_body:
            return True
        return bool(self._body) and not await describe_missing_text(attempt, self.decode_body())

    async def _receive(self, connection: Connection) -> bytes:
        data = await connection.receive(min(self._remaining, 64 * 1024))
        self._remaining -= len(data)
        return data

    async def _read_head(self, connection: Connection, attempt: Attempt) -> bytes:
        """Return the next status line with its headers."""
        data, searched = self._unparsed, 0
        while True:
            while data[:1].isspace():
                del data[0]
            if not _PROTOCOL.startswith(data[: len(_PROTOCOL)].upper()):
                raise _invalid(attempt, "it does not begin with HTTP/")
            if end := _END_OF_HEAD.search(data, searched):
                head, size = bytes(data[: end.start()]), end.end()
                del data[:size]
                return head
            if not self._remaining or len(data) > MAX_RESPONSE_BYTES:
                raise Failure("protocol", f"the headers from {attempt.peer} are larger than 1 MiB")
            searched = max(0, len(data) - 2)
            if not (received := await self._receive(connection)):
                raise Failure("closed", f"{attempt.peer} closed the connection without a response")
            data += received

    def _parse_headers(self, head: bytes, attempt: Attempt) -> None:
        lengths: set[int] = set()
        for line in _FOLD.sub(b" ", head).split(b"\n")[1:]:
            raw_name, _, value = (part.strip() for part in line.partition(b":"))
            name = raw_name.decode("latin-1").lower()
            self.headers[name] = value.decode(errors="surrogateescape")
            self._fields.append((name, self.headers[name]))
            if name == "set-cookie":
                self.cookies.append(self.headers[name])
            elif name in self._encodings:
                self._encodings[name].append(self.headers[name])
            elif name == "content-length":
                lengths.update(int(text) for text in value.split(b",") if text.strip().isdigit() and len(text) < 20)
        if len(lengths) > 1 and "transfer-encoding" not in self.headers:  # Browsers reject this too.
            raise _invalid(attempt, "it has different values of Content-Length")
        self._length = min(lengths, default=None)

    def _parse_body(self, data: bytes, attempt: Attempt) -> None:
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            if not self._is_complete:
                raise _invalid(attempt, str(error)) from None

    def on_body(self, body: bytes) -> None:
        if not self._is_complete:
            self._body += body

    def on_message_complete(self) -> None:
        self._is_complete = True


def _invalid(attempt: Attempt, reason: str) -> Failure:
    return Failure("protocol", f"the response of {attempt.peer} is not valid HTTP: {reason}")
