"""Strings in TraceQL. They have the escapes of Go, as in Tempo, and those of JSON, as in the filter language."""

import codecs
import json
import re
from dataclasses import replace

from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import parse_string

# In Go, hexadecimal and octal escapes are bytes, so a character can consist of several.
_ESCAPE = re.compile(r"(?P<bytes>(?:\\x[0-9a-fA-F]{2}|\\[0-3][0-7]{2})+)|(?P<character>\\[av]|\\U[0-9a-fA-F]{8})|\\.")


def parse_go_string(token: Token) -> str:
    """Return the text of a string in double quotes or backticks. Raises FilterError for an invalid escape."""
    if token.text.startswith("`"):
        return token.text[1:-1]
    try:
        return parse_string(replace(token, text=_ESCAPE.sub(_json_escape, token.text)))
    except ValueError:
        raise token.error("a string with valid Go escapes", hint=r"write \\ for a backslash") from None


def _json_escape(escape: re.Match[str]) -> str:
    """Convert an escape of Go to JSON. Raises ValueError if it stands for no Unicode text."""
    if escape.lastgroup is None:
        return escape[0]
    text = codecs.decode(escape[0], "unicode_escape")
    return json.dumps(text.encode("latin-1").decode() if escape["bytes"] else text)[1:-1]
