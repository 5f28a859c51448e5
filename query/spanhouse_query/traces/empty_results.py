"""Hints that explain why a filter, or a part of it, selects no spans or log records, and suggest corrected filters.

A mistyped filter is often valid, so it silently finds too little, or under a negation too much. After a search,
`explain_result` probes the time range with queries for a single row, and checks these in order:

1. Wildcards in quotes, which are only text: `"conn*"` gets the suggestion `conn*`.
2. Attributes that no row has: `levle:error` gets `level:error`.
3. Values that cannot match: `service:acess` gets `service:access`, and `took > 1` gets `took > 1s`.
4. If an empty result has no hint yet, other readings of the text: `a | b` gets `a or b`.

The response waits for its hints, so the number of checks is limited. Three steps have a time limit each: the probes for
names, the sample of stored names, and the probes for values and readings. A timeout never fails the request.

A term is one condition as the user wrote it. Its tokens have positions, so a suggestion is an edit of the user's text.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from itertools import islice

import anyio
from spanhouse_storage import QueryTimeout

from spanhouse_query.filters import LOG, SPAN, FilterError, Subject, parse_search, parse_traces
from spanhouse_query.filters.ast import (
    And,
    Attribute,
    Compare,
    Contains,
    Everything,
    Exists,
    Field,
    In,
    Node,
    Or,
    Scope,
    depends_on_others,
    leaves,
)
from spanhouse_query.filters.compile import conjuncts
from spanhouse_query.filters.durations import Duration
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import ORDER, SEVERITIES, token_text
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.rewrites import find_rewrites, replace_condition
from spanhouse_query.filters.search import Search, Term
from spanhouse_query.filters.similar_names import find_similar_names
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.filters.trace_grammar import read_traces
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.store_access.reader import FilterHint, Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.attribute_names import sample_attributes

_SECONDS_PER_STEP = 2
_MAX_CHECKS = 5
_MAX_REWRITES = 10
# What `status >= 400` and `status >= 500` mean for log lines that have the status only in their text.
_STATUS_IN_BODY = {"400": r"body =~ '\b[45]\d\d\b'", "500": r"body =~ '\b5\d\d\b'"}
_NUMBER = re.compile("[0-9]+")
_SERVICE = Field("service")
_SERVICES_SQL = "SELECT DISTINCT service::String AS name FROM %s WHERE tenant = {tenant:String} LIMIT 10000"


async def explain_result(
    reader: Reader,
    search: Search,
    time_range: TimeRange,
    parameter: str = "q",
    *,
    service: str | None = None,
    is_empty: bool,
) -> None:
    """Add hints about names and values that the data lacks to the metadata of the reader's response.

    parameter: the request's parameter that has the filter. service: the value of its parameter `service`.
    """
    advisor = _Advisor(reader, search, time_range, parameter, service, _find_scope(search.node, service))
    if is_empty:
        terms = search.terms
        advisor.check_quoted_wildcards()
    else:
        # All required conditions have matched, so only negated ones and alternatives can be mistakes.
        terms = [term for term in search.terms if term.is_optional or _lists_services(term)]
    missing = await advisor.check_names(terms, is_empty=is_empty)
    values = [(term, value) for term in terms if term.name not in missing for value in term.values]
    deadline = anyio.current_time() + _SECONDS_PER_STEP
    with _time_limit(deadline):
        if is_empty and service is not None:
            await advisor.check_service(service)
        for term, value in values[:_MAX_CHECKS]:
            await advisor.check_value(term, value)
    if is_empty and not advisor.has_hints:
        await advisor.check_rewrites(deadline)
    if is_empty and not advisor.has_hints:
        advisor.check_lone_number()


@dataclass(slots=True)
class _Advisor:
    """The checks of one filter.

    scope: the conditions that select the services of the result. Probes for attributes include them, because it does
    not help that another service has an attribute.
    """

    reader: Reader
    search: Search
    time_range: TimeRange
    parameter: str
    service: str | None
    scope: list[Node]
    has_hints: bool = False

    def _add_reading(self, message: str, suggestions: list[str]) -> None:
        self.has_hints = True
        hint = FilterHint(type="reading", parameter=self.parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    def _add_unknown(self, message: str, similar: list[str], suggestions: list[str], parameter: str = "") -> None:
        self.has_hints = True
        if similar:
            message += f"; similar names: {', '.join(similar)}"
        parameter = parameter or self.parameter
        hint = FilterHint(type="unknown_attribute", parameter=parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    async def _lacks(self, *conditions: Node) -> bool:
        """Return whether no row in the time range meets all conditions."""
        return await _is_missing(self.reader, self.search.subject, self.time_range, And(conditions))

    def check_quoted_wildcards(self) -> None:
        for token in self.search.quoted_wildcards[:_MAX_CHECKS]:
            message = f"the * in {token.text} is no wildcard, because it is in quotes"
            if " " in token.text:
                self._add_reading(f"{message}; for text with spaces, write a regular expression after =~", [])
            else:
                unquoted = token.text[1:-1]
                self._add_reading(message, [self.search.replace(token.position, token.end, unquoted)])

    def check_lone_number(self) -> None:
        number = self.search.text.strip()
        if self.search.subject is LOG and _NUMBER.fullmatch(number):
            message = f"{number} only matches where it stands alone; add * to find it in a word or a trace id"
            self._add_reading(message, [f"{number}*", f"*{number}*"])

    async def check_names(self, terms: list[Term], *, is_empty: bool) -> list[Attribute]:
        """Report and return the attributes that the selected services do not have."""
        term_of = {}
        for term in terms:
            name = self.search.names.get(term.token)
            if isinstance(name, Attribute):
                term_of[name] = term
        suspects = await self._probe_names(term_of, is_empty=is_empty)
        if not suspects:
            return []
        stored = await self._sample_stored_names()
        if not stored:  # without data, every name would seem wrong
            return []
        missing = []
        for name, is_certain in suspects.items():
            if is_certain or not self._is_among(name, stored):
                missing.append(name)
                self._report_missing(name, term_of[name], stored, is_certain=is_certain)
        return missing

    async def _probe_names(self, term_of: dict[Attribute, Term], *, is_empty: bool) -> dict[Attribute, bool]:
        """Return the attributes that may be missing: with True if that is certain, and False after a timeout."""
        deadline = anyio.current_time() + _SECONDS_PER_STEP
        suspects = {}
        for name, term in islice(term_of.items(), _MAX_CHECKS):
            exists: Node = Exists(name)
            if term.whole_key:  # `root.x` also matches an attribute with this whole key
                exists = Or((exists, Exists(term.whole_key)))
            suspects[name] = False
            with _time_limit(deadline):
                if not await self._lacks(*self.scope, exists):
                    del suspects[name]
                    continue
                suspects[name] = True
                if not is_empty and await self._occurs_as_text(term):
                    del suspects[name]
        return suspects

    async def _occurs_as_text(self, term: Term) -> bool:
        """Return whether rows contain the term itself. Then it is text, as in `-localhost:8080`."""
        if term.operator not in (":", "="):
            return False
        last_token = term.values[-1] if term.values else term.token
        text = self.search.text[term.token.position : last_token.end]
        return not await self._lacks(*self.scope, Contains(text))

    async def _sample_stored_names(self) -> list[Attribute]:
        """Return the attributes of the latest rows, or none after a timeout."""
        services = And(tuple(self.scope)) if self.scope else None
        stored: list[Attribute] = []
        with _time_limit(anyio.current_time() + _SECONDS_PER_STEP):
            stored += await sample_attributes(self.reader, self.search.subject, self.time_range, services)
        return stored

    def _is_among(self, name: Attribute, stored: list[Attribute]) -> bool:
        if name.scope != "any":
            return name in stored
        return any(Attribute(scope, name.key) in stored for scope in _default_scopes(self.search.subject))

    def _report_missing(self, name: Attribute, term: Term, stored: list[Attribute], *, is_certain: bool) -> None:
        """Add the hint for a missing attribute. It suggests similar names, and a search for plain text."""
        search = self.search
        occurrences = [token for token, other in search.names.items() if other == name]
        similar, suggestions = [], []
        for spelling in _find_similar_spellings(name, stored, search.subject):
            corrected = _replace_tokens(search, occurrences, spelling)
            if spelling != term.token.text and self._is_valid_correction(corrected, term):
                similar.append(spelling)
                suggestions.append(corrected)

        is_only_condition = len(search.terms) == 1 and not term.is_optional
        if self.scope and search.subject is LOG and (text := _as_text(term)):
            suggestions.append(replace_condition(search, term.token, term.values[0], text))
        elif not similar and is_only_condition and '"' not in search.text:
            suggestions.append(json.dumps(search.text.strip(), ensure_ascii=False))

        row = "log record" if search.subject is LOG else "span"
        of_service = " of the selected service" if self.scope else ""
        if is_certain:
            message = f"no {row}{of_service} in the time range has the attribute {term.token.text}"
        else:
            message = f"none of the latest {row}s{of_service} has the attribute {term.token.text}"
        self._add_unknown(message, similar, suggestions)

    def _is_valid_correction(self, corrected: str, term: Term) -> bool:
        if self._parse(corrected) is None:
            return False
        if not term.whole_key:
            return True
        # After `root.`, a field that does not fit the condition is no error. It becomes part of a key, with a reading.
        return len(read_traces(corrected).readings) <= len(self.search.readings)

    async def check_value(self, term: Term, value: Token) -> None:
        """Report a service or level that does not exist, or a number or duration that no value can be compared with."""
        text = token_text(value)
        if term.operator in ORDER:
            if isinstance(term.name, Attribute) and value.kind in ("number", "duration"):
                await self._check_unit(term.name, term, value)
            return
        is_pattern = "~" in term.operator or "*" in text
        if is_pattern:
            return
        if term.name == _SERVICE:
            await self.check_service(text, term, value)
        elif self.search.subject.find_field(term.token.text) == "severity":
            await self._check_level(term, value)

    async def _check_level(self, term: Term, value: Token) -> None:
        is_standard_level = self._parse(f"severity = {value.text}") is not None
        if is_standard_level:
            return
        # Records can also match with the level as it was sent.
        probe = self._parse(f"{term.token.text}:{value.text}")
        if probe and await self._lacks(probe):
            text = token_text(value)
            levels = find_similar_names(text, SEVERITIES)
            message = f"no such level: {text}; the levels are {', '.join(SEVERITIES)}"
            self._add_unknown(message, [], [_replace_tokens(self.search, [value], level) for level in levels])

    async def _check_unit(self, name: Attribute, term: Term, value: Token) -> None:
        """Report a comparison with a number if the attribute exists but is never a number; likewise for durations."""
        is_number = _is_comparable(name, 0.0)
        is_duration = _is_comparable(name, Duration("0s"))
        if value.kind == "number":
            same_kind, other_kind = is_number, is_duration
            advice, units = "write a duration", ["s", "ms"]
        else:
            same_kind, other_kind = is_duration, is_number
            advice, units = "write a number without a unit", []
        if not await self._lacks(*self.scope, same_kind) or await self._lacks(*self.scope, Exists(name)):
            return
        message = f"no value of {term.token.text} in the time range is a {value.kind}"
        suggestions = []
        if not await self._lacks(*self.scope, other_kind):
            message += f"; {advice}"
            suggestions = [_replace_tokens(self.search, [value], value.text + unit) for unit in units]
        self._add_unknown(message, [], suggestions)

    async def check_service(self, name: str, term: Term | None = None, value: Token | None = None) -> None:
        """Report an unknown service. Without a term and its value, the name is that of the parameter `service`."""
        search = self.search
        if search.subject is SPAN and name in await self._services():  # cheaper than a look at the spans
            return
        if not await self._lacks(Compare(_SERVICE, "=", name)):
            return
        if term and search.subject is LOG and not await self._lacks(Compare(Attribute("log", "service"), "=", name)):
            member = format_name("log", "service")
            message = f"service is a field of all records; for the attribute, write {member}"
            self._add_reading(message, [_replace_tokens(search, [term.token], member)])
            return
        services = await self._services()
        if not services or name in services:
            return
        message = f"no such service: {name}"
        similar = find_similar_names(name, services)
        if value:
            self._add_unknown(message, similar, [_replace_tokens(search, [value], _quote(other)) for other in similar])
        else:
            self._add_unknown(message, similar, similar, parameter="service")

    async def _services(self) -> list[str]:
        table = self.search.subject.resources
        return [row["name"] for row in await self.reader.cached_rows([table], _SERVICES_SQL % table)]

    async def check_rewrites(self, deadline: float) -> None:
        """Offer the first other reading that finds a row, or that cannot be checked in time."""
        scope = _find_scope(Everything(), self.service)
        for reading in islice(find_rewrites(self.search), _MAX_REWRITES):
            if reading.alternative is None or (node := self._parse(reading.alternative)) is None:
                continue
            is_useless = False
            try:
                with _time_limit(deadline):
                    is_useless = await self._lacks(*scope, node)
            except Problem:  # the text is no regular expression
                continue
            if not is_useless:
                self._add_reading(reading.message, [reading.alternative])
                return

    def _parse(self, text: str) -> Node | None:
        """Return the syntax tree of a filter, or None if it is invalid."""
        with suppress(FilterError):
            return parse_search(text, LOG) if self.search.subject is LOG else parse_traces(text)
        return None


@contextmanager
def _time_limit(deadline: float) -> Iterator[None]:
    """Leave the block without an error at the deadline, or if a query times out."""
    with anyio.CancelScope(deadline=deadline), suppress(QueryTimeout):
        yield


def _find_scope(node: Node, service: str | None) -> list[Node]:
    """Return the required conditions of a filter that are only about the service, and that of the parameter."""
    if depends_on_others(node):  # the other spans of a trace can be in any service
        return []
    conditions = list(conjuncts(node))
    if service is not None:
        conditions.append(Compare(_SERVICE, "=", service))
    return [condition for condition in conditions if all(map(_is_on_service, leaves(condition)))]


def _lists_services(term: Term) -> bool:
    return term.name == _SERVICE and len(term.values) > 1


def _is_on_service(leaf: Node) -> bool:
    return isinstance(leaf, Compare | In) and leaf.left == _SERVICE


def _is_comparable(name: Attribute, zero: float | Duration) -> Node:
    """Return the condition that an attribute has any value of the same kind as `zero`. Others fail both comparisons."""
    return Or((Compare(name, ">=", zero), Compare(name, "<", zero)))


async def _is_missing(reader: Reader, subject: Subject, time_range: TimeRange, probe: Node) -> bool:
    build_filter = build_log_filter if subject is LOG else build_span_filter
    where = await build_filter(reader, time_range, probe)
    return not await reader.rows(
        f"SELECT 1 AS present FROM {subject.table} WHERE {where.sql} LIMIT 1", where.parameters
    )


def _as_text(term: Term) -> str:
    """Return the condition for lines that have the value of a term without its name, or an empty text."""
    text = token_text(term.values[0]) if len(term.values) == 1 else ""
    if term.operator == ">=" and text in _STATUS_IN_BODY:
        return _STATUS_IN_BODY[text]
    if not text or term.operator not in (":", "="):
        return ""
    return text if "*" in text else json.dumps(text, ensure_ascii=False)


def _quote(name: str) -> str:
    return name if name.replace("-", "_").isidentifier() else json.dumps(name, ensure_ascii=False)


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


def _replace_tokens(search: Search, tokens: list[Token], name: str) -> str:
    """Return the filter with some tokens replaced. It begins with the last, so that the other positions stay valid."""
    text = search.text
    for token in sorted(tokens, key=lambda token: -token.position):
        text = text[: token.position] + name + text[token.end :]
    return text
