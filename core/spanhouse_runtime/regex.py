"""Regular expressions in the syntax of RE2, which are matched in linear time.

Python's `re` backtracks, so one silence could stop the process. Strings are passed as bytes, because the library would
encode a string again for each search, and rejects surrogates.
"""

import re
from functools import lru_cache
from typing import Annotated, Any

import re2
from pydantic import AfterValidator

_MAX_LENGTH = 100_000
_MAX_NAMED_GROUPS = 1000  # these always capture
_ESCAPE = re.compile(r"\\Q.*?(?:\\E|\Z)|(?P<unicode_class>\\[pP](?:\{\^?\w+\}|\w))|\\.", re.DOTALL)
# About 40,000 instructions. The time for each byte of a string is at most proportional to their number.
_MAX_BYTES = 512 << 10
# A class such as \pL has over 1,000 instructions, of which a character visits few.
_MAX_BYTES_WITH_UNICODE_CLASSES = 8 << 20


@lru_cache(maxsize=4096)
def compile_regex(expression: str, *, captures: bool = True) -> Any:
    """Return a pattern of `re2` for UTF-8 bytes. Raises ValueError."""
    if len(expression) > _MAX_LENGTH:
        reason = "it is too long"
    elif len(re.findall(r"\(\?P?<", expression)) > _MAX_NAMED_GROUPS:
        reason = f"it has more than {_MAX_NAMED_GROUPS} named groups"
    elif any(escape[0] == r"\C" for escape in _ESCAPE.finditer(expression)):
        reason = r"invalid escape sequence: \C"  # it matches a part of a character, and Go rejects it too
    else:
        try:
            simplified = _ESCAPE.sub(lambda escape: r"\d" if escape["unicode_class"] else escape[0], expression)
            pattern = _compile(simplified, _MAX_BYTES, captures)
            if simplified == expression:
                return pattern
            return _compile(expression, _MAX_BYTES_WITH_UNICODE_CLASSES, captures)
        except re2.error as error:
            reason = error.args[0].decode(errors="replace")[:200]
    raise ValueError(f"invalid regular expression {expression[:200]!r}: {reason}")


# Many alerts have the same values, and each call of the library lets other threads take the GIL.
@lru_cache(maxsize=16_384)
def matches_whole(expression: str, text: str) -> bool:
    """Return whether a whole text matches. Raises ValueError."""
    # Capturing takes quadratic time in the number of groups.
    return compile_regex(expression, captures=False).fullmatch(encode(text)) is not None


def encode(text: str) -> bytes:
    return text.encode(errors="replace")


def _compile(expression: str, max_bytes: int, captures: bool) -> Any:
    options = re2.Options()
    options.log_errors = False
    options.max_mem = max_bytes
    options.never_capture = not captures
    return re2.compile(encode(expression), options)


def _check(expression: str) -> str:
    compile_regex(expression)
    return expression


Regex = Annotated[str, AfterValidator(_check)]
