"""The field `pattern` of log records, such as `user * opened order *`."""

import re
from collections.abc import Sequence
from itertools import groupby

from spanhouse_query.filters.values import Bind

WILDCARD = "*"
# Separators become spaces, and the characters of variable words become 0.
_TRANSLATED = b"=,;:()[]{}<>\"'|123456789/@\\"
_WORD = re.compile(r"""[^\s=,;:()\[\]{}<>"'|]+""", re.ASCII)
_VARIABLE = re.compile(r"[0-9/@\\]")
# Both the short and the long names.
_DATE_WORDS = sorted(
    {
        name[:length]
        for length in (3, None)
        for name in (
            *("January", "February", "March", "April", "May", "June", "July", "August", "September", "October"),
            *("November", "December", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"),
        )
    }
    | {"AM", "PM", "Sept"}
)


def shape_text(body: str) -> str:
    """Return the SQL expression for the words of a body.

    The column `shape` is their hash (schema/logs.sql), but with the names in dates, so it has more values.
    """
    line = rf"substringIndex(substring({body}, 1, 512), '\n', 1)"
    words = f"splitByWhitespace(translate({line}, unhex('{_TRANSLATED.hex()}'), '{' ' * 15}{'0' * 12}'))"
    is_variable = f"w LIKE '%0%' OR w IN {tuple(_DATE_WORDS)}"
    return f"toValidUTF8(arrayStringConcat(arrayCompact(arrayMap(w -> if({is_variable}, '*', w), {words})), ' '))"


def is_specific(words: Sequence[str]) -> bool:
    """Return whether a wildcard may stand for any words. With fewer than two others, it would match unrelated lines."""
    return len(words) - words.count(WILDCARD) >= 2


def collapse(words: Sequence[str]) -> tuple[str, ...]:
    """Return the words without repetitions of the word before."""
    return tuple(word for index, word in enumerate(words) if not index or word != words[index - 1])


def _is_variable(word: str) -> bool:
    return bool(_VARIABLE.search(word)) or word in _DATE_WORDS


def mask_values(text: str) -> str:
    """Replace the variable words of a text as a pattern does, but keep its punctuation."""
    masked = _WORD.sub(lambda word: WILDCARD if _is_variable(word[0]) else word[0], text)
    return re.sub(r"\*(?:[:, ]\*)+", WILDCARD, masked)


def constant_parts(line: str, pattern: str) -> list[str]:
    """Return the texts of a line, with their punctuation, around the wildcards of its pattern."""
    constants = set(pattern.split(" ")) - {WILDCARD}
    parts, start = [], 0
    for is_constant, run in groupby(_WORD.finditer(line), lambda word: word[0] in constants):
        if not is_constant:
            words = list(run)
            parts.append(line[start : words[0].start()])
            start = words[-1].end()
    return [*parts, line[start:]]


def fits_pattern(pattern: str, bind: Bind) -> str:
    """Return the SQL condition that a record has a pattern. A whole line stands for its own pattern."""
    words = collapse([WILDCARD if _is_variable(word) else word for word in _WORD.findall(pattern)])
    text = shape_text("body")
    if is_specific(words):
        like = " ".join("_%" if word == WILDCARD else re.sub("[%_]", r"\\\g<0>", word) for word in words)
        condition = f"{text} LIKE {bind(like)}"
    else:
        condition = f"{text} = {bind(' '.join(words))}"
    # Searching for one word is much faster than splitting each body.
    constants = (word for word in words if word != WILDCARD and "\N{REPLACEMENT CHARACTER}" not in word)
    return f"(position(body, {bind(max(constants, key=len, default=''))}) > 0 AND {condition})"
