"""What a browser keeps in a cookie while its user is at the provider, so that any query service can continue."""

import hashlib
import re
import secrets
from base64 import urlsafe_b64encode
from dataclasses import dataclass, field
from urllib.parse import quote

_MAX_PATH = 2000  # by default, nginx accepts 4 KiB for all headers of a response
# Browsers read //host and /\host as another server, and remove tabs and line breaks first.
_OWN_PATH = re.compile(r"/(?![/\\]|sign-in\b)[^\x00-\x1f\x7f]*")
_SAFE = "%/?#&=+:@!$'()*"  # valid in both URLs and cookies; what is encoded already stays as it is
_COOKIE = re.compile(r"([\w-]{43})(!?)(/.*)", re.ASCII)


@dataclass(frozen=True, slots=True)
class Attempt:
    """One sign-in. All values for the provider derive from `secret`. next_path: where the user goes afterwards.

    omits_groups_scope: set if the provider has rejected that scope in the attempt before this one.
    """

    secret: str = field(repr=False)
    next_path: str
    omits_groups_scope: bool = False

    @classmethod
    def create(cls, next_path: str, *, omits_groups_scope: bool = False) -> Attempt:
        return cls(secrets.token_urlsafe(32), _own_path(next_path), omits_groups_scope)

    @classmethod
    def from_cookie(cls, value: str) -> Attempt | None:
        match = _COOKIE.fullmatch(value)
        return cls(match[1], _own_path(match[3]), bool(match[2])) if match else None

    @property
    def cookie(self) -> str:
        return self.secret + ("!" if self.omits_groups_scope else "") + self.next_path

    @property
    def state(self) -> str:
        return _hash(f"state {self.secret}")

    @property
    def nonce(self) -> str:
        return _hash(f"nonce {self.secret}")

    @property
    def code_verifier(self) -> str:
        return _hash(f"verifier {self.secret}")


def _own_path(text: str) -> str:
    """Return a path within this application, or "/". A path that is too long for the cookie loses its parameters."""
    encoded = quote(text, safe=_SAFE) if _OWN_PATH.fullmatch(text) else "/"
    return next((path for path in (encoded, encoded.partition("?")[0]) if len(path) <= _MAX_PATH), "/")


def _hash(text: str) -> str:
    return urlsafe_b64encode(hashlib.sha256(text.encode()).digest()).decode().rstrip("=")
