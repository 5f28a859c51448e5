"""Actions of privacy rules, which replace a single value."""

from __future__ import annotations

import hmac
import ipaddress
from collections.abc import Callable
from decimal import Decimal
from functools import lru_cache
from typing import Any

from .pairs import MASK as MASK
from .scrubbing import generalize_url, scrub_text

Action = Callable[[Any], Any]

_HASH_DIGITS = 16
_MAX_CACHED_LENGTH = 128
_IPV4_PREFIX, _IPV6_PREFIX = 24, 48
_MIN_CARD_NUMBER, _MAX_CARD_NUMBER = 10**12, 10**19

_scrub_short_text = lru_cache(maxsize=4096)(scrub_text)  # keys and most values are repeated


def keep(value: Any) -> Any:
    return value


def mask(_: Any) -> str:
    return MASK


def create_hash(key: bytes) -> Action:
    """Create a function that replaces a value by 64 bits of its HMAC, which reveal nothing without the key."""

    def hash_value(value: Any) -> str:
        data = value if isinstance(value, bytes) else str(value).encode(errors="surrogatepass")
        return hmac.digest(key, data, "sha256").hex()[:_HASH_DIGITS]

    return hash_value


def create_truncate(length: int) -> Action:
    """Create a function that shortens a string or bytes to a length, and returns other values unchanged."""
    return lambda value: value[:length] if isinstance(value, (str, bytes)) else value


def bucket(value: Any) -> Any:
    """Round a number towards zero to one of 1, 2, 5, 10, 20, 50, ...; replace values that are no numbers by `***`."""
    if isinstance(value, bool):
        return value
    if not isinstance(value, (int, float)):
        return MASK
    # With decimal digits, because 1e-6 is a bit less than a millionth. NumPy's floats have a `repr` of their own.
    number = Decimal(value if isinstance(value, int) else float.__repr__(value))
    if not number or not number.is_finite():
        return value
    first_digit = number.as_tuple().digits[0]
    step = (5 if first_digit >= 5 else 2 if first_digit >= 2 else 1) * (-1 if number < 0 else 1)
    return step * 10 ** number.adjusted() if isinstance(value, int) else float(f"{step}e{number.adjusted()}")


def ip_prefix(value: Any) -> str:
    """Return the /24 network of an IPv4 address or the /48 network of an IPv6 address, or `***` for another value."""
    try:
        address = ipaddress.ip_interface(value if isinstance(value, str) else "").ip
    except ValueError:
        return MASK
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped:
        address = address.ipv4_mapped
    prefix = _IPV4_PREFIX if address.version == 4 else _IPV6_PREFIX
    return str(ipaddress.ip_network(f"{str(address).partition('%')[0]}/{prefix}", strict=False))


def url(value: Any) -> str:
    """Remove user, password, query and ids from a URL or path; replace a value that is not text by `***`."""
    return generalize_url(value) if isinstance(value, str) else MASK


def scrub(value: Any) -> Any:
    """Replace secrets within an attribute value, such as tokens and card numbers."""
    if isinstance(value, str):
        return _scrub_short_text(value) if len(value) <= _MAX_CACHED_LENGTH else scrub_text(value)
    if isinstance(value, bytes):
        return scrub_text(value.decode("latin-1")).encode("latin-1")
    if isinstance(value, int) and _MIN_CARD_NUMBER <= value < _MAX_CARD_NUMBER:
        digits = str(value)
        return value if (clean_digits := scrub_text(digits)) == digits else clean_digits
    return value
