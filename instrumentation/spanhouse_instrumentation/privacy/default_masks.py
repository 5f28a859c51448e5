"""The default actions that mask credentials and the literals of SQL, and leave the rest of a value readable."""

from __future__ import annotations

import re
from typing import Any

from spanhouse_instrumentation.privacy.credentials import KEYWORDS, mask_credentials
from spanhouse_instrumentation.privacy.query_secrets import mask_query_secrets
from spanhouse_instrumentation.privacy.scrubbing import UNPAIRED_SECRETS, change_strings, replace_tokens
from spanhouse_instrumentation.privacy.sql_literals import mask_literals, mask_quoted_sql

STATEMENT_KEYS = ("db.query.text", "db.statement")

# A word of at least 16 characters is taken for random if it has a digit or a capital, unlike `confirmation-sent`.
_RANDOM = r"(?=[\w.:~%=-]{0,200}[0-9A-Z])[\w.:~%=-]{16,}"
# The webhooks of Slack, Discord and others, links to reset a password, the bots of Telegram, and tokens as users.
# This pattern and the next are compiled at their first use, which most programs never reach.
_SECRET_IN_URL = (
    r"(?a)(/(?:services/T[A-Z0-9]+/B[A-Z0-9]+"
    r"|(?i:(?:[a-z]{1,20}[_-])?(?:(?:web)?hooks?|token|secret|api[_-]?key|password|reset|confirm|verify|activate|invite"
    r"|magic|unsubscribe)(?:[_-][a-z]{1,20})?)(?:/(?:\d{1,20}|[\w-]{1,15})){0,2})/"
    rf"|/bot(?=\d+(?::|%3A))|://(?=[\w.~%-]{{20,200}}@)){_RANDOM}"
)
_USERINFO = (
    r'(?<=://)(?:[^/\s:"?#]{0,256}:(?!\d+[?#])[^/\s"]{1,256}|[^/\s:"?#@]{0,256}:(?!\d*[/?#])[^\s"@]{1,256})@'  # no port
)
# Each text with a credential matches this in lower case, and most others do not.
_MARKER = re.compile(
    f"{KEYWORDS[0]}|@|sig|srf|otp|sess|saml|appid|code|ticket"
    "|/services/|/bot|hook|reset|confirm|verify|activate|invite|magic|unsubscribe"
)


def mask_text(value: Any) -> Any:
    """Mask the credentials within a text, and the literals of the SQL that it quotes."""
    return _mask_credentials(mask_quoted_sql(value)) if isinstance(value, str) else value


def mask_statement(value: Any) -> Any:
    return _mask_credentials(mask_literals(value)) if isinstance(value, str) else value


def _mask_credentials(text: str) -> str:
    if not _MARKER.search(text.lower()):
        return text
    return mask_credentials(change_strings(text, _redact_urls))


def _redact_urls(text: str) -> str:
    """Write REDACTED in URLs, as OpenTelemetry's conventions ask."""
    text = replace_tokens(text, UNPAIRED_SECRETS, lambda _: False)  # these can have spaces, unlike parameters
    text = re.sub(_SECRET_IN_URL, r"\1REDACTED", mask_query_secrets(text))
    return re.sub(_USERINFO, "REDACTED:REDACTED@", text)
