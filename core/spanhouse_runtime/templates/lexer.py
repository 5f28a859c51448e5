"""Splits a template into text and the tokens of its actions."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from spanhouse_runtime.invisible_characters import name_invisible
from spanhouse_runtime.templates.errors import TemplateError

_SPACE = " \t\r\n"
_OPEN = re.compile(r"\{\{(-[ \t\r\n])?")
_COMMENT_END = re.compile(r"\*/(?:[ \t\r\n]-\}\}[ \t\r\n]*|\}\})|(\*/)")
_TOKEN = re.compile(
    r"""
      (?P<close>[ \t\r\n]+-\}\}[ \t\r\n]*|\}\})
    | (?P<space>[ \t\r\n]+)
    | (?P<string>"(?:[^"\\\n]|\\.)*"|`[^`]*`)
    | (?P<character>'(?:[^'\\\n]|\\.)+')
    | (?P<number>[+-]?\.?[0-9](?:[eE][+-]|[\w.])*)
    | (?P<field>\.\w+)
    | (?P<variable>\$\w*)
    | (?P<word>\w+)
    | (?P<symbol>:=|[=|(),.])
    """,
    re.VERBOSE,
)
_ESCAPE = re.compile(rb"\\(?:x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|(.))")
_CONTROL_CHARACTERS = dict(zip(b"abfnrtv\\", b"\a\b\f\n\r\t\v\\", strict=True))


class Token(NamedTuple):
    """A lexical unit of a Go template.

    kind: `text`, `open`, `end` or a group of _TOKEN; for a symbol, the symbol itself.
    """

    kind: str
    text: str
    offset: int
    follows_space: bool = False


def tokenize(source: str) -> Iterator[Token]:
    """Yield the tokens of a template, without comments and trimmed space. Raises TemplateError."""
    offset = 0
    while opening := _OPEN.search(source, offset):
        text = source[offset : opening.start()]
        if text := text.rstrip(_SPACE) if opening[1] else text:
            yield Token("text", text, offset)
        offset = opening.end()
        if source.startswith("/*", offset):
            comment_end = _COMMENT_END.search(source, offset + 2)
            if comment_end is None or comment_end[1]:
                raise TemplateError.at(source, offset, "a comment must end with */}}")
            offset = comment_end.end()
            continue
        yield Token("open", "{{", opening.start())
        kind = "open"
        while kind != "close":
            match = _TOKEN.match(source, offset)
            if match is None:
                problem = f"unexpected {source[offset]!r}" if offset < len(source) else "}} is missing"
                if character := name_invisible(source[offset : offset + 1]):
                    problem = f"an action cannot have {character}"
                raise TemplateError.at(source, offset, problem)
            follows_space, kind = kind == "space", str(match.lastgroup)
            if kind != "space":
                yield Token(match[0] if kind == "symbol" else kind, match[0], offset, follows_space)
            offset = match.end()
    if offset < len(source):
        yield Token("text", source[offset:], offset)
    yield Token("end", "", len(source))


def constant_value(token: Token) -> str | int | float:
    """Return the value of a string, character or number. Raises ValueError."""
    if token.kind == "number":
        return _number(token.text)
    text = _unquote(token.text)
    if token.kind == "character" and len(text) != 1:
        raise ValueError(f"{token.text} is not one character; strings need double quotes")
    return text if token.kind == "string" else ord(text)


def _number(text: str) -> int | float:
    try:
        if re.fullmatch(r"[+-]?0[0-9]+", text):
            return int(text, 8)
        number = int(text, 0) if re.fullmatch(r"[+-]?(0[xXoObB]\w+|[0-9_]+)", text) else float(text)
    except ValueError:
        raise ValueError(f"{text} is not a number") from None
    if abs(number) >= (2**64 if isinstance(number, int) else float("inf")):
        raise ValueError(f"{text} is too large")
    return number


def _unquote(literal: str) -> str:
    if literal[0] == "`":
        return literal[1:-1].replace("\r", "")

    def unescape(escape: re.Match[bytes]) -> bytes:
        hexadecimal, octal, short, long, other = escape.groups()
        if hexadecimal or octal:
            return bytes([int(hexadecimal, 16) if hexadecimal else int(octal, 8)])
        if short or long:
            return chr(min(int(short or long, 16), 0x110000)).encode()
        if other[0] not in _CONTROL_CHARACTERS and other[0] != ord(literal[0]):
            raise ValueError(f"{literal} has an unknown escape; write \\\\ for a backslash")
        return bytes([_CONTROL_CHARACTERS.get(other[0], other[0])])

    return _ESCAPE.sub(unescape, literal[1:-1].encode()).decode(errors="replace")
