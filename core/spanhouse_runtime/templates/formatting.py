"""Values as text, in the notation of Go's package fmt, which templates from Prometheus and Alertmanager expect.

    sprintf("%-5s|%6.2f", "api", 0.5)  ->  api  |  0.50
    sprintf("%v", {"a": [1, 2]})       ->  map[a:[1 2]]
    sprintf("%d", "api")               ->  %!d(string=api)

A directive has the form `%`, flags, width, `.precision`, `[position]`, verb. The flags are `-` to align left, `0` to
pad with zeros, `+` or a space for the sign of a positive number, and `#` for a prefix such as `0x`.

Strings are joined and cut with the functions of `markup`, which remember the characters that the template's author
wrote, so that only data is escaped later. `spend` counts work against the template's limit, before a text is built.
"""

import math
import re
import sys
from decimal import Decimal

from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.markup import concatenate, keeping_markup, substitute, substring
from spanhouse_runtime.templates.values import Bytes, HasMethods, Struct, type_name

_DIRECTIVE = re.compile(
    r"%(?P<flags>[-+# 0]*)"
    r"(?P<width>\*|[0-9]+)?"
    r"(?:\.(?P<precision>\*|[0-9]*))?"
    r"(?:\[(?P<position>[0-9]+)\])?"
    r"(?P<verb>.?)",
    re.DOTALL,
)
_ESCAPES = {
    "\a": r"\a",
    "\b": r"\b",
    "\f": r"\f",
    "\n": r"\n",
    "\r": r"\r",
    "\t": r"\t",
    "\v": r"\v",
    "\\": r"\\",
    '"': r"\"",
}
_BASE_PREFIXES = {"x": "0x", "X": "0X", "o": "0", "b": "0b"}
_SURROGATES = range(0xD800, 0xE000)
_MAX_SHORT_ESCAPE = 0xFFFF
_DEFAULT_PRECISION = 6
_PLAIN_EXPONENTS = range(-4, 6)
"""The powers of ten for which `%g` writes no exponent."""


def format_value(value: object) -> str:
    """Return a value as the verb `%v` writes it."""
    return value if isinstance(value, str) else _format(value, "v")


def sprint(*values: object) -> str:
    """Join values, with a space between two that are not strings."""
    parts = []
    for index, value in enumerate(values):
        needs_space = index > 0 and not isinstance(value, str) and not isinstance(values[index - 1], str)
        if needs_space:
            parts.append(" ")
        parts.append(format_value(value))
    return concatenate(parts)


def join(separator: str, items: list[object]) -> str:
    texts = [format_value(item) for item in items]
    spend(len(texts), characters=sum(len(separator) + len(text) for text in texts))
    parts: list[str] = []
    for text in texts:
        if parts:
            parts.append(separator)
        parts.append(text)
    return concatenate(parts)


def sprintf(layout: str, *values: object) -> str:
    """Format values. As in Go, a wrong verb or number of values is reported in the text."""
    next_index = 0
    has_positions = False

    def read_size(text: str | None) -> int | None:
        """Return a width or precision. `*` takes it from the next value, and a lone `.` means 0."""
        nonlocal next_index
        if text is None:
            return None
        if text != "*":
            return int(text or 0)
        if next_index >= len(values) or not isinstance(size := values[next_index], int):
            raise ValueError("* needs an integer")
        next_index += 1
        return size

    def expand(directive: re.Match[str]) -> str:
        nonlocal next_index, has_positions
        flags, width_text, precision_text, position, verb = directive.groups()
        width = read_size(width_text) or 0
        precision = read_size(precision_text)
        if not verb:
            return "%!(NOVERB)"
        if verb == "%":
            return "%"
        if position:
            has_positions = True
            if not 1 <= int(position) <= len(values):
                return f"%!{verb}(BADINDEX)"
            next_index = int(position) - 1
        if next_index >= len(values):
            return f"%!{verb}(MISSING)"
        value = values[next_index]
        next_index += 1
        if width < 0:
            flags += "-"
        if precision is not None and precision < 0:
            return concatenate(["%!(BADPREC)", _format(value, verb, flags, abs(width))])
        return _format(value, verb, flags, abs(width), precision)

    text = substitute(_DIRECTIVE, expand, layout)
    unused = values[next_index:]
    if unused and not has_positions:
        text = concatenate([text, f"%!(EXTRA {', '.join(map(_with_type, unused))})"])
    return text


def _format(value: object, verb: str, flags: str = "", width: int = 0, precision: int | None = None) -> str:
    """Apply one directive to a value, or to each item of a list, map or struct."""
    length = len(value) if isinstance(value, str) else 0
    spend(characters=width + (precision or 0) + length)

    def part(item: object) -> str:
        return _format(item, verb, flags, width, precision)

    if isinstance(value, HasMethods) and "String" in value.methods and verb in "vsq":
        value = value.methods["String"](value)
    match value:
        case _ if verb == "T":
            text = type_name(type(value))
        case Bytes() if verb in "sq":
            return part(bytes(value).decode(errors="replace"))
        case list():
            return f"[{' '.join(map(part, value))}]"
        case dict():
            pairs = (f"{part(key)}:{part(item)}" for key, item in sorted(value.items()))
            return f"map[{' '.join(pairs)}]"
        case Struct():
            return "{" + " ".join(map(part, value.fields.values())) + "}"
        case None if verb == "v":
            text = "<nil>"
        case bool() if verb in "vt":
            text = str(value).lower()
        case str() if verb in "vsq":
            text = substring(value, 0, precision)
            if verb == "q":
                text = concatenate(['"', keeping_markup(_escape_quoted)(text), '"'])
        case str() if verb in "xX":
            text = "".join(format(byte, "02" + verb) for byte in value.encode(errors="replace")[:precision])
        case int() if verb == "c":
            is_character = 0 <= value <= sys.maxunicode and int(value) not in _SURROGATES
            text = chr(value) if is_character else "\N{REPLACEMENT CHARACTER}"
        case int() if verb in "vdxXob" and not isinstance(value, bool):
            return _format_integer(value, verb.replace("v", "d"), flags, width, precision)
        case float() if verb in "veEfFgG":
            return _format_float(value, verb.replace("v", "g"), flags, width, precision)
        case _:
            return f"%!{verb}({_with_type(value, flags, width, precision)})"
    if len(text) >= width:
        return text
    return _pad_text(text, flags, width)


def _with_type(value: object, flags: str = "", width: int = 0, precision: int | None = None) -> str:
    """Return a value as Go's complaints show it, such as `int=3`."""
    if value is None:
        return "<nil>"
    return f"{type_name(type(value))}={_format(value, 'v', flags, width, precision)}"


def _format_integer(value: int, verb: str, flags: str, width: int, precision: int | None) -> str:
    digits = format(abs(value), verb).zfill(precision or 0)
    if "#" in flags:
        digits = _BASE_PREFIXES.get(verb, "") + digits
    return _pad_number(digits, value < 0, flags, width)


def _format_float(value: float, verb: str, flags: str, width: int, precision: int | None) -> str:
    if not math.isfinite(value):
        # Go never pads these words with zeros, and writes `+Inf` even without the flag `+`.
        flags = flags.replace("0", "")
        if math.isnan(value):
            return _pad_number("NaN", False, flags, width)
        return _pad_number("Inf", value < 0, flags + "+", width)
    if precision is not None:
        digits = format(abs(value), f".{precision}{verb}")
    elif verb in "gG":
        digits = _shortest_digits(abs(value), verb)
    else:
        digits = format(abs(value), f".{_DEFAULT_PRECISION}{verb}")
    is_negative = math.copysign(1, value) < 0  # also for -0.0
    return _pad_number(digits, is_negative, flags, width)


def _shortest_digits(value: float, verb: str) -> str:
    """Return the fewest digits that identify a float, as Go's `%g` does. That of Python would round to six."""
    shortest = Decimal(repr(value)).normalize()
    exponent = shortest.adjusted()
    if exponent in _PLAIN_EXPONENTS:
        return f"{shortest:f}"
    mantissa = shortest.scaleb(-exponent)
    letter = "e" if verb == "g" else "E"
    return f"{mantissa:f}{letter}{exponent:+03}"


def _pad_text(text: str, flags: str, width: int) -> str:
    missing = width - len(text)
    if "-" in flags:
        return concatenate([text, " " * missing])
    filler = "0" if "0" in flags else " "
    return concatenate([filler * missing, text])


def _pad_number(digits: str, is_negative: bool, flags: str, width: int) -> str:
    """Add the sign and the padding. Zeros go between the sign and the digits."""
    sign = ""
    if is_negative:
        sign = "-"
    elif "+" in flags:
        sign = "+"
    elif " " in flags:
        sign = " "

    if "-" in flags:
        return (sign + digits).ljust(width)
    if "0" in flags:
        return sign + digits.rjust(width - len(sign), "0")
    return (sign + digits).rjust(width)


def _escape_quoted(text: str) -> str:
    """Return a text as it stands between the quotes of a string literal of Go."""
    return "".join(map(_escape_character, text))


def _escape_character(character: str) -> str:
    if character in _ESCAPES:
        return _ESCAPES[character]
    if character.isprintable():
        return character
    code = ord(character)
    if character.isascii():
        return f"\\x{code:02x}"
    if code <= _MAX_SHORT_ESCAPE:
        return f"\\u{code:04x}"
    return f"\\U{code:08x}"
