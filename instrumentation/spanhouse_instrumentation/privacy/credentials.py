"""The default actions that mask credentials and the literals of SQL, and leave the rest of a value readable."""

from __future__ import annotations

import re
from typing import Any

from spanhouse_instrumentation.privacy.pairs import MASK, Change, change_pairs
from spanhouse_instrumentation.privacy.query_secrets import mask_query_secrets
from spanhouse_instrumentation.privacy.scrubbing import UNPAIRED_SECRETS, change_strings, replace_tokens
from spanhouse_instrumentation.privacy.sql_literals import mask_literals, mask_quoted_sql

STATEMENT_KEYS = ("db.query.text", "db.statement")
SECRET_KEYS = ("*[Pp]assword", "*[Ss]ecret", "*api[_-]key", "*api[Kk]ey", "*[Aa]uthorization", "*[Cc]ookie")
TOKEN_KEYS = ("*[Tt]oken",)

_MIN_TOKEN_LENGTH = 16  # shorter ones are words of a parser or a model, or currencies
_SECRET_NAME = re.compile(r"(?:passw(?:or)?d|secret|api[_-]?key|authorization|cookie|(token))\Z", re.IGNORECASE)
# A word of at least 16 characters is taken for random if it has a digit or a capital, unlike `confirmation-sent`.
_RANDOM = r"(?=[\w.:~%=-]{0,200}[0-9A-Z])[\w.:~%=-]{16,}"
# The webhooks of Slack, Discord and others, links to reset a password, the bots of Telegram, and tokens as users.
_SECRET_IN_URL = re.compile(
    r"(/(?:services/T[A-Z0-9]+/B[A-Z0-9]+"
    r"|(?i:(?:[a-z]{1,20}[_-])?(?:(?:web)?hooks?|token|secret|api[_-]?key|password|reset|confirm|verify|activate|invite"
    r"|magic|unsubscribe)(?:[_-][a-z]{1,20})?)(?:/(?:\d{1,20}|[\w-]{1,15})){0,2})/"
    rf"|/bot(?=\d+(?::|%3A))|://(?=[\w.~%-]{{20,200}}@)){_RANDOM}",
    re.ASCII,
)
_USER_AND_PASSWORD = re.compile(
    r'(?<=://)(?:[^/\s:"?#]{0,256}:(?!\d+[?#])[^/\s"]{1,256}|[^/\s:"?#@]{0,256}:(?!\d*[/?#])[^\s"@]{1,256})@'  # no port
)
_NO_WORD = re.compile(r"[0-9_+=]|.[A-Z]")
# Each text with a credential matches this in lower case, and most others do not.
_MARKER = re.compile(
    "@|bearer|basic|eyj|pass|pwd|secret|token|sig|key|auth|cookie|credential|srf|jwt|otp|sess|saml|appid|code|ticket"
    "|identified|/services/|/bot|hook|reset|confirm|verify|activate|invite|magic|unsubscribe"
)


def mask_text(value: Any) -> Any:
    """Mask the credentials within a text, and the literals of the SQL that it quotes."""
    return _mask_credentials(mask_quoted_sql(value)) if isinstance(value, str) else value


def mask_statement(value: Any) -> Any:
    return _mask_credentials(mask_literals(value)) if isinstance(value, str) else value


def mask_secret(value: Any) -> Any:
    """Mask a whole text. Other types are facts about a secret, as in `has_password`."""
    return MASK if isinstance(value, (str, bytes)) and value else value


def mask_token(value: Any) -> Any:
    return MASK if isinstance(value, (str, bytes)) and len(value) >= _MIN_TOKEN_LENGTH else value


def _mask_credentials(text: str) -> str:
    if not _MARKER.search(text.lower()):
        return text
    return change_pairs(change_strings(text, _mask_values), _find_change)


def _mask_values(text: str) -> str:
    text = replace_tokens(text, UNPAIRED_SECRETS, lambda word: bool(_NO_WORD.search(word)))
    text = _SECRET_IN_URL.sub(r"\1REDACTED", mask_query_secrets(text))
    return _USER_AND_PASSWORD.sub("REDACTED:REDACTED@", text)


def _find_change(name: str) -> tuple[Change, bool] | None:
    """Return the change for a pair, such as a member of JSON or of a dictionary."""
    if match := _SECRET_NAME.search(name):
        return mask_token if match[1] else mask_secret, True
    return None
