"""Protection of terminals against control characters in text from clients, which could forge lines."""

import re

# C0, DEL and C1, characters that change the direction of text (Unicode's Bidi_Control), line and paragraph separators,
# and surrogates, which cannot be encoded.
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ud800-\udfff]")


def escape_control_characters(text: str, *, keep_newlines: bool = False) -> str:
    r"""Replace control characters in a string by JSON escapes, such as `\u001b`."""
    if keep_newlines:
        return "\n".join(map(escape_control_characters, text.split("\n")))
    return _CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", text)
