"""HTTP requests to the provider. Redirects are not followed, so secrets go only to the addresses that it names."""

import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import unquote, urlencode
from urllib.request import getproxies_environment

import anyio
import orjson
import urllib3
from anyio import to_thread
from spanhouse_client.proxies import is_direct
from urllib3.util import parse_url

from spanhouse_access.errors import ProviderError

_MAX_SECONDS = 10
_MAX_BYTES = 1 << 20
_MAX_THREADS = 16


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
    """Sends requests in threads of its own, so that a slow provider delays nothing else."""

    def __init__(self) -> None:
        self._threads = anyio.CapacityLimiter(_MAX_THREADS)

    async def request(self, url: str, *, authorization: str = "", form: Mapping[str, str] | None = None) -> Reply:
        """POST a form, or GET without one. Raises ProviderError if no complete response arrives."""
        headers = {"Accept": "application/json", "User-Agent": "Spanhouse"}
        if authorization:
            headers["Authorization"] = authorization
        if form:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        body = urlencode(form) if form else None
        try:
            with anyio.fail_after(_MAX_SECONDS):
                return await to_thread.run_sync(
                    _send, url, headers, body, abandon_on_cancel=True, limiter=self._threads
                )
        except TimeoutError:
            raise ProviderError("unavailable", f"{url} has not answered within {_MAX_SECONDS} s") from None
        except (urllib3.exceptions.HTTPError, OSError) as error:
            raise ProviderError("unavailable", f"cannot reach {url}: {error}") from None


def parse_object(text: bytes) -> dict[str, Any] | None:
    """Return a JSON object, or None for anything else."""
    try:
        document = orjson.loads(text)
    except orjson.JSONDecodeError:
        return None
    return document if isinstance(document, dict) else None


def _send(url: str, headers: Mapping[str, str], body: str | None) -> Reply:
    deadline, content = time.monotonic() + _MAX_SECONDS, bytearray()
    options: dict[str, Any] = {"timeout": _MAX_SECONDS, "retries": False, "redirect": False, "preload_content": False}
    with (
        _create_pool(url) as pool,
        pool.urlopen("POST" if body else "GET", url, body=body, headers=headers, **options) as response,
    ):
        while chunk := response.read1(_MAX_BYTES, decode_content=False):
            content += chunk
            if len(content) > _MAX_BYTES:
                raise ProviderError("invalid", f"the response of {url} is larger than 1 MiB")
            if time.monotonic() > deadline:
                raise TimeoutError
        return Reply(url, response.status, parse_object(bytes(content)))


def _create_pool(url: str) -> urllib3.PoolManager:
    address = getproxies_environment().get("https")
    if not address or is_direct(url):
        return urllib3.PoolManager()
    try:
        proxy = parse_url(address if "://" in address else f"http://{address}")
    except ValueError:  # its message would quote the password
        raise ProviderError("invalid", "the environment variable https_proxy is not a valid URL") from None
    credentials = unquote(proxy.auth) if proxy.auth else None
    headers = urllib3.make_headers(proxy_basic_auth=credentials, proxy_basic_auth_encoding="utf-8")
    return urllib3.ProxyManager(f"{proxy.scheme}://{proxy.netloc}", proxy_headers=headers)
