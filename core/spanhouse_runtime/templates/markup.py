"""Strings that remember which of their characters the author of a template wrote.

In `printf "<%s|runbook>" .Annotations.url`, the brackets are markup and the address is data. Only data is escaped.
A function that returns an ordinary string makes all of it data, which is the safe side.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Self

from spanhouse_runtime.templates.errors import spend

_RUN = re.compile("m+|d+")


class Markup(str):
    """Text that remembers which characters are markup, so that only the data in it is escaped.

    mask: for each character, `m` for markup or `d` for data. By default, all are markup.
    """

    mask: str

    def __new__(cls, text: str, mask: str | None = None) -> Self:
        markup = super().__new__(cls, text)
        markup.mask = "m" * len(text) if mask is None else mask
        return markup


def mask_of(text: str) -> str:
    return text.mask if isinstance(text, Markup) else "d" * len(text)


def concatenate(texts: Iterable[str]) -> str:
    parts = list(texts)
    text = "".join(parts)
    return Markup(text, "".join(map(mask_of, parts))) if any(isinstance(part, Markup) for part in parts) else text


def substring(text: str, start: int, end: int | None = None) -> str:
    return Markup(text[start:end], text.mask[start:end]) if isinstance(text, Markup) else text[start:end]


def substitute(pattern: re.Pattern[str], replace: Callable[[re.Match[str]], str], text: str) -> str:
    """Replace all matches, like `pattern.sub`."""
    parts, copied = [], 0
    for match in pattern.finditer(text):
        parts += [substring(text, copied, match.start()), replace(match)]
        copied = match.end()
    return concatenate([*parts, substring(text, copied)])


def keeping_markup(convert: Callable[[str], str]) -> Callable[[str], str]:
    """Return a template function for a conversion of single characters, such as that to upper case."""

    def function(text: str) -> str:
        result = convert(text)
        if not isinstance(text, Markup):
            return result
        mask = "".join(kind * len(convert(part)) for part, kind in _runs(text))
        return Markup(result, mask) if len(mask) == len(result) else result

    return function


def escape_data(text: str, escape: Callable[[str], str]) -> str:
    if not isinstance(text, Markup):
        return escape(text)
    parts = [""]
    for part, kind in _runs(text):
        # Templates for Markdown often add backslashes with `reReplaceAll`. A second one would cancel the first.
        has_backslash = (len(parts[-1]) - len(parts[-1].rstrip("\\"))) % 2 == 1
        if kind == "d" and has_backslash and escape(part[0]) == "\\" + part[0]:
            parts.append(part[0] + escape(part[1:]))
        else:
            parts.append(part if kind == "m" else escape(part))
    return "".join(parts)


def _runs(text: Markup) -> Iterator[tuple[str, str]]:
    for run in _RUN.finditer(text.mask):
        spend()
        yield text[run.start() : run.end()], run[0][0]
