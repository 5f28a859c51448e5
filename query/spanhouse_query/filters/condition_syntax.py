"""The spellings of one condition: comparisons as in SQL, and `name:value` as in Lucene, KQL, Datadog and LogsQL."""

import json
import re
from typing import NamedTuple

from spanhouse_query.filters.lexer import FILTER, QUOTED, QUOTES, SCOPED_NAME, Token, TokenKind
from spanhouse_query.filters.plain_text import BOUNDARY
from spanhouse_query.filters.subject import Subject

_NAME = rf"(?!\w+://)(?P<name>{SCOPED_NAME}|@?[^\W\d][\w./:@-]*(?<!:))"
_COMPARISON = re.compile(rf"{_NAME}(?:\s*:)?\s*(?P<operator>=~|!~|!=|<>|<=|>=|==?|<|>|(?<=:)~)(?![<>=])\s*")
_LIST = re.compile(rf"{_NAME}(?::|\s+)(?P<not>not\s+)?(?P<operator>in|has)\s*(?P<bracket>[(\[])\s*", re.IGNORECASE)
_EXISTENCE = re.compile(
    rf"{_NAME}\s+(?P<operator>exists|(?P<not>not\s+exists|is\s+null)|is\s+not\s+null){BOUNDARY}", re.IGNORECASE
)
_OPERATORS = {"==": "=", "<>": "!=", "~": "=~"}
_LETTER = r"""(?:(?!&&|\|\||[,;]+(?:\s|\Z))[^\s"(){}]|\{[^\s"{}]*\}|\([^\s"()]*\))"""
_VALUE = re.compile(rf"(?![=<>~!({{{QUOTES}]|(?i:and|or)\s){_LETTER}++(?![\"(])")
_LIST_VALUE = re.compile(rf"(?![{QUOTES}])(?:[^\s\"(){{}},\]]|\{{[^\s\"{{}}]*\}})++")
_QUOTED = re.compile(QUOTED)
_SEPARATOR = re.compile(r"(?:[,;](?=\s))?")
_LIST_SIGN = re.compile(r"\s*([,)\]])\s*")
_KEY = rf"{SCOPED_NAME}|@?[A-Za-z_][\w.@-]*"
_PAIR = re.compile(rf"(?P<name>{_KEY})(?P<colon>:(?!//)\s*|\s+:\s+)")
_KEY_WITH_COLON = re.compile(r"(?P<name>[A-Za-z_][\w.-]*:[A-Za-z_][\w.-]*):")
_RANGE = re.compile(r"(?P<open>[\[{])\s*(?P<low>\S+)\s+TO\s+(?P<high>[^\s\]}]+)\s*(?P<close>[\]}])", re.IGNORECASE)
_GROUP_SIGN = re.compile(r"\s+(or|and)\s+|\s*(\))", re.IGNORECASE)
_FOREIGN_NAMES = {"_time": "select the time range with from and to", "_stream": "write name = value for each label"}


class Scan(NamedTuple):
    """The tokens for a part of a filter, and the position after it."""

    tokens: list[Token]
    end: int


def keyword(text: str, position: int) -> Token:
    """Return a keyword or sign that the user has left out or written in another way."""
    return Token("name" if text.isalpha() else "sign", text, position)


def scan_comparison(text: str, start: int, subject: Subject, *, is_first: bool) -> Scan | None:
    """Read a condition with an operator. is_first: whether no word precedes it, with which it could be a sentence."""
    if match := _COMPARISON.match(text, start):
        operator = keyword(_OPERATORS.get(match["operator"], match["operator"]), match.start("operator"))
        value = _scan_value(text, match.end(), _VALUE)
        if value is None:
            return Scan([_name(match), operator], match.end())
        return Scan([_name(match), operator, value], _skip_separator(text, value.end))
    match = _LIST.match(text, start) or _EXISTENCE.match(text, start)
    if match is None:
        return None
    is_technical = re.search(r"[._]\w|\"", match["name"]) or match["name"] in subject.fields
    if not is_technical and not (is_first and (match.re is _LIST or match["operator"].lower() == "exists")):
        return None
    head = [*([keyword("not", start)] if match["not"] else []), _name(match)]
    if match.re is _EXISTENCE:
        return Scan([*head, keyword("exists", match.start("operator"))], match.end())
    head += [keyword(match["operator"].lower(), match.start("operator")), keyword("(", match.start("bracket"))]
    return _scan_list(text, match.end(), head)


def _scan_list(text: str, position: int, tokens: list[Token]) -> Scan:
    while value := _scan_value(text, position, _LIST_VALUE):
        tokens.append(value)
        sign = _LIST_SIGN.match(text, value.end)
        if sign is None:
            return Scan([*tokens, Token("end", text[value.end :].strip(), value.end)], len(text))
        tokens.append(keyword(sign[1].replace("]", ")"), sign.start(1)))
        if sign[1] != ",":
            return Scan(tokens, sign.end(1))
        position = sign.end()
    return Scan(tokens, position)


def scan_pair(text: str, start: int, subject: Subject, *, is_exact: bool) -> Scan | None:
    """Read `name:value`. It also matches as text, such as `localhost:8080`, unless the name is that of a field."""
    match = _PAIR.match(text, start)
    if match is None:
        return None
    name, is_spaced = _name(match), match["colon"] != ":"
    is_field = subject.find_field(name.text) is not None
    if hint := _FOREIGN_NAMES.get(name.text):
        raise name.error("a field", "an attribute", hint=hint)
    if is_spaced and not is_field and name.text.rpartition(".")[2][:1].isupper():  # as in `KeyError: 'user'`
        return None
    values = _scan_range(text, match.end(), name) or _scan_values(text, match.end(), name)
    if values is None:
        return None
    end, last = _skip_separator(text, values.end), values.tokens[-1]
    if name.text == "_exists_" and last.kind == "word":
        return Scan([Token("name", last.text, last.position), keyword("exists", start)], end)
    if not is_spaced and (is_field or (is_exact and last.kind == "string")):
        return Scan(values.tokens, end)
    source = text[start : values.end]
    readings = [values.tokens, [Token("plain", json.dumps(source, ensure_ascii=False), start)]]
    if is_spaced and not is_field and "." not in name.text and last.kind != "sign":
        readings[1] = [Token("plain", name.text, start), keyword("and", start), Token("plain", last.text, start)]
    elif not is_spaced and last.kind == "word":
        readings[1] = [Token("plain", source, start)]  # with its wildcards
    if (longer := _KEY_WITH_COLON.match(text, start)) and (other := _scan_values(text, longer.end(), _name(longer))):
        readings.append(other.tokens)  # such as Envoy's guid:x-request-id
    return Scan(_join(readings, "or"), end)


def _scan_values(text: str, start: int, name: Token) -> Scan | None:
    """Read the value after a colon, or several as in `(a OR b)`."""
    colon = keyword(":", name.end)
    if longer := _KEY_WITH_COLON.match(text, name.position):
        quoted = _QUOTED.match(text, longer.end())
        if quoted and start < longer.end():
            return Scan([name, colon, Token("word", text[start : quoted.end()], start)], quoted.end())
    if value := _scan_value(text, start, _VALUE, has_numbers=False):
        return Scan([name, colon, value], value.end)
    tokens, position = [keyword("(", start)], start + 1
    while text.startswith("(", start) and (value := _scan_value(text, position, _LIST_VALUE, has_numbers=False)):
        sign = _GROUP_SIGN.match(text, value.end)
        if sign is None:
            break
        tokens += [name, colon, value, keyword(sign[0].strip().lower(), value.end)]
        if sign[2]:
            return Scan(tokens, sign.end())
        position = sign.end()
    return None


def _scan_range(text: str, start: int, name: Token) -> Scan | None:
    """Read `[1 TO 5]`. A brace excludes its bound, and `*` is none."""
    match = _RANGE.match(text, start)
    if match is None:
        return None
    operators = {"low": ">=" if match["open"] == "[" else ">", "high": "<=" if match["close"] == "]" else "<"}
    bounds = [
        [name, keyword(operator, start), value]
        for bound, operator in operators.items()
        if match[bound] != "*" and (value := _scan_value(text, match.start(bound), _LIST_VALUE))
    ]
    return Scan(_join(bounds or [[name, keyword("exists", start)]], "and"), match.end())


def _scan_value(text: str, start: int, unquoted: re.Pattern[str], *, has_numbers: bool = True) -> Token | None:
    if quoted := _QUOTED.match(text, start):
        return Token("string", quoted[0], start)
    word, number = unquoted.match(text, start), FILTER.pattern.match(text, start)
    if word and has_numbers and number and number.end() >= word.end():
        kinds: tuple[TokenKind, ...] = ("number", "duration")
        return next((Token(kind, number[0], start) for kind in kinds if number[kind]), Token("word", word[0], start))
    return Token("word", word[0], start) if word else None


def _name(match: re.Match[str]) -> Token:
    return Token("attribute" if match["name"][-1] in QUOTES else "name", match["name"], match.start("name"))


def _skip_separator(text: str, position: int) -> int:
    separator = _SEPARATOR.match(text, position)
    return separator.end() if separator else position


def _join(conditions: list[list[Token]], connective: str) -> list[Token]:
    position = conditions[0][0].position
    tokens = [token for condition in conditions for token in (keyword(connective, position), *condition)]
    return [keyword("(", position), *tokens[1:], keyword(")", position)]
