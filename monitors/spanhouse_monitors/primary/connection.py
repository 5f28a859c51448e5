"""The HTTP connection to another member. It stays open, because a candidate has only a second to collect votes."""

import anyio
from spanhouse_runtime.http_client import ResponseTooLarge, TlsFactory, create_async_client, describe_failure, fetch
lazy import httpx2

PATH = "/group/vote"
CONFIGURATION_PATH = "/group/configuration"
MAX_BODY_BYTES = 16 << 20
_TIMEOUT_SECONDS = 4.0


class MemberError(Exception):
    """Raised if a member does not answer a request, or rejects it."""


class Connection:
    """Sends one request at a time. tls: function that returns the current configuration for `https`."""

    def __init__(self, url: str, key: str, tls: TlsFactory, path: str = PATH) -> None:
        self._url = url + path
        self._tls = tls
        self._headers = {"Authorization": f"Bearer {key}", "Content-Type": "application/json"}
        self._client: httpx2.AsyncClient | None = None

    async def post(self, body: bytes, seconds: float | None = None) -> bytes:
        """Return the body of the response. Raises MemberError."""
        seconds = seconds or _TIMEOUT_SECONDS
        try:
            client = self._client = self._client or create_async_client(self._url, tls=self._tls)
            with anyio.fail_after(seconds):
                status, reply = await fetch(
                    client, "POST", self._url, MAX_BODY_BYTES, content=body, headers=self._headers
                )
        except TimeoutError:
            problem = f"no response within {seconds:g} s"
        except ResponseTooLarge:
            problem = "its response is too large"
        except httpx2.ReadError, httpx2.RemoteProtocolError:
            problem = "it closed the connection; it may require TLS or a client certificate"
        except (httpx2.HTTPError, OSError) as error:
            problem = describe_failure(error)
        else:
            if status == 200:
                return reply
            problem = f"status {status}: {' '.join(reply[:400].decode(errors='replace').split())}"
        await self.close()  # the next request uses the current certificates
        raise MemberError(problem)

    async def close(self) -> None:
        client, self._client = self._client, None
        if client:
            await client.aclose()
