"""Replacement of the literals of SQL by `?`, in statements and in the texts that quote them.

    UPDATE "users" SET pin = 4711, name = 'O''Neil' WHERE id = $1
    UPDATE "users" SET pin = ?, name = ? WHERE id = $1

The dialect is unknown. So text in double quotes is a name, unless it stands where MySQL and SQLite accept a string:
after a comparison, or in the list after `VALUES` or `IN`.
"""

from __future__ import annotations

import re
from functools import cache

_NUMBER = r"(?:0[xX][0-9A-Fa-f]+|0[bB][01]+|(?:\d[\d_]*\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)(?!\w)"
_LEXEME = r"""
    (?P<comment>--[^\n]*|\#[ ][^\n]*|/\*.*?(?:\*/|\Z))
    |(?P<literal>
        (?:(?<!\w)[nN]?[qQ]'(?:\[.*?(?:\]'|\Z)|\{.*?(?:\}'|\Z)|\(.*?(?:\)'|\Z)|!.*?(?:!'|\Z)))  # of Oracle
        |(?:(?<!\w)(?:[EeNnXxBbRr]|_[a-z0-9]+))?'(?:ESCAPE''|[^'BACKSLASH])*(?:'|(?P<cut>\\?\Z))
        |(?<![\w$])(?P<tag>\$(?:[A-Za-z_]\w*)?\$).*?(?:(?P=tag)|\Z)  # of PostgreSQL
        |(?<!\w)[0-9A-Fa-f]{8}(?:-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}  # of Cassandra
        |(?:(?<=[=<>,(])-|(?<=[=<>,][ ])-|(?<![\w$:@?.]))NUMBER
    )
    |(?P<quoted>"(?:ESCAPE""|[^"BACKSLASH])*(?:"|\\?\Z))
    |`[^`]*`
    |(?P<list>(?<!\w)(?i:values|in)(?=\s*\((?!\s*(?i:select|with)\b)))
    |(?P<list_end>\)(?!\s*[,)]))
    |(?P<backslash>\\)
"""
_COMPARISON = re.compile(r"(?:[=<>]|\b(?:like|regexp|between|by|password))\s*\Z", re.IGNORECASE)
_COMPARISON_LENGTH = 32
# The statements of MongoDB and Elasticsearch, whose instrumentations remove the values themselves.
_DOCUMENT = re.compile(r"""[\w.]*\s*[\[{]+\s*["']""")
_STRING_IN_COMMENT = re.compile(r"(?<!\w)'[^']*'")

# The next patterns are compiled at their first use, which takes milliseconds and which most programs never reach.
_BEGINNING = (
    r"(?:SELECT\s(?:(?!SELECT\s)[^\n])*?\bFROM\s"
    r"|(?:INSERT|REPLACE|MERGE)\s+(?:\w+\s+){0,2}INTO\s|UPDATE\s+\S+\s+SET\s"
    r"|DELETE\s+FROM\s|(?:CREATE|ALTER)\s+(?:TABLE|USER|ROLE)\s)"
)
# As in a line of source code. Beyond quotes, only capitals tell SQL from prose such as "cannot delete from cart 7".
_QUOTED_STATEMENT = (
    rf"""(?s)(?P<quote>"{{3}}|'{{3}}|["'])(?=\s*(?:(?i:{_BEGINNING})|(?:SELECT|WHERE|VALUES|SET|AND)\s))"""
    r"""(?P<statement>(?:\\.|(?!(?P=quote)|\n  File ")[^\\])*)"""
)
_BARE_STATEMENT = rf"""(?<![\w"']){_BEGINNING}[^\n]*"""
_VALUE_IN_PROSE = rf"(?<!\w)'(?:\\.|''|[^'\\])*'|(?:(?<=[=<>(,])|(?<=[=<>,] )){_NUMBER}"
# How SQLAlchemy and PostgreSQL show the statement. A line that begins with dots may begin within a string.
_SHOWN_STATEMENT = r"(?<=\[SQL: )(?s:.*?)(?=\](?:\n|\Z)|\Z)|(?P<line>LINE \d+: )(?P<dots>\.\.\.)?.*"
# The values in the messages of SQLAlchemy, PostgreSQL, asyncpg, MySQL, SQLite and SQL Server.
_REPORTED_VALUE = (
    r"(?m)(?P<before>\[parameters: (?=[(\[{])|Key \(.{1,200}?\)=\(|Failing row contains \(|duplicate key value is \("
    r"|for query argument \$\d+: |invalid input (?:syntax|value) for [^:\n]{1,100}: |value out of range: "
    r"|Duplicate entry |[Ii]ncorrect \w+ value: |unrecognized token: |syntax to use near "
    r"""|near (?="(?:\\?'|\d))|\bvalue (?="[^"\n]{0,200}" is out of range))"""
    r"(?:(?<=syntax to use near )(?s:.*?)(?= at line \d|\Z)|(?<=\().*?(?=\)(?: already| is | conflicts|\.?$)|$)"
    r"|.*?(?= for (?:key|column) | is out of range|: syntax error|(?<=[)\]}])\]$|$))"
)
# Each text that these patterns change matches this in lower case, and most others do not.
_MARKER = re.compile(
    r"""select|into|update|delete|create|alter|where|value|["']\s*(?:set|and)\s|sql: |line \d+:|parameters: |\)=\("""
    r"|failing row|query argument|invalid input|duplicate entry|unrecognized token|near "
)


def mask_literals(statement: str) -> str:
    """Replace the strings and numbers of a statement by `?`. Names, parameters and keywords stay."""
    if _DOCUMENT.match(statement):
        return statement
    tokens = list(_compile_tokens(has_escapes=True).finditer(statement))
    # In MySQL, 'it\'s' is a string. In standard SQL, 'C:\' is one, and the first reading then goes wrong.
    if "\\" in statement and any(token["cut"] is not None or token["backslash"] for token in tokens):
        standard_tokens = list(_compile_tokens(has_escapes=False).finditer(statement))
        if not any(token["backslash"] for token in standard_tokens):
            tokens = standard_tokens
    parts: list[str] = []
    copy_start, is_in_list = 0, False
    for token in tokens:
        is_in_list = bool(token["list"]) or (is_in_list and not token["list_end"])
        if token["comment"]:
            parts += statement[copy_start : token.start()], _STRING_IN_COMMENT.sub("?", token[0])
        elif token["literal"] or (token["quoted"] and _is_string(token, is_in_list=is_in_list)):
            parts += statement[copy_start : token.start()], "?"
        else:
            continue
        copy_start = token.end()
    return "".join(parts) + statement[copy_start:]


def mask_quoted_sql(text: str) -> str:
    """Replace the literals of the statements in a message or stack trace, and the values that databases report."""
    if " " not in text or not _MARKER.search(text.lower()):
        return text
    text = re.sub(_REPORTED_VALUE, r"\g<before>?", text)
    text = re.sub(_SHOWN_STATEMENT, _mask_shown_statement, text)
    text = re.sub(_QUOTED_STATEMENT, _mask_quoted_statement, text)
    return re.sub(_BARE_STATEMENT, lambda statement: re.sub(_VALUE_IN_PROSE, "?", statement[0]), text)


@cache
def _compile_tokens(*, has_escapes: bool) -> re.Pattern[str]:
    pattern = _LEXEME.replace("ESCAPE", r"\\.|" if has_escapes else "").replace("NUMBER", _NUMBER)
    return re.compile(pattern.replace("BACKSLASH", r"\\" if has_escapes else ""), re.VERBOSE | re.DOTALL)


def _is_string(quoted: re.Match[str], *, is_in_list: bool) -> bool:
    statement, start = quoted.string, quoted.start()
    if statement.startswith(".", quoted.end()) or statement.endswith(".", 0, start):
        return False
    if is_in_list:
        return True
    before = statement[max(0, start - _COMPARISON_LENGTH) : start]
    return bool(_COMPARISON.search(before)) and not before.upper().endswith(("ORDER BY ", "GROUP BY ", "PARTITION BY "))


def _mask_shown_statement(match: re.Match[str]) -> str:
    prefix = match["line"] or ""
    return prefix + (match["dots"] or mask_literals(match[0].removeprefix(prefix)))


def _mask_quoted_statement(match: re.Match[str]) -> str:
    quote = match["quote"]
    statement = match["statement"].replace("\\" + quote, quote)
    masked_statement = mask_literals(statement)
    return match[0] if masked_statement == statement else quote + masked_statement.replace(quote, "\\" + quote)
