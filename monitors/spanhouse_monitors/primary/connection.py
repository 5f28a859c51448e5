"""The HTTP connection to another member. It stays open, because a candidate has only a second to collect votes."""

import asyncio
import ssl
from collections.abc import Callable
from urllib.parse import urlsplit

import httptools

PATH = "/group/vote"
CONFIGURATION_PATH = "/group/configuration"
MAX_BODY_BYTES = 16 << 20
_TIMEOUT_SECONDS = 4.0


class MemberError(Exception):
    """Raised if a member does not answer a request, or rejects it."""


class _Response:
    def __init__(self) -> None:
        self.parser = httptools.HttpResponseParser(self)
        self.body = bytearray()
        self.is_complete = self.keeps_alive = False

    def on_body(self, data: bytes) -> None:
        self.body += data

    def on_message_complete(self) -> None:
        self.is_complete, self.keeps_alive = True, self.parser.should_keep_alive()


class Connection:
    """Sends one request at a time. tls: function that returns the current configuration for `https`."""

    def __init__(self, url: str, key: str, tls: Callable[[], ssl.SSLContext], path: str = PATH) -> None:
        self._url = parts = urlsplit(url)
        self._tls = tls
        self._head = (
            f"POST {parts.path}{path} HTTP/1.1\r\nHost: {parts.netloc}\r\nAuthorization: Bearer {key}\r\n"
            "Content-Type: application/json\r\n"
        )
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def post(self, body: bytes, seconds: float | None = None) -> bytes:
        """Return the body of the response. Raises MemberError."""
        response, seconds = _Response(), seconds or _TIMEOUT_SECONDS
        try:
            async with asyncio.timeout(seconds):
                await self._exchange(body, response)
        except TimeoutError as error:
            raise MemberError(f"no response within {seconds:g} s") from error
        except ConnectionRefusedError as error:
            raise MemberError("it refuses the connection") from error
        except (OSError, httptools.HttpParserError) as error:
            raise MemberError(f"{type(error).__name__}: {error}") from error
        finally:
            if not response.keeps_alive:
                self.close()
        if (status := response.parser.get_status_code()) != 200:
            raise MemberError(f"status {status}: {' '.join(response.body[:400].decode(errors='replace').split())}")
        return bytes(response.body)

    def close(self) -> None:
        if self._streams:
            self._streams[1].transport.abort()
        self._streams = None

    async def _exchange(self, body: bytes, response: _Response) -> None:
        if self._streams is None or self._streams[0].at_eof():
            self.close()
            tls = self._tls() if self._url.scheme == "https" else None
            port = self._url.port or (443 if tls else 80)
            self._streams = await asyncio.open_connection(self._url.hostname, port, ssl=tls)
        reader, writer = self._streams
        writer.write(f"{self._head}Content-Length: {len(body)}\r\n\r\n".encode() + body)
        while not response.is_complete:
            if not (data := await reader.read(1 << 16)):
                raise MemberError("it closed the connection; it may require TLS or a client certificate")
            response.parser.feed_data(data)
            if len(response.body) > MAX_BODY_BYTES:
                raise MemberError("its response is too large")
