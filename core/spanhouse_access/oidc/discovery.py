"""The endpoints of a provider (OpenID Connect Discovery 1.0)."""

from collections.abc import Callable
from urllib.parse import urlsplit

import anyio
from pydantic import BaseModel, ValidationError
from spanhouse_runtime.loopback import is_loopback

from spanhouse_access.errors import ProviderError
from spanhouse_access.oidc.transport import Transport

# Short, because this request also shows whether the provider is unavailable before a browser is sent there.
_MAX_AGE = 10_000


class Metadata(BaseModel):
    """The part of a provider's configuration that Spanhouse uses."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    userinfo_endpoint: str | None = None
    scopes_supported: list[str] | None = None
    token_endpoint_auth_methods_supported: list[str] | None = None


class Discovery:
    """Reads the configuration of a provider. Concurrent sign-ins share one request, also if it fails."""

    def __init__(self, issuer: str, transport: Transport, clock: Callable[[], int]) -> None:
        self._issuer = issuer.rstrip("/")
        self._transport = transport
        self._clock = clock
        self._lock = anyio.Lock()
        self._result: Metadata | ProviderError | None = None
        self._read_at = 0

    async def metadata(self) -> Metadata:
        """Return the configuration. Raises ProviderError."""
        async with self._lock:
            if self._result is None or not 0 <= self._clock() - self._read_at < _MAX_AGE:
                try:
                    self._result = await self._read()
                except ProviderError as error:
                    self._result = error
                self._read_at = self._clock()
            if isinstance(self._result, ProviderError):
                raise self._result.with_traceback(None)
            return self._result

    async def _read(self) -> Metadata:
        reply = await self._transport.request(f"{self._issuer}/.well-known/openid-configuration")
        try:
            metadata = Metadata.model_validate(reply.require_document())
        except ValidationError as error:
            raise ProviderError("invalid", f"{reply.url} has no valid {error.errors()[0]['loc'][0]}") from None
        if metadata.issuer.rstrip("/") != self._issuer:
            raise ProviderError("invalid", f"the provider calls itself {metadata.issuer!r:.200}; correct oidc_issuer")
        for url in (metadata.authorization_endpoint, metadata.token_endpoint, metadata.userinfo_endpoint):
            if url is not None and not self._is_encrypted(url):
                raise ProviderError("invalid", f"the provider's endpoint {url!r:.200} is not an https URL")
        return metadata

    def _is_encrypted(self, text: str) -> bool:
        try:
            url = urlsplit(text)
        except ValueError:
            return False
        is_local = url.scheme == "http" and is_loopback(url.hostname) and is_loopback(urlsplit(self._issuer).hostname)
        return bool(url.hostname) and (url.scheme == "https" or is_local)
