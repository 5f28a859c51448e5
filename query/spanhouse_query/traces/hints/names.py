"""Hints about attributes that no row has: `levle:error` gets the suggestion `level:error`.

If the result is not empty, only the names in negated conditions and in alternatives with `or` are checked, because the
others must exist. Spellings of one attribute, as in `db.name = a or db.namespace = a`, are not checked then.
"""

import json
from collections.abc import Iterator
from itertools import islice

import anyio

from spanhouse_query.filters import LOG, SPAN, Subject
from spanhouse_query.filters.ast import And, Attribute, Contains, Exists, Node, Or, Scope
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.filters.literals import token_text
from spanhouse_query.filters.rewrites import replace_condition
from spanhouse_query.filters.search import Term
from spanhouse_query.filters.similar_names import find_similar_names
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.traces.attribute_names import sample_attributes
from spanhouse_query.traces.hints.advisor import MAX_CHECKS, SECONDS_PER_STEP, Advisor, replace_tokens, time_limit

# What `status >= 400` and `status >= 500` mean for log lines that have the status only in their text.
_STATUS_IN_BODY = {"400": r"body =~ '\b[45]\d\d\b'", "500": r"body =~ '\b5\d\d\b'"}

# The attributes that the Python instrumentation does not send without a privacy rule.
REMOVED_BY_DEFAULT = frozenset(
    {"user.id", "user.name", "user.full_name", "user.email", "enduser.id", "enduser.username", "client.address"}
    | {"client.socket.address", "http.client_ip", "network.peer.address", "net.sock.peer.addr", "net.peer.ip"}
)


async def check_names(advisor: Advisor, terms: list[Term], *, is_empty: bool) -> list[Attribute]:
    """Report and return the attributes that the selected services do not have."""
    term_of = {}
    for term in terms:
        name = advisor.search.names.get(term.token)
        if isinstance(name, Attribute):
            term_of[name] = term
    suspects = await _probe_names(advisor, term_of, is_empty=is_empty)
    if not suspects:
        return []
    stored = await _sample_stored_names(advisor)
    if not stored:  # without data, every name would seem wrong
        return []
    missing = []
    for name, is_certain in suspects.items():
        if is_certain or not _is_among(name, stored, advisor.search.subject):
            missing.append(name)
            _report_missing(advisor, name, term_of[name], stored, is_certain=is_certain)
    return missing


async def _probe_names(advisor: Advisor, term_of: dict[Attribute, Term], *, is_empty: bool) -> dict[Attribute, bool]:
    """Return the attributes that may be missing: with True if that is certain, and False after a timeout."""
    deadline = anyio.current_time() + SECONDS_PER_STEP
    suspects = {}
    for name, term in islice(term_of.items(), MAX_CHECKS):
        exists: Node = Exists(name)
        if term.whole_key:  # `root.x` also matches an attribute with this whole key
            exists = Or((exists, Exists(term.whole_key)))
        suspects[name] = False
        with time_limit(deadline):
            if not await advisor.lacks(*advisor.scope, exists):
                del suspects[name]
                continue
            suspects[name] = True
            if not is_empty and await _occurs_as_text(advisor, term):
                del suspects[name]
    return suspects


async def _occurs_as_text(advisor: Advisor, term: Term) -> bool:
    """Return whether rows contain the term itself. Then it is text, as in `-localhost:8080`."""
    if term.operator not in (":", "="):
        return False
    last_token = term.values[-1] if term.values else term.token
    text = advisor.search.text[term.token.position : last_token.end]
    return not await advisor.lacks(*advisor.scope, Contains(text))


async def _sample_stored_names(advisor: Advisor) -> list[Attribute]:
    """Return the attributes of the latest rows, or none after a timeout."""
    services = And(tuple(advisor.scope)) if advisor.scope else None
    stored: list[Attribute] = []
    with time_limit(anyio.current_time() + SECONDS_PER_STEP):
        stored += await sample_attributes(advisor.reader, advisor.search.subject, advisor.time_range, services)
    return stored


def _is_among(name: Attribute, stored: list[Attribute], subject: Subject) -> bool:
    if name.scope != "any":
        return name in stored
    return any(Attribute(scope, name.key) in stored for scope in _default_scopes(subject))


def _report_missing(
    advisor: Advisor, name: Attribute, term: Term, stored: list[Attribute], *, is_certain: bool
) -> None:
    """Add the hint for a missing attribute. It suggests similar names, and a search for plain text."""
    search = advisor.search
    occurrences = [token for token, other in search.names.items() if other == name]
    similar, suggestions = [], []
    for spelling in _find_similar_spellings(name, stored, search.subject):
        corrected = replace_tokens(search, occurrences, spelling)
        if spelling != term.token.text and _is_valid_correction(advisor, corrected, term):
            similar.append(spelling)
            suggestions.append(corrected)

    is_only_condition = len(search.terms) == 1 and not term.is_optional
    if advisor.scope and search.subject is LOG and (text := _as_text(term)):
        suggestions.append(replace_condition(search, term.token, term.values[0], text))
    elif not similar and is_only_condition and '"' not in search.text:
        suggestions.append(json.dumps(search.text.strip(), ensure_ascii=False))

    row = "log record" if search.subject is LOG else "span"
    of_service = " of the selected service" if advisor.scope else ""
    if is_certain:
        message = f"no {row}{of_service} in the time range has the attribute {term.token.text}"
    else:
        message = f"none of the latest {row}s{of_service} has the attribute {term.token.text}"
    if name.key in REMOVED_BY_DEFAULT:
        message += f"; spanhouse-run removes it, unless SPANHOUSE_OTEL_PRIVACY_RULES has `- keep: {name.key}`"
    advisor.add_unknown(message, similar, suggestions)


def _is_valid_correction(advisor: Advisor, corrected: str, term: Term) -> bool:
    if advisor.parse(corrected) is None:
        return False
    if not term.whole_key:
        return True
    # After `root.`, a field that does not fit the condition is no error. It becomes part of a key, with a reading.
    return len(read_traces(corrected).readings) <= len(advisor.search.readings)


def _as_text(term: Term) -> str:
    """Return the condition for lines that have the value of a term without its name, or an empty text."""
    text = token_text(term.values[0]) if len(term.values) == 1 else ""
    if term.operator == ">=" and text in _STATUS_IN_BODY:
        return _STATUS_IN_BODY[text]
    if not text or term.operator not in (":", "="):
        return ""
    return text if "*" in text else json.dumps(text, ensure_ascii=False)


def _default_scopes(subject: Subject) -> tuple[Scope, ...]:
    """Return where an attribute without a scope is looked up: in the row itself, and in its resource."""
    return subject.scopes[:2]


def _find_similar_spellings(name: Attribute, stored: list[Attribute], subject: Subject) -> Iterator[str]:
    """Yield the fields and the stored attributes that resemble a name, as a filter writes them."""
    fields: list[str] = [*subject.fields, *subject.aliases]
    spellings = {attribute.key: _spell(attribute, subject) for attribute in stored}
    known_keys = list(dict.fromkeys([*fields, *spellings]))
    for key in find_similar_names(name.key, known_keys):
        if key in fields:
            yield key
        if spelling := spellings.get(key):
            yield spelling


def _spell(attribute: Attribute, subject: Subject) -> str:
    """Return the shortest name that a filter reads as this attribute."""
    is_plain = attribute.scope in _default_scopes(subject) and not subject.find_field(attribute.key)
    if is_plain and (attribute.key in SPAN.fields or format_name("span", attribute.key) == attribute.key):
        return attribute.key
    return f"{attribute.scope}.{json.dumps(attribute.key, ensure_ascii=False)}"
