"""Replacement of the values in statements by `?`, and patterns that find the original query texts again.

ClickHouse applies the replacements, in order, as regular expressions of RE2. Its function `normalizeQuery` only knows
its own dialect, and keeps lists of different lengths apart.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass

from spanhouse_storage.semantics.conventions import DB_QUERY
from spanhouse_storage.semantics.span_columns import STATEMENT_TAGS
lazy import re2

from spanhouse_query.filters.values import Bindings

# The arguments of Redis lack the command, which is the name of the span.
TEXT_KEYS = (
    *DB_QUERY,
    *(tag for tag in STATEMENT_TAGS if tag != "redis.args"),
    "db.query.summary",
)
"""Attributes with the statement. The first one that is set counts, and otherwise the name of the span."""

MAX_LENGTH = 4096
"""Statements are grouped by at most so many characters."""
# Patterns are part of URLs. The start and the end of a statement tell it from others.
_PATTERN_END = 300

_SINGLE_QUOTED = r"'(?:[^'\\]|\\.|'')*(?:'|$)"
_DOUBLE_QUOTED = r'"(?:[^"\\]|\\.)*(?:"|$)'
_QUOTED = f"{_SINGLE_QUOTED}|{_DOUBLE_QUOTED}"
_COMMENT = r"--[^\n]*|/\*.*?\*/"
_UUID = r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"
_NUMBER = r"(?:\B-)?\b(?:0x[0-9a-f]+|\d+(?:\.\d+)?(?:e[+-]?\d+)?)\b"
_SCALAR = rf"{_UUID}|{_NUMBER}|\b(?:true|false)\b"
# A long list can be cut within its last placeholder.
_PLACEHOLDER = r"\$\d+|\B:\d+|%s\b|%\(\w+\)s|@p\d+|(?:%(?:\(\w*\)?)?|\$|@p?)$"
_COLLECTION = r"""^\{\s*["'](?:find|insert|update|delete|aggregate|count|distinct|findAndModify)["']\s*:\s*"""

KEY_PREFIX = r"[A-Za-z_.-]+:"

_COLUMN_LIST = re.compile(r"\b(SELECT) (?!COUNT\().{20,}? (FROM )", re.IGNORECASE | re.DOTALL)

_SPACES = (r"\s{2,}|[\t\n\r]", " ")
_ENDS = (r"^ |[ ;]+$", "")


@dataclass(frozen=True, slots=True)
class Dialect:
    """The syntax of statements.

    systems: values of `db.system.name`. replacements: pairs of a pattern and its replacement.
    value: pattern for the text that a `?` replaced.
    """

    systems: tuple[str, ...]
    replacements: tuple[tuple[str, str], ...]
    value: str


def _sql_dialect(systems: tuple[str, ...], strings: str, short_strings: str) -> Dialect:
    """Define a dialect of SQL. strings: pattern for its strings. short_strings: one without escapes, for URLs."""
    replacements = (
        (f"(?s)({_QUOTED})|{_COMMENT}", r"\1"),
        (rf"(?si)(?:\b[nex])?(?:{strings})|{_PLACEHOLDER}|{_SCALAR}", "?"),
        _SPACES,
        (r"(?i)\( ?(?:\?|null ?,)(?:[ ,?]|null)*(?:\)|$)", "(?)"),
        (r"\(\?\)(?: ?, ?\(\?\))+[ ,(]*$|\(\?\)(?: ?, ?\(\?\))+", "(?)"),
        (r"\[ ?\?[ ,?]*(?:\]|$)", "[?]"),
        _ENDS,
    )
    return Dialect(systems, replacements, rf"(?:(?:{short_strings})+|[a-f]*[-\d$%:@?][^\s,]*|(?i:true|false))")


SQL = _sql_dialect((), _SINGLE_QUOTED, r"\w?'[^']*'")
_MYSQL = _sql_dialect(("mysql", "mariadb"), _QUOTED, r"\w?'[^']*'" + '|"[^"]*"')
# A command keeps the prefix of its key: `GET user:?`. Any other part of a key may be an id.
KEY_VALUE = Dialect(
    ("redis", "valkey", "memcached"), ((rf"(?s)^\s*(\S+)\s+({KEY_PREFIX})?\S.*", r"\1 \2?"), _ENDS), ".*"
)
DOCUMENTS = Dialect(
    ("mongodb", "elasticsearch", "opensearch"),
    (
        # Keys and the name of the collection are matched too, so that their quotes start no value. They lose the `?`.
        (rf"(?si)({_COLLECTION}(?:{_QUOTED})|(?:{_QUOTED})\s*:)|{_QUOTED}|{_SCALAR}", r"\1?"),
        (r"""(["'](?:\s*:)?)\?""", r"\1"),
        _SPACES,
        (r"\[ ?\?[ ,?]*(?:\]|$)", "[?]"),
        _ENDS,
    ),
    r"""(?:'[^']*'|"[^"]*"|[^\s,'"{}])+""",
)
_DIALECTS = (_MYSQL, KEY_VALUE, DOCUMENTS)


def dialect_of(system: str) -> Dialect:
    return next((dialect for dialect in _DIALECTS if system in dialect.systems), SQL)


def normalize(text: str, system: str, replace: Callable[[str, str, str], str] | None = None) -> str:
    """Return the same as the expression of `normalize_sql`, without a query. replace: another engine than RE2."""
    if not text:
        return ""
    for pattern, replacement in dialect_of(system).replacements:
        text = (replace or re2.sub)(pattern, replacement, text)
    return text


def normalize_sql(text: str, system: str, bind: Bindings) -> str:
    """Return an SQL expression for a statement without its values. text, system: SQL expressions."""

    def replace_all(dialect: Dialect) -> str:
        sql = text
        for pattern, replacement in dialect.replacements:
            sql = f"replaceRegexpAll({sql}, {bind(pattern)}, {bind(replacement)})"
        return sql

    cases = (f"{system} IN {dialect.systems}, {replace_all(dialect)}" for dialect in _DIALECTS)
    return f"multiIf({', '.join(cases)}, {replace_all(SQL)})"


def build_pattern(statement: str, dialect: Dialect, *, has_comments: bool, is_cut: bool) -> str:
    """Return a regular expression for the query texts that have a statement as their normal form.

    has_comments: whether a query text may contain comments. is_cut: whether a query text was longer than MAX_LENGTH.
    """
    space = rf"(?:\s|{_COMMENT})*" if has_comments else r"\s*"
    special = {"?": dialect.value, " ": space, "(?)": r"\(.*\)", "[?]": r"\[.*\]"}

    def translate(tokens: list[str]) -> str:
        return "".join(special.get(token) or re.sub(r"[\\.+*()|\[\]{}^$]", r"\\\g<0>", token) for token in tokens)

    tokens = re.findall(r"(?s)\(\?\)|\[\?\]|.", statement)
    if is_cut:
        return f"(?s)^{space}{translate(tokens[:-1][:_PATTERN_END])}"
    parts = [tokens[:_PATTERN_END], tokens[-_PATTERN_END:]] if len(tokens) > 2 * _PATTERN_END else [tokens]
    return f"(?s)^{space}{'.*'.join(map(translate, parts))}{space};?{space}$"


def omit_columns(statement: str) -> str:
    """Replace long lists of selected columns by an ellipsis, so that a shortened statement still shows its table."""
    return _COLUMN_LIST.sub(r"\1 … \2", statement)
