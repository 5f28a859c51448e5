"""A filter as the user wrote it, with what the parser learned about it besides the syntax tree."""

from dataclasses import dataclass, field

from spanhouse_query.filters.ast import Attribute, Everything, Field, Node
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.subject import Subject


@dataclass(frozen=True, slots=True)
class Reading:
    """How a part of a filter with two meanings was read. alternative: the whole filter with the other meaning."""

    message: str
    alternative: str | None = None


@dataclass(slots=True)
class Term:
    """A condition as it was written. token: its name. is_optional: whether it is negated or an alternative.

    whole_key: for a name after `root.` or `trace.`, the attribute with this prefix, which matches too.
    """

    token: Token
    name: Field | Attribute
    operator: str
    values: list[Token]
    is_optional: bool = False
    whole_key: Attribute | None = None


@dataclass(slots=True)
class Search:
    """The text of a filter, and the results of parsing it.

    has_plain_text: whether words and `name:value` can stand in place of conditions.
    is_exact: whether `name:value` needs the whole value, and `guesses` are errors.
    names: the field or attribute for the name in each condition, unless it can stand for both.
    guesses: tokens that can be meant as text, but were read as a wildcard, a negation or a value.
    quoted_wildcards: strings that would be wildcards without their quotes.
    terms, words: the conditions and the plain texts.
    other_readings: what the text may mean if it finds nothing.
    """

    text: str
    subject: Subject
    has_plain_text: bool = True
    is_exact: bool = False
    node: Node = field(default_factory=Everything)
    readings: list[Reading] = field(default_factory=list)
    names: dict[Token, Field | Attribute] = field(default_factory=dict)
    guesses: list[Token] = field(default_factory=list)
    quoted_wildcards: list[Token] = field(default_factory=list)
    terms: list[Term] = field(default_factory=list)
    words: list[Token] = field(default_factory=list)
    other_readings: list[Reading] = field(default_factory=list)

    def replace(self, start: int, end: int, replacement: str) -> str:
        """Return the text with another part between two positions."""
        return self.text[:start] + replacement + self.text[end:]
