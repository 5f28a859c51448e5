"""Regular expressions in RE2 syntax, which are matched in linear time.

Python's `re` backtracks, so one silence could stop the process. Expressions are therefore translated for the engine of
Rust, which pydantic contains. It has the guarantees of RE2, but accepts more, and reads a few constructs differently.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import lru_cache

from pydantic_core import SchemaError, SchemaValidator, core_schema

MAX_SIZE = 10_000
"""Most characters and classes in an expression, with counted repetitions written out. Time is proportional to it."""
_MAX_COUNT = 1000

_ESCAPE = r"\\(?:[pP](?:\{\^?\w+\}|\w)|x\{[0-9a-fA-F]+\}|x[0-9a-fA-F]{2}|0[0-7]{0,2}|[1-7][0-7]{1,2}|.?)"
_TOKEN = re.compile(
    rf"""
      \\Q(?P<quoted>.*?)(?:\\E|\Z)
    | (?P<repetition>(?:[*+?]|\{{(?P<least>0|[1-9][0-9]*)(?:,(?P<most>0|[1-9][0-9]*)?)?\}})\??)
    | (?P<flags>\(\?[imsU]*(?:-[imsU]+)?\))
    | (?P<group>\(\?[imsU]*(?:-[imsU]+)?:|\(\?P?<\w+>|\((?!\?))
    | \[(?P<negation>\^?)(?P<members>\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*+)(?P<end>\]?)
    | \(\? | {_ESCAPE} | .
    """,
    re.DOTALL | re.VERBOSE | re.ASCII,
)
_MEMBER = re.compile(
    rf"(?P<set>\[:\^?\w+:\]|\\[dDsSwW]|\\[pP](?:\{{\^?\w+\}}|\w))|(?P<low>{_ESCAPE}|.)(?:-(?P<high>{_ESCAPE}|.))?",
    re.DOTALL | re.ASCII,
)
# In Rust, these classes and word boundaries also cover characters beyond ASCII.
_PERL_CLASSES = {"d": "0-9", "s": r"\t\n\f\r ", "w": "0-9A-Za-z_"}
_OPERATORS = {r"\b": r"(?-u:\b)", r"\B": r"(?-u:\B)"} | {text: text for text in (r"\A", r"\z", "^", "$", ".")}
_POSIX_CLASS = re.compile(
    r"\[:\^?(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):]"
)


@lru_cache(maxsize=4096)
def compile_regex(expression: str) -> Callable[[str], bool]:
    """Return a function that tests whether a whole text matches. Raises ValueError."""
    try:
        schema = core_schema.str_schema(pattern=rf"\A(?:{_translate(expression)})\z", regex_engine="rust-regex")
        return SchemaValidator(schema).isinstance_python
    except (ValueError, SchemaError) as error:
        reason = str(error).splitlines()[-1].rpartition("error: ")[2].strip()
        raise ValueError(f"invalid regular expression {expression[:200]!r}: {reason}") from error


class _Group:
    """The translation of a group so far. count: largest product of nested counted repetitions."""

    def __init__(self, opening: str) -> None:
        self.opening = opening
        self.parts: list[str] = []
        self.size = self.last_size = self.last_count = 0
        self.count = 1

    def add(self, text: str, size: int = 1, count: int = 1) -> None:
        self.parts.append(text)
        self.size += size
        self.count = max(self.count, count)
        self.last_size, self.last_count = size, count

    def repeat(self, operator: str, times: int) -> None:
        if not self.last_size:
            raise ValueError(f"nothing to repeat before {operator}")
        if self.last_count * times > _MAX_COUNT:
            raise ValueError(f"more than {_MAX_COUNT} repetitions")
        self.add(operator, self.last_size * (times - 1), self.last_count * times)
        self.last_size = 0


def _translate(expression: str) -> str:
    if len(expression) > 10 * MAX_SIZE:
        raise ValueError("it is too large")
    groups = [_Group("")]
    for token in _TOKEN.finditer(expression):
        text, group = token[0], groups[-1]
        if token["group"]:
            groups.append(_Group(text if text.endswith(":") else "(?:"))
        elif text == ")":
            if len(groups) == 1:
                raise ValueError("unexpected )")
            groups.pop()
            groups[-1].add(f"{group.opening}{''.join(group.parts)})", group.size + 1, group.count)
        elif token["repetition"]:
            group.repeat(text, max(1, int(token["most"] or token["least"] or 1)))
        elif token["flags"] or text == "|":
            group.add(text.replace("(?)", ""), size=0)
        else:
            for atom in _atoms(token):
                group.add(atom)
    if len(groups) > 1:
        raise ValueError("missing closing )")
    if groups[0].size > MAX_SIZE:
        raise ValueError("it is too large")
    return "".join(groups[0].parts)


def _atoms(token: re.Match[str]) -> Iterator[str]:
    text = token[0]
    if text == "(?":
        raise ValueError("RE2 does not support this use of (?")
    if token["quoted"] is not None:
        if not text.endswith(r"\E"):
            raise ValueError(r"missing closing \E")
        yield from map(_literal, token["quoted"])
    elif text in _OPERATORS:
        yield _OPERATORS[text]
    elif token["members"] is None:
        yield _members(text)
    elif token["end"]:
        yield f"[{token['negation']}{_members(token['members'])}]"
    else:
        raise ValueError("missing closing ]")


def _members(text: str) -> str:
    """Translate the content of a character class, or a single character or escape."""
    return "".join(
        _set(member["set"]) if member["set"] else "-".join(map(_character, filter(None, member.group("low", "high"))))
        for member in _MEMBER.finditer(text)
    )


def _set(text: str) -> str:
    if text.startswith("["):
        if not _POSIX_CLASS.fullmatch(text):
            raise ValueError(f"unknown character class {text}")
        return text
    letter, name = text[1], text[2:].strip("{}")
    if not name:
        return f"[{'^' * letter.isupper()}{_PERL_CLASSES[letter.lower()]}]"
    return rf"\{letter.swapcase() if name.startswith('^') else letter}{{{name.lstrip('^')}}}"


def _character(text: str) -> str:
    if not text.startswith("\\"):
        return _literal(text)
    code = text[1:]
    if code in tuple("afnrtv") or (code.startswith("x") and len(code) > 1):
        return text
    if code == "0" or (len(code) > 1 and code.isdigit()):
        return _literal(chr(int(code, 8)))
    if len(code) == 1 and code.isascii() and not code.isalnum():
        return _literal(code)
    raise ValueError(f"invalid escape sequence {text}")


def _literal(character: str) -> str:
    return rf"\x{{{ord(character):x}}}"
