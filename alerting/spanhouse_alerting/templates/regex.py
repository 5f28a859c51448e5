"""Regular expressions in the syntax of RE2, for the functions `match` and `reReplaceAll`.

Python's engine can take exponential time and cannot be interrupted, so it only matches single characters and anchors
here. The search visits each pair of instruction and position once. Unicode classes such as `\\pL` are not supported.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TypeAlias

from spanhouse_alerting.templates.errors import spend

# Match a character or anchor; store the position in a slot; or jump by one of these distances, preferably the first.
_Instruction: TypeAlias = re.Pattern[str] | int | tuple[int, ...]
_Program: TypeAlias = list[_Instruction]

_MAX_INSTRUCTIONS = 5_000
_TOKEN = re.compile(
    r"""
      (?P<repeat>[*+?]|\{(?P<least>[0-9]+)(?P<comma>,(?P<most>[0-9]*))?\})(?P<lazy>\?)?
    | \(\?(?P<on>[ims]*)(?:-(?P<off>[ims]+))?(?P<scope>[:)])
    | (?P<group>\((?:\?P?<(?P<name>\w+)>)?)
    | \[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]? | \\x\{\w+\} | \\x\w\w | \\[0-7]{3} | \\?.
    """,
    re.DOTALL | re.VERBOSE,
)
_QUOTED = re.compile(r"\\Q(.*?)(?:\\E|\Z)|\\.", re.DOTALL)
_DIFFERENT_IN_PYTHON = re.compile(r"\[:(\w+):\]|\\x\{(\w+)\}|\\.|(?<=.)[\[&~|]", re.DOTALL)
_CLASSES = {
    **{"alnum": "0-9A-Za-z", "alpha": "A-Za-z", "blank": r"\t ", "digit": "0-9", "lower": "a-z", "upper": "A-Z"},
    **{"punct": r"!-/:-@\[-`{-~", "space": r"\s", "word": r"\w", "xdigit": "0-9A-Fa-f", "print": " -~"},
}
_REFERENCE = re.compile(r"\$(?:\$|(\w+)|\{(\w+)\})", re.ASCII)


def matches(pattern: str, text: str) -> bool:
    """Return whether a part of a text matches."""
    return _search(_compile(pattern)[0], text, 0) is not None


def replace_all(pattern: str, replacement: str, text: str) -> str:
    """Replace all matches. `$1`, `${1}` and `${name}` in the replacement stand for groups."""
    program, groups = _compile(pattern)

    def group(reference: re.Match[str]) -> str:
        number = groups.get(reference[1] or reference[2], -1)
        part = text[slots[2 * number] : slots[2 * number + 1]] if slots and 2 * number in slots else ""
        spend(characters=len(part))
        return "$" if reference[0] == "$$" else part

    result, copied, start = "", 0, 0
    while start <= len(text) and (slots := _search(program, text, start)):
        spend(characters=len(replacement))
        # An empty match directly after another match does not count.
        if slots[1] > copied or slots[0] == 0:
            result += text[copied : slots[0]] + _REFERENCE.sub(group, replacement)
        copied, start = slots[1], max(slots[1], start + 1)
    return result + text[copied:]


def _search(program: _Program, text: str, start: int) -> dict[int, int] | None:
    """Return where the groups of the first match begin (slot 2n) and end (slot 2n + 1)."""
    visited: set[tuple[int, int]] = set()
    for first in range(start, len(text) + 1):
        # Attempts that fail at the first character are cheap, and most do.
        if isinstance(program[1], re.Pattern) and not program[1].match(text, first):
            continue
        threads: list[tuple[int, int, dict[int, int]]] = [(0, first, {})]
        while threads:
            counter, position, slots = threads.pop()
            if counter == len(program):
                return slots
            if (counter, position) in visited:
                continue
            visited.add((counter, position))
            spend(characters=len(slots))
            instruction = program[counter]
            if isinstance(instruction, tuple):
                threads += [(counter + distance, position, slots) for distance in reversed(instruction)]
            elif isinstance(instruction, int):
                threads.append((counter + 1, position, {**slots, instruction: position}))
            elif match := instruction.match(text, position):
                threads.append((counter + 1, match.end(), slots))
    return None


@lru_cache(maxsize=256)
def _compile(pattern: str) -> tuple[_Program, dict[str, int]]:
    """Return the instructions for a pattern, and the numbers of its groups by number and name. Raises ValueError."""
    unquoted = _QUOTED.sub(lambda part: part[0] if part[1] is None else re.escape(part[1]), pattern)
    tokens = list(_TOKEN.finditer(unquoted + ")"))[::-1]
    groups = {"0": 0}
    try:
        program = _alternatives(tokens, groups, flags=frozenset())
        if tokens:
            raise re.error("unexpected )")
    except re.error as error:
        raise ValueError(f"the regular expression {pattern!r} is invalid or not supported: {error.msg}") from None
    return [0, *program, 1], groups


def _alternatives(tokens: list[re.Match[str]], groups: dict[str, int], flags: frozenset[str]) -> _Program:
    """Compile the tokens up to the next unmatched `)`."""
    alternatives: list[_Program] = [[]]
    last: _Program | None = None  # what a repetition would apply to
    size = 0
    while (token := _next_token(tokens))[0] != ")":
        sequence = alternatives[-1]
        changed_flags = flags.union(token["on"] or "").difference(token["off"] or "")
        if token[0] == "|":
            alternatives.append([])
            last = None
        elif token["repeat"]:
            if last is None:
                raise re.error(f"{token[0]} has nothing to repeat")
            size -= len(sequence)
            sequence[len(sequence) - len(last) :] = _repeat(last, token)
            size, last = size + len(sequence), None
        elif token["scope"] == ")":
            flags, last = changed_flags, None
        else:
            if token["group"]:
                number = max(groups.values()) + 1
                groups |= {str(number): number, token["name"] or str(number): number}
                last = [2 * number, *_alternatives(tokens, groups, flags), 2 * number + 1]
            else:
                last = _alternatives(tokens, groups, changed_flags) if token["scope"] else [_atom(token[0], flags)]
            sequence += last
            size += len(last)
        spend(10, characters=len(groups))
        if size + len(alternatives) > _MAX_INSTRUCTIONS:
            raise re.error("it is too large")
    program = alternatives.pop()
    for sequence in reversed(alternatives):
        program = [(1, len(sequence) + 2), *sequence, (len(program) + 1,), *program]
    return program


def _next_token(tokens: list[re.Match[str]]) -> re.Match[str]:
    if not tokens:
        raise re.error("a bracket is not closed")
    return tokens.pop()


def _repeat(body: _Program, token: re.Match[str]) -> _Program:
    least, most = {"*": (0, None), "+": (1, None), "?": (0, 1)}.get(token["repeat"]) or _counts(token)
    if (most or least) * (len(body) + 1) > _MAX_INSTRUCTIONS or (most is not None and most < least):
        raise re.error(f"{token[0]} is not a valid number of repetitions")
    order = -1 if token["lazy"] else 1
    if most is None:
        loop = [*body, (-len(body), 1)[::order]]
        return body * (least - 1) + loop if least else [(1, len(loop) + 1)[::order], *loop]
    optional: _Program = []
    for remaining in range(most - least, 0, -1):
        optional += [(1, remaining * (len(body) + 1))[::order], *body]
    return body * least + optional


def _counts(token: re.Match[str]) -> tuple[int, int | None]:
    least = int(token["least"])
    return least, int(token["most"]) if token["most"] else None if token["comma"] else least


def _atom(text: str, flags: frozenset[str]) -> re.Pattern[str]:
    def translate(part: re.Match[str]) -> str:
        if part[1] and part[1] not in _CLASSES:
            raise re.error(f"unknown class {part[0]}")
        if part[1] or part[2]:
            return _CLASSES[part[1]] if part[1] else rf"\U{part[2]:0>8}"
        return part[0] if part[0][0] == "\\" else "\\" + part[0]

    is_end = text == r"\z" or (text == "$" and "m" not in flags)
    # ASCII is for \w, \d and \b, but would also keep other letters from ignoring case.
    ascii_flag = "a" if "\\" in text else "u"
    return re.compile(
        f"(?{ascii_flag}{''.join(flags)})" + (r"\Z" if is_end else _DIFFERENT_IN_PYTHON.sub(translate, text))
    )
