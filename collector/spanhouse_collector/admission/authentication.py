"""Authentication of telemetry senders, which also determines the tenant that their data belongs to."""

from __future__ import annotations

import hashlib
import secrets

from spanhouse_storage import tenant

from spanhouse_collector.admission.api_keys import ApiKeyFile
from spanhouse_collector.errors import Forbidden, MalformedRequest, Unauthenticated

# Header names, in lower case as in gRPC metadata.
AUTHORIZATION = "authorization"
TENANT_HEADER = tenant.TENANT_HEADER.lower()


class Authenticator:
    """Determines the tenant of a request from its API key, or from the tenant header if no API keys are configured."""

    def __init__(self, keys: ApiKeyFile | None) -> None:
        self._keys = keys
        self._issued_keys: dict[bytes, str] = {}

    def issue_key(self, tenant: str) -> str:
        """Return a new API key that is valid until this process ends."""
        key = secrets.token_urlsafe(32)
        self._issued_keys[_digest(key)] = tenant
        return key

    def authenticate(self, authorization: str | None, tenant_header: str | None) -> str:
        """Return the tenant of a request with these headers.

        Raises Unauthenticated without a valid API key, Forbidden if it belongs to another tenant than the header names,
        and MalformedRequest for an invalid tenant name.
        """
        if self._keys is None:
            return _parse_tenant(tenant_header)
        scheme, _, key = (authorization or "").partition(" ")
        if scheme.lower() != "bearer" or not key.strip():
            raise Unauthenticated("an API key is needed: Authorization: Bearer KEY")
        key_tenant = self._keys.find_tenant(key.strip()) or self._issued_keys.get(_digest(key.strip()))
        if key_tenant is None:
            raise Unauthenticated("the API key is unknown or was revoked")
        if tenant_header is not None and _parse_tenant(tenant_header) != key_tenant:
            raise Forbidden(f"the API key does not belong to the tenant in {TENANT_HEADER}; leave the header out")
        return key_tenant


def _digest(key: str) -> bytes:
    return hashlib.sha256(key.encode(errors="replace")).digest()


def _parse_tenant(header: str | None) -> str:
    try:
        return tenant.tenant_of(header)
    except ValueError as error:
        raise MalformedRequest(str(error)) from error
