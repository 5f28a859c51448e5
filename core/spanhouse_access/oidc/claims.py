"""What a provider says about a user."""

import sys
from collections.abc import Mapping
from typing import Any

from authlib.oidc.core import CodeIDToken
from joserfc.errors import ClaimError, JoseError
from joserfc.jws import JWSRegistry, extract_compact

from spanhouse_access.errors import ProviderError
from spanhouse_access.oidc.transport import parse_object

type Claims = Mapping[str, Any]

_CLOCK_SKEW_SECONDS = 60
_GOOGLE = "https://accounts.google.com"  # its tokens name it with or without the scheme


class _LargeTokens(JWSRegistry):
    """Accepts tokens with a chain of certificates or many groups. The size of the response limits them."""

    max_header_length = max_payload_length = max_signature_length = sys.maxsize


def read_id_token(token: object, *, issuer: str, client_id: str, nonce: str, now: int) -> Claims:
    """Return the claims of an ID token that is meant for this sign-in. now: unix seconds. Raises ProviderError.

    The token must come straight from the token endpoint. TLS then replaces the check of its signature (OpenID Connect
    Core 1.0, 3.1.3.7).
    """
    claims = _decode(token)
    issuers = [issuer, issuer.removeprefix("https://")] if issuer == _GOOGLE else [issuer]
    id_token = CodeIDToken(
        claims,
        header={},
        options={"iss": {"values": issuers}, "sub": {"allow_blank": False}},
        params={"client_id": client_id, "nonce": nonce},
    )
    try:
        id_token.validate(now, _CLOCK_SKEW_SECONDS)
    except ClaimError as error:
        name = error.claim
        hint = "; compare the clocks of both machines" if name in ("exp", "iat", "nbf") else ""
        raise ProviderError("invalid", f"the ID token has a wrong {name}: {claims.get(name)!r:.200}{hint}") from None
    return claims


def find_name(claims: Claims) -> str | None:
    names = (claims.get("preferred_username"), claims.get("email"))
    return next((name for name in names if isinstance(name, str) and name.strip()), None)


def find_groups(claims: Claims, name: str) -> list[str] | None:
    """Return the groups in a claim, or None if it is missing. A string is one group, because names can have commas."""
    value = _find(claims, name)
    # Some providers let users enter any address.
    if value is None or (name == "email" and claims.get("email_verified") not in (True, "true")):
        return None
    items = value if isinstance(value, list | dict) else [value]
    return list(dict.fromkeys(str(item) for item in items if type(item) in (str, int)))


def is_withheld(claims: Claims, name: str) -> bool:
    """Return whether a token only says that a claim exists, as those of Entra ID do for users with many groups."""
    references = claims.get("_claim_names")
    has_reference = isinstance(references, Mapping) and name in references
    return has_reference or (name == "groups" and claims.get("hasgroups") in (True, "true"))


def _find(value: object, path: str) -> object:
    """Return the value at a path with dots. Names may contain dots themselves, as URLs do."""
    if not isinstance(value, Mapping):
        return None
    if path in value:
        return value[path]
    results = (_find(value[key], path[len(key) + 1 :]) for key in value if path.startswith(f"{key}."))
    return next((result for result in results if result is not None), None)


def _decode(token: object) -> dict[str, Any]:
    try:
        claims = parse_object(extract_compact(str(token).encode(), registry=_LargeTokens()).payload)
    except JoseError, ValueError:
        claims = None
    if claims is None:
        raise ProviderError("invalid", "the ID token is missing, encrypted or damaged")
    return claims
