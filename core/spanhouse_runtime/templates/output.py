"""The text that an expansion writes, with a size limit and the escaping of values."""

import json
import re
from collections.abc import Callable
from urllib.parse import quote

from spanhouse_runtime.templates.errors import spend
from spanhouse_runtime.templates.formatting import format_value
from spanhouse_runtime.templates.markup import Markup, concatenate, escape_data, mask_of, substitute

_ENTITIES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&#34;", "'": "&#39;", "\0": "\ufffd"})
_SPECIAL_IN_HTML = re.compile("[&<>\"'\0]")
_UNQUOTED_ENTITIES = str.maketrans({character: f"&#{ord(character)};" for character in " \t\n\f\r=`"})
# A start tag, and its > unless the text ends within it.
_TAG = re.compile(r"""(<[a-zA-Z](?:=\s*"[^"]*"?|=\s*'[^']*'?|[^>])*+)(>?)""")
# An attribute of a tag. Only the last one can lack its closing quote.
_ATTRIBUTE = re.compile(r"""([^\s="']+)(?:\s*=\s*(?:(["'])(.*?)(\2|\Z)|(\S*)))?""", re.DOTALL)
_URL_ATTRIBUTES = frozenset({"href", "src", "action", "background", "cite", "formaction", "poster"})
_UNSAFE_SCHEME = re.compile(r"(?!(?:https?|mailto):)[^/:]*:", re.IGNORECASE)


class SafeHtml(Markup):
    """HTML, which is written without escaping."""


class SafeUrl(Markup):
    """A URL or a part of one, which is neither checked nor encoded as a query parameter."""


def escape_html(text: str) -> SafeHtml:
    """Return HTML whose entities count as markup, so that they are not escaped twice."""
    escaped = substitute(_SPECIAL_IN_HTML, lambda match: Markup(match[0].translate(_ENTITIES)), text)
    return SafeHtml(escaped, mask_of(escaped))


class Output:
    """Plain text. escape: applied to the data in each value. has_markup: whether string constants are markup."""

    def __init__(self, max_characters: int, escape: Callable[[str], str] | None = None) -> None:
        self.has_markup = escape is not None
        self._escape = escape
        self._parts: list[str] = []
        self._size = 0
        self._max_characters = max_characters

    def write(self, text: str) -> None:
        self._size += len(text)
        if self._size > self._max_characters:
            raise ValueError(f"the result has more than {self._max_characters} characters")
        self._parts.append(text)

    def write_value(self, value: object) -> None:
        self.write(self._format("<no value>" if value is None else value))

    def text(self) -> str:
        return "".join(self._parts)

    def _format(self, value: object) -> str:
        return escape_data(format_value(value), self._escape) if self._escape else format_value(value)


class MarkupOutput(Output):
    """Text that becomes a value of other templates, which escape the data in it."""

    def __init__(self, max_characters: int) -> None:
        super().__init__(max_characters)
        self.has_markup = True

    def write(self, text: str) -> None:
        super().write(Markup(text))

    def write_value(self, value: object) -> None:
        super().write("<no value>" if value is None else format_value(value))

    def text(self) -> str:
        return concatenate(self._parts)


class JsonOutput(Output):
    """JSON or YAML, in which values are escaped between double quotes."""

    _is_in_string = False

    def write(self, text: str) -> None:
        super().write(text)
        self._is_in_string ^= re.sub(r"\\.", "", text).count('"') % 2 == 1

    def write_value(self, value: object) -> None:
        text = self._format("<no value>" if value is None else value)
        if self._is_in_string:
            text = escape_data(text, lambda data: json.dumps(data, ensure_ascii=False)[1:-1])
        super().write(text)


class HtmlOutput(Output):
    """HTML, in which values are escaped for text, attributes and URLs.

    Unlike Go's html/template, this has no special rules for scripts and style sheets, and it keeps comments.
    """

    _open_tag = ""

    def write(self, text: str) -> None:
        super().write(text)
        spend(0, characters=len(self._open_tag))
        tags = _TAG.findall(self._open_tag + text)
        self._open_tag = tags[-1][0] if tags and not tags[-1][1] else ""

    def write_value(self, value: object) -> None:
        text = "" if value is None else self._format(value)
        if not self._open_tag:
            self.write(text if isinstance(value, SafeHtml) else text.translate(_ENTITIES))
            return
        attributes = list(_ATTRIBUTE.finditer(self._open_tag))
        spend(len(attributes))
        name, opening_quote, quoted, closing_quote, unquoted = attributes[-1].groups("")
        if name.lower() in _URL_ATTRIBUTES:
            text = _escape_url(text, prefix=quoted or unquoted, is_safe=isinstance(value, SafeUrl))
        text = text.translate(_ENTITIES)
        text = text.replace("&amp;", "&") if isinstance(value, SafeHtml) else text
        self.write(text if opening_quote and not closing_quote else text.translate(_UNQUOTED_ENTITIES))


def _escape_url(text: str, prefix: str, *, is_safe: bool) -> str:
    if not is_safe and not prefix.strip() and _UNSAFE_SCHEME.match(text):
        return "#ZgotmplZ"  # what Go writes
    is_parameter = not is_safe and ("?" in prefix or "#" in prefix)
    return quote(text, safe="" if is_parameter else "!#$&*+,/:;=?@[]%", errors="replace")
