"""Lexer that divides filters and TraceQL queries into names, values and operators."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Literal, cast

from spanhouse_runtime.durations import DURATION_PATTERN

from spanhouse_query.filter_error import FilterError, FilterTooLarge

MAX_LENGTH = 8192

type TokenKind = Literal["string", "duration", "number", "attribute", "name", "sign", "word", "plain", "end"]


@dataclass(frozen=True, slots=True)
class Token:
    """A name, value or operator in a query. A `word` is a value without quotes, and `plain` is text to search for.

    hint: advice for the user if it belongs to another query language.
    """

    kind: TokenKind
    text: str
    position: int
    hint: str = ""

    @property
    def end(self) -> int:
        return self.position + len(self.text)

    def error(self, *expected: str, hint: str = "") -> FilterError:
        """Return the syntax error for this token. expected: what could be there instead."""
        return FilterError(self.position, self.text or "the end", expected, hint=hint or self.hint)

    def exceeds(self, limit: str) -> FilterTooLarge:
        """Return the error for a query that becomes too large with this token. limit: such as `20 stages`."""
        return FilterTooLarge(self.position, limit)


@dataclass(frozen=True, slots=True)
class Dialect:
    """Definition of the tokens in the filter language or in TraceQL.

    pattern: regular expression with a named group for each kind of token.
    hints: advice for the user about tokens that belong to other query languages, by their text.
    scan_at: function that may append the tokens at a position to the earlier ones, and returns the position after them.
    """

    pattern: re.Pattern[str]
    hints: Mapping[str, str]
    scan_at: Callable[[str, int, list[Token]], int] = lambda text, position, tokens: position


STRING = r'"(?:[^"\\]|\\.)*"'
SINGLE_QUOTES = "'\u2018\u2019\u201a\u201b"
QUOTES = f'"`{SINGLE_QUOTES}'
QUOTED = rf"(?:{STRING}|`[^`]*`|[{SINGLE_QUOTES}](?:[^{SINGLE_QUOTES}\\]|\\.)*[{SINGLE_QUOTES}])"
"""Regular expression for a string of the filter language."""
SCOPED_NAME = rf"(?:span|point|log|resource|event|link|instrumentation|root|trace)\.{QUOTED}"
_SINGLE_QUOTED = re.compile(rf"[{SINGLE_QUOTES}](?:[^{SINGLE_QUOTES}]*[{SINGLE_QUOTES}]|\S*)")
_UNFINISHED_COMPARISON = re.compile(r'[=~]\s*[^\s"=~]*\Z')


def _pattern(*, string: str = STRING, number_sign: str = "", attribute: str, name: str) -> re.Pattern[str]:
    """Return the regular expression for the tokens of a query language, with a named group for each kind of token."""
    return re.compile(
        rf"""
        (?P<space>\s+)
      | (?P<string>{string})
      | (?P<duration>(?!{attribute})(?i:{DURATION_PATTERN})(?![\w.]))
      | (?P<number>{number_sign}(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?(?![\w.]))
      | (?P<attribute>{attribute})
      | (?P<name>{name})
      | (?P<sign>[&!]>>|[&!]<<|&&|\|\||==|=~|!~|!=|<=|>=|!>|!<|&>|&<|&~|>>|<<|[=<>~|!{{}}()+*/%^,-])
        """,
        re.VERBOSE | re.ASCII,
    )


FILTER = Dialect(
    _pattern(
        string=QUOTED,
        number_sign="[+-]?",
        attribute=SCOPED_NAME,
        name=r"[A-Za-z_][\w./:@-]*",
    ),
    {
        "|": "filters have no pipes; join conditions with and, or use LogQL at /loki/api/v1",
        "~": 'write a regular expression as name =~ "…", or * for any part of a word',
        "!": "write not, !=, or !~",
        ".": 'write the attribute without its leading dot, or as span."…" or resource."…"',
    },
)
TRACEQL = Dialect(
    _pattern(
        string=rf"{STRING}|`[^`]*`",
        attribute=rf'(?:span|resource|event|link|instrumentation|parent|trace)?\.(?:{STRING}|[^\s"{{}}()=~!<>&|^,])+',
        name=r"[A-Za-z_]\w*(?::[A-Za-z]\w*)?",
    ),
    {"and": "write &&", "or": "write ||", "not": "write !", "==": "write ="},
)


def tokenize(text: str, dialect: Dialect) -> list[Token]:
    """Divide a query into tokens, the last of kind `end`. Raises FilterError if it is invalid or too long."""
    if len(text) > MAX_LENGTH:
        raise FilterTooLarge(MAX_LENGTH, f"{MAX_LENGTH:,} characters")
    text, position = straighten(text), 0
    tokens: list[Token] = []
    while position < len(text):
        if (end := dialect.scan_at(text, position, tokens)) > position:
            position = end
            continue
        match = dialect.pattern.match(text, position)
        if match is None:
            raise _invalid_token_error(text, position, dialect)
        if match.lastgroup != "space":
            kind = cast("TokenKind", match.lastgroup)
            tokens.append(Token(kind, match[0], position, dialect.hints.get(match[0], "")))
        position = match.end()
    return [*tokens, Token("end", "", position)]


def _invalid_token_error(text: str, position: int, dialect: Dialect) -> FilterError:
    if text[position] == '"':
        return FilterError(position, "an unterminated string", ["a closing double quote"])
    if text[position] in SINGLE_QUOTES and dialect.pattern is FILTER.pattern:
        return FilterError(position, text[position:].partition(" ")[0], ["a value or word in matching quotes"])
    if quoted := _SINGLE_QUOTED.match(text, position):
        return FilterError(position, quoted[0], ["a string in double quotes"], hint="single quotes are not supported")
    word = text[position:].partition(" ")[0]
    is_value = _UNFINISHED_COMPARISON.search(text[:position]) is not None
    hint = "put text in double quotes" if is_value else dialect.hints.get(text[position], "")
    return FilterError(position, repr(word), ["a name, a value or an operator"], hint=hint)


_DOUBLE_QUOTES = "\u201c\u201d\u201e\u201f"
_BLANKS = "\u00a0\u1680\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff"
_MINUS = "\u2212"
_TYPOGRAPHY = re.compile(
    rf'"(?:[^"\\]|\\.)*"?|`[^`]*`|[{_DOUBLE_QUOTES}](?P<quoted>[^{_DOUBLE_QUOTES}"]*)[{_DOUBLE_QUOTES}]'
    rf"|(?P<blank>[{_BLANKS}])|(?P<minus>{_MINUS})",
    re.DOTALL,
)


def straighten(text: str) -> str:
    """Replace typographic quotes, blanks and minus signs by those that a keyboard types.

    Word processors and web pages insert them into copied queries. The length of the text stays the same, and text in
    straight quotes does not change.
    """

    def replacement(match: re.Match[str]) -> str:
        if match["quoted"] is not None:
            return f'"{match["quoted"]}"'
        if match["minus"]:
            return "-"
        return " " if match["blank"] else match[0]

    return _TYPOGRAPHY.sub(replacement, text)
