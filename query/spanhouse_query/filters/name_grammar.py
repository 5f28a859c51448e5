"""Parser of the names of fields and attributes in filters, such as `status` and `resource."host.name"`."""

from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.lexer import FILTER, Token
from spanhouse_query.filters.literals import parse_string
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.subject import SPAN, Subject, synonym_hint

_KEYWORDS = ("and", "or", "not", "in", "exists", "true", "false")


def parse_names(text: str, subject: Subject = SPAN) -> list[Field | Attribute]:
    """Parse names that are separated by commas. Here, a key with dots needs no quotes: `resource.host.name`."""
    tokens = Tokens(text, FILTER)
    names = list(tokens.parse_list(lambda: parse_unquoted_name(tokens, subject)))
    tokens.expect_end(",")
    return names


def parse_name(tokens: Tokens, subject: Subject, *, has_synonyms: bool = False) -> Field | Attribute:
    token = tokens.take()
    if token.kind == "attribute":
        return _read_attribute(token, subject)
    if token.kind != "name" or (token.text.lower() in _KEYWORDS and not has_synonyms):
        hint = "write this filter without braces" if token.text == "{" else ""
        raise token.error("a field", "an attribute", subject.scoped_name, "(", "not", hint=hint)
    if token.text in subject.fields:
        return Field(token.text)
    if not has_synonyms and (hint := synonym_hint(token.text, subject)):
        raise token.error("a field", "an attribute with its key in quotes", hint=hint)
    return Attribute("any", token.text)


def parse_unquoted_name(tokens: Tokens, subject: Subject, *, has_synonyms: bool = False) -> Field | Attribute:
    """Parse the name of a field or attribute, in which a key with dots needs no quotes: `resource.host.name`.

    has_synonyms: whether keywords, and the names that other tools have for fields, are names of attributes.
    """
    token = tokens.next
    scope, _, key = token.text.partition(".")
    if token.kind != "name" or scope not in subject.prefixes or not key:
        return parse_name(tokens, subject, has_synonyms=has_synonyms)
    tokens.take()
    return Attribute(scope, key)


def _read_attribute(token: Token, subject: Subject) -> Attribute:
    """Convert a token such as `resource."host.name"`."""
    scope, _, quoted_key = token.text.partition(".")
    if scope not in subject.scopes:
        raise token.error(subject.scoped_name)
    return Attribute(scope, parse_string(Token("string", quoted_key, token.position + len(scope) + 1)))
