"""Hashes of passwords, and the rules for new ones (NIST SP 800-63B-4, 3.1.1.2)."""

import hashlib
import hmac
import re
import secrets
import unicodedata

from spanhouse_access.errors import InvalidValue

MIN_LENGTH, MAX_LENGTH = 15, 1024
# N, r and p of scrypt, as OWASP recommends them for 32 MiB. Each hash stores its own, so they can change.
_COST = (1 << 15, 8, 3)
_MAX_MEMORY = 256 << 20
_WORDS = ("spanhouse", "password", "passw0rd", "administrator", "admin", "changeme", "letmein", "welcome", "iloveyou")
_PHRASES = ("correcthorsebatterystaple", "thequickbrownfoxjumpsoverthelazydog", "loremipsumdolorsitamet")
_SEQUENCES = (
    "01234567890",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiopasdfghjklzxcvbnm",
    "qwertzuiopasdfghjklyxcvbnm",
    "azertyuiopqsdfghjklmwxcvbn",
    "1q2w3e4r5t6y7u8i9o0p",
    "1qaz2wsx3edc4rfv5tgb6yhn7ujm",
    "qazwsxedcrfvtgbyhnujm",
)
_RUN = 4
_MIN_UNPREDICTABLE = 6


def check_new_password(password: str, user: str) -> None:
    """Raise InvalidValue if a password is too short, too long or easy to guess."""
    if not MIN_LENGTH <= len(_normalize(password)) <= MAX_LENGTH:
        raise InvalidValue(f"a password needs {MIN_LENGTH} to {MAX_LENGTH:,} characters, such as four unrelated words")
    if _count_unpredictable(password, user) < _MIN_UNPREDICTABLE:
        raise InvalidValue(
            "this password is easy to guess: it consists of common words, your name, sequences or repetitions. Use "
            "four unrelated words, or a password manager"
        )


def hash_password(password: str) -> str:
    salt = secrets.token_bytes(16)
    return "$".join(["scrypt", *map(str, _COST), salt.hex(), _derive(password, salt, *_COST)])


def verify_password(password: str, password_hash: str) -> bool:
    """Return whether a password has a hash. An empty hash takes as long, so the time does not reveal user names."""
    if not password_hash:
        hash_password(password)
        return False
    _, n, r, p, salt, expected = password_hash.split("$")
    return hmac.compare_digest(_derive(password, bytes.fromhex(salt), int(n), int(r), int(p)), expected)


def _normalize(password: str) -> str:
    """Return the same text for all ways in which keyboards encode it."""
    return unicodedata.normalize("NFKC", password)


def _derive(password: str, salt: bytes, n: int, r: int, p: int) -> str:
    encoded = _normalize(password).encode(errors="surrogatepass")
    return hashlib.scrypt(encoded, salt=salt, n=n, r=r, p=p, maxmem=_MAX_MEMORY, dklen=32).hex()


def _count_unpredictable(password: str, user: str) -> int:
    """Count the characters that are not part of a common word, a sequence or a repetition."""
    text = re.sub(r"[\s._-]", "", _normalize(password).casefold())
    words = (*_WORDS, *(word for word in re.findall(r"[^\W_]+", user.casefold()) if len(word) > 2))
    predictable = {
        index for word in words for match in re.finditer(re.escape(word), text) for index in range(*match.span())
    }
    for start in range(len(text) - _RUN + 1):
        run = text[start : start + _RUN]
        if text.find(run) < start or any(run in known or run[::-1] in known for known in (*_SEQUENCES, *_PHRASES)):
            predictable.update(range(start, start + _RUN))
    return len(text) - len(predictable)
