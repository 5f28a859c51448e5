"""What a provider says about a user."""

from base64 import urlsafe_b64decode
from collections.abc import Mapping
from typing import Any

from spanhouse_access.errors import ProviderError
from spanhouse_access.oidc.transport import parse_object

type Claims = Mapping[str, Any]

_CLOCK_SKEW_SECONDS = 60
_GOOGLE = "https://accounts.google.com"  # its tokens name it with or without the scheme


def read_id_token(token: object, *, issuer: str, client_id: str, nonce: str, now: float) -> Claims:
    """Return the claims of an ID token that is meant for this sign-in. now: unix seconds. Raises ProviderError.

    The token must come straight from the token endpoint. TLS then replaces the check of its signature (OpenID Connect
    Core 1.0, 3.1.3.7).
    """
    claims = _decode(token)
    audience, expires_at = claims.get("aud"), claims.get("exp")
    audiences = audience if isinstance(audience, list) else [audience]
    issuers = (issuer, issuer.removeprefix("https://")) if issuer == _GOOGLE else (issuer,)
    checks = {
        "iss": claims.get("iss") in issuers,
        "aud": client_id in audiences,
        "azp": claims.get("azp", client_id if len(audiences) == 1 else None) == client_id,
        "exp": isinstance(expires_at, int | float) and now < expires_at + _CLOCK_SKEW_SECONDS,
        "nonce": claims.get("nonce") == nonce,
        "sub": isinstance(claims.get("sub"), str) and bool(claims["sub"]),
    }
    for name, is_valid in checks.items():
        if not is_valid:
            hint = "; compare the clocks of both machines" if name == "exp" else ""
            raise ProviderError("invalid", f"the ID token has a wrong {name}: {claims.get(name)!r:.200}{hint}")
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


def _decode(token: object) -> Claims:
    parts = token.split(".") if isinstance(token, str) else []
    try:
        claims = parse_object(urlsafe_b64decode(f"{parts[1]}==")) if len(parts) == 3 else None
    except ValueError:
        claims = None
    if claims is None:
        raise ProviderError("invalid", "the ID token is missing, encrypted or damaged")
    return claims
