"""Explanation of why a filter, or a part of it, selects no spans or log records, with corrected filters."""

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
    """Add hints to the metadata about names and values that the data lacks. Each of the three steps has a time limit.

    service: the request's parameter. is_empty: if false, only negated conditions and alternatives can be mistakes.
    """
    advisor = _Advisor(reader, search, time_range, parameter, service, _find_scope(search.node, service))
    terms = [term for term in search.terms if is_empty or term.is_optional or _lists_services(term)]
    for token in search.quoted_wildcards[:_MAX_CHECKS] if is_empty else ():
        message = f"the * in {token.text} is no wildcard, because it is in quotes"
        suggestions = [search.replace(token.position, token.end, token.text[1:-1])]
        if " " in token.text:
            message, suggestions = f"{message}; for text with spaces, write a regular expression after =~", []
        advisor.add_reading(message, suggestions)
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
    number = search.text.strip()
    if is_empty and not advisor.has_hints and search.subject is LOG and _NUMBER.fullmatch(number):
        message = f"{number} only matches where it stands alone; add * to find it in a word or a trace id"
        advisor.add_reading(message, [f"{number}*", f"*{number}*"])


@dataclass(slots=True)
class _Advisor:
    """scope: the conditions that select the services of the result."""

    reader: Reader
    search: Search
    time_range: TimeRange
    parameter: str
    service: str | None
    scope: list[Node]
    has_hints: bool = False

    def add_reading(self, message: str, suggestions: list[str]) -> None:
        self.has_hints = True
        hint = FilterHint(type="reading", parameter=self.parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    def _add_unknown(self, message: str, similar: list[str], suggestions: list[str], parameter: str = "") -> None:
        self.has_hints = True
        message += f"; similar names: {', '.join(similar)}" if similar else ""
        parameter = parameter or self.parameter
        hint = FilterHint(type="unknown_attribute", parameter=parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    async def _lacks(self, *conditions: Node) -> bool:
        return await _is_missing(self.reader, self.search.subject, self.time_range, And(conditions))

    async def check_names(self, terms: list[Term], *, is_empty: bool) -> list[Attribute]:
        """Report and return the attributes that the selected services do not have."""
        deadline, search = anyio.current_time() + _SECONDS_PER_STEP, self.search
        names = {name: term for term in terms if isinstance(name := search.names.get(term.token), Attribute)}
        is_certain: dict[Attribute, bool] = {}  # for each name that may be missing
        for name, term in islice(names.items(), _MAX_CHECKS):
            is_certain[name] = False
            with _time_limit(deadline):
                exists = Or((Exists(name), Exists(term.whole_key))) if term.whole_key else Exists(name)
                is_certain[name] = await self._lacks(*self.scope, exists)
                may_be_text = not is_empty and term.operator in (":", "=")  # such as -localhost:8080
                text = Contains(search.text[term.token.position : (term.values or [term.token])[-1].end])
                if not is_certain[name] or (may_be_text and not await self._lacks(*self.scope, text)):
                    del is_certain[name]
        stored: list[Attribute] = []
        with _time_limit(anyio.current_time() + _SECONDS_PER_STEP):
            if is_certain:
                services = And(tuple(self.scope)) if self.scope else None
                stored = await sample_attributes(self.reader, search.subject, self.time_range, services)
        missing = [name for name in is_certain if stored and (is_certain[name] or not self._is_among(name, stored))]
        for name in missing:
            self._describe(name, names[name], stored, is_certain=is_certain[name])
        return missing

    def _is_among(self, name: Attribute, stored: list[Attribute]) -> bool:
        scopes = self.search.subject.scopes[:2] if name.scope == "any" else [name.scope]
        return any(Attribute(scope, name.key) in stored for scope in scopes)

    def _describe(self, name: Attribute, term: Term, stored: list[Attribute], *, is_certain: bool) -> None:
        search, subject = self.search, self.search.subject
        tokens = [token for token, other in search.names.items() if other == name]
        fields: list[str] = [*subject.fields, *subject.aliases]
        spellings = {attribute.key: _spell(attribute, subject) for attribute in stored}
        keys = find_similar_names(name.key, list(dict.fromkeys([*fields, *spellings])))
        similar = [other for key in keys for other in (key if key in fields else "", spellings.get(key)) if other]
        similar = [
            other for other in similar if other != term.token.text and self._parse(_rename(search, tokens, other))
        ]
        if term.whole_key:  # a field that does not fit the condition would be read as part of a key
            renamed = {other: read_traces(_rename(search, tokens, other)) for other in similar}
            similar = [other for other in similar if len(renamed[other].readings) <= len(search.readings)]
        rows = "log record" if subject is LOG else "span"
        owner = " of the selected service" if self.scope else ""
        start = f"no {rows}{owner} in the time range" if is_certain else f"none of the latest {rows}s{owner}"
        suggestions = [_rename(search, tokens, other) for other in similar]
        if self.scope and subject is LOG and (text := _as_text(term)):
            suggestions.append(replace_condition(search, term.token, term.values[0], text))
        elif not similar and len(search.terms) == 1 and not term.is_optional and '"' not in search.text:
            suggestions.append(json.dumps(search.text.strip(), ensure_ascii=False))
        self._add_unknown(f"{start} has the attribute {term.token.text}", similar, suggestions)

    async def check_value(self, term: Term, value: Token) -> None:
        """Report a service or level that does not exist, or a number or duration that no value can be compared with."""
        name, text = term.token.text, token_text(value)
        field = self.search.subject.find_field(name)
        if term.operator in ORDER:
            if isinstance(term.name, Attribute) and value.kind in ("number", "duration"):
                await self._check_unit(term.name, term, value)
        elif "~" in term.operator or "*" in text:
            return
        elif term.name == _SERVICE:
            await self.check_service(text, term, value)
        elif field == "severity" and not self._parse(f"severity = {value.text}"):
            probe = self._parse(f"{name}:{value.text}")
            if probe and await self._lacks(probe):
                levels = find_similar_names(text, SEVERITIES)
                message = f"no such level: {text}; the levels are {', '.join(SEVERITIES)}"
                self._add_unknown(message, [], [_rename(self.search, [value], level) for level in levels])

    async def _check_unit(self, name: Attribute, term: Term, value: Token) -> None:
        numbers, durations = (
            Or((Compare(name, ">=", zero), Compare(name, "<", zero))) for zero in (0.0, Duration("0s"))
        )
        same, other = (numbers, durations) if value.kind == "number" else (durations, numbers)
        if await self._lacks(*self.scope, same) and not await self._lacks(*self.scope, Exists(name)):
            message, units = f"no value of {term.token.text} in the time range is a {value.kind}", []
            if not await self._lacks(*self.scope, other):
                message += "; write a duration" if same is numbers else "; write a number without a unit"
                units = ["s", "ms"] if same is numbers else []
            self._add_unknown(message, [], [_rename(self.search, [value], value.text + unit) for unit in units])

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
            self.add_reading(message, [_rename(search, [term.token], member)])
            return
        services = await self._services()
        if services and name not in services:
            similar = find_similar_names(name, services)
            filters = [_rename(search, [value], _quote(other)) if value else other for other in similar]
            self._add_unknown(f"no such service: {name}", similar, filters, "" if term else "service")

    async def _services(self) -> list[str]:
        table = self.search.subject.resources
        return [row["name"] for row in await self.reader.cached_rows([table], _SERVICES_SQL % table)]

    async def check_rewrites(self, deadline: float) -> None:
        """Offer the first other reading that finds a row, or that cannot be checked in time."""
        scope = _find_scope(Everything(), self.service)
        for reading in islice(find_rewrites(self.search), 2 * _MAX_CHECKS):
            if reading.alternative is None or (node := self._parse(reading.alternative)) is None:
                continue
            is_useless = False
            try:
                with _time_limit(deadline):
                    is_useless = await self._lacks(*scope, node)
            except Problem:  # the text is no regular expression
                continue
            if not is_useless:
                self.add_reading(reading.message, [reading.alternative])
                return

    def _parse(self, text: str) -> Node | None:
        with suppress(FilterError):
            return parse_search(text, LOG) if self.search.subject is LOG else parse_traces(text)
        return None


@contextmanager
def _time_limit(deadline: float) -> Iterator[None]:
    with anyio.CancelScope(deadline=deadline), suppress(QueryTimeout):
        yield


def _find_scope(node: Node, service: str | None) -> list[Node]:
    if depends_on_others(node):
        return []
    conditions = [*conjuncts(node), *([Compare(_SERVICE, "=", service)] if service is not None else [])]
    return [condition for condition in conditions if all(map(_is_on_service, leaves(condition)))]


def _lists_services(term: Term) -> bool:
    return term.name == _SERVICE and len(term.values) > 1


def _is_on_service(leaf: Node) -> bool:
    return isinstance(leaf, Compare | In) and leaf.left == _SERVICE


async def _is_missing(reader: Reader, subject: Subject, time_range: TimeRange, probe: Node) -> bool:
    where = await (build_log_filter if subject is LOG else build_span_filter)(reader, time_range, probe)
    return not await reader.rows(
        f"SELECT 1 AS present FROM {subject.table} WHERE {where.sql} LIMIT 1", where.parameters
    )


def _as_text(term: Term) -> str:
    """Return the condition for lines that have the value of a term without its name, or an empty text."""
    text = token_text(term.values[0]) if len(term.values) == 1 else ""
    if term.operator == ">=" and text in ("400", "500"):
        return r"body =~ '\b5\d\d\b'" if text == "500" else r"body =~ '\b[45]\d\d\b'"
    if not text or term.operator not in (":", "="):
        return ""
    return text if "*" in text else json.dumps(text, ensure_ascii=False)


def _quote(name: str) -> str:
    return name if name.replace("-", "_").isidentifier() else json.dumps(name, ensure_ascii=False)


def _spell(attribute: Attribute, subject: Subject) -> str:
    """Return the shortest name that a filter reads as this attribute."""
    is_plain = attribute.scope in subject.scopes[:2] and not subject.find_field(attribute.key)
    if is_plain and (attribute.key in SPAN.fields or format_name("span", attribute.key) == attribute.key):
        return attribute.key
    return f"{attribute.scope}.{json.dumps(attribute.key, ensure_ascii=False)}"


def _rename(search: Search, tokens: list[Token], name: str) -> str:
    text = search.text
    for token in sorted(tokens, key=lambda token: -token.position):
        text = text[: token.position] + name + text[token.end :]
    return text
