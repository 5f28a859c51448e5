"""Characters that an editor does not show, which often come with text that is copied from a web page."""

import codecs
import re
import unicodedata
from collections.abc import Iterator

import yaml

_INVISIBLE = re.compile(
    "[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\xa0\xad\u034f\u115f\u1160\u1680\u2000-\u200b\u2028-\u202f\u205f-\u206f"
    "\u2800\u3164\ufeff\uffa0\ufff9-\ufffb\ufffe\uffff]"
    # After other characters than ASCII, these are ordinary parts of emoji and of some scripts.
    "|(?<![^\0-\x7f])[\u061c\u180e\u200c-\u200f\u3000\ufe00-\ufe0f\U000e0000-\U000e01ef](?!\u20e3)"
)
_LINE = re.compile("[^\r\n\x85\u2028\u2029]*(?:\r\n|.|$)", re.DOTALL)  # as YAML counts them
_UP_TO_VALUE = re.compile(r"[ -]*\w*(?:: *)?.?", re.DOTALL)
_COMMENT = re.compile(r"(?:^| )# .*")
_SECRET = re.compile(r"(?:password|secret|token|credentials|key)\W?: ")
# Keys whose values are compared or looked up. In prose, a no-break space is no mistake.
_EXACT_KEY = re.compile(
    r"(?:\w+_)?(?:expr|alert|record|labels|match|match_re|matchers|equal|by|receiver|service|good|bad|total|templates"
    r"|files?|url|smarthost|to|channel|id|password|secret|token|credentials|key)|disabled_rules|auth_username"
)


def name_invisible(text: str) -> str:
    """Return a phrase that names the first invisible character of a string, or an empty string."""
    if not (match := _INVISIBLE.search(text)):
        return ""
    name = unicodedata.name(match[0], "control character").lower()
    return f"the invisible character U+{ord(match[0]):04X} ({name})"


class InvisibleCharacters:
    """Finds them in the source of a YAML file, where an escape sequence does not count. Yields lines and phrases."""

    def __init__(self, content: bytes | str) -> None:
        if isinstance(content, bytes):
            is_utf16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
            content = content.decode("utf-16" if is_utf16 else "utf-8", errors="replace")
        self._lines: list[str] = _LINE.findall(content.removeprefix("\ufeff"))

    def forbidden(self) -> Iterator[tuple[int, str]]:
        """Find those that YAML allows nowhere."""
        for index, line in enumerate(self._lines):
            if match := yaml.reader.Reader.NON_PRINTABLE.search(line):
                yield from self._find(index, match.start(), match.end())

    def before_error(self, line: int) -> Iterator[tuple[int, str]]:
        """Find those that can cause a syntax error in a line, the nearest first."""
        for index, text in reversed(list(enumerate(self._lines[:line]))):
            if index == line - 1 and "\t" in text:
                yield line, "a tab (U+0009), but YAML needs spaces"
            start_of_value = _UP_TO_VALUE.match(text)
            yield from self._find(index, 0, start_of_value.end() if start_of_value and index < line - 2 else None)

    def in_node(self, node: yaml.Node, *, is_exact: bool = False) -> Iterator[tuple[int, str]]:
        """Find those in keys, and in values that must be exact."""
        if isinstance(node, yaml.MappingNode):
            for key, value in node.value:
                yield from self.in_node(key, is_exact=True)
                yield from self.in_node(value, is_exact=is_exact or bool(_EXACT_KEY.fullmatch(str(key.value))))
        elif isinstance(node, yaml.SequenceNode):
            for item in node.value:
                yield from self.in_node(item, is_exact=is_exact)
        elif is_exact:
            start, end = node.start_mark, node.end_mark
            for index in range(start.line, min(end.line + 1, len(self._lines))):
                yield from self._find(
                    index, start.column * (index == start.line), end.column if index == end.line else None
                )

    def _find(self, index: int, start: int, end: int | None) -> Iterator[tuple[int, str]]:
        line = self._lines[index]
        if phrase := name_invisible(_COMMENT.sub("", line[start:end])):
            secret = _SECRET.search(line)
            yield index + 1, "an invisible character" if secret and name_invisible(line[secret.end() :]) else phrase
