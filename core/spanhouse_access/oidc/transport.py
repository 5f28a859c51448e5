"""HTTP requests to the provider. Redirects are not followed, so secrets go only to the addresses that it names."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import anyio
import httpx2
import orjson
from spanhouse_runtime.http_client import (
    InvalidProxy,
    ResponseTooLarge,
    create_async_client,
    describe_failure,
    fetch,
    proxy_from_environment,
)

from spanhouse_access.errors import ProviderError

_MAX_SECONDS = 10
_MAX_BYTES = 1 << 20
_MAX_CONNECTIONS = 16
_HEADERS = {"Accept": "application/json"}


@dataclass(frozen=True, slots=True)
class Reply:
    """A response. document: its body, or None if that is not a JSON object."""

    url: str
    status: int
    document: dict[str, Any] | None

    @property
    def error(self) -> object:
        """The error code of OAuth, if there is one."""
        return (self.document or {}).get("error")

    def require_document(self) -> dict[str, Any]:
        """Return the body of a successful response. Raises ProviderError."""
        if self.status == 200 and self.document is not None and not self.error:
            return self.document
        if self.document and self.error:
            detail = f": {self.error!r:.80} {self.document.get('error_description', '')!r:.300}"
        else:
            detail = "; redirects are not followed" if 300 <= self.status < 400 else " without the expected JSON"
        is_unavailable = self.status >= 500 or self.status in (408, 429)
        raise ProviderError(
            "unavailable" if is_unavailable else "expired" if self.error == "invalid_grant" else "invalid",
            f"{self.url} has answered {self.status}{detail}",
        )


class Transport:
    """Sends few requests at a time, because anybody can cause them."""

    def __init__(self) -> None:
        self._connections = anyio.Semaphore(_MAX_CONNECTIONS)

    async def request(
        self, url: str, *, auth: httpx2.Auth | None = None, form: Mapping[str, str] | None = None
    ) -> Reply:
        """POST a form, or GET without one. Raises ProviderError if no complete response arrives."""
        method, proxy = "POST" if form else "GET", proxy_from_environment(url, "https")
        try:
            with anyio.fail_after(_MAX_SECONDS):
                # In a thread, because loading the system's certificates would block the event loop.
                async with self._connections, await asyncio.to_thread(create_async_client, url, proxy=proxy) as client:
                    status, body = await fetch(client, method, url, _MAX_BYTES, auth=auth, data=form, headers=_HEADERS)
        except InvalidProxy:
            raise ProviderError("invalid", "the environment variable https_proxy is not a valid URL") from None
        except ResponseTooLarge:
            raise ProviderError("invalid", f"the response of {url} is larger than 1 MiB") from None
        except TimeoutError:
            raise ProviderError("unavailable", f"{url} has not answered within {_MAX_SECONDS} s") from None
        except (httpx2.HTTPError, httpx2.InvalidURL, OSError) as error:
            raise ProviderError("unavailable", f"cannot reach {url}: {describe_failure(error)}") from None
        return Reply(url, status, parse_object(body))


def parse_object(text: bytes) -> dict[str, Any] | None:
    """Return a JSON object, or None for anything else."""
    try:
        document = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    return document if isinstance(document, dict) else None
