"""Hints about values that cannot match: `service:acess` gets `service:access`, and `took > 1` gets `took > 1s`."""

import json

from spanhouse_query.filters import LOG, SPAN
from spanhouse_query.filters.ast import Attribute, Compare, Exists, Node, Or
from spanhouse_query.filters.durations import Duration
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import ORDER, SEVERITIES, token_text
from spanhouse_query.filters.search import Term
from spanhouse_query.filters.similar_names import find_similar_names
from spanhouse_query.traces.hints.advisor import SERVICE, Advisor, replace_tokens

_SERVICES_SQL = "SELECT DISTINCT service::String AS name FROM %s WHERE tenant = {tenant:String} LIMIT 10000"


async def check_value(advisor: Advisor, term: Term, value: Token) -> None:
    """Report a service or level that does not exist, or a number or duration that no value can be compared with."""
    text = token_text(value)
    if term.operator in ORDER:
        if isinstance(term.name, Attribute) and value.kind in ("number", "duration"):
            await _check_unit(advisor, term.name, term, value)
        return
    is_pattern = "~" in term.operator or "*" in text
    if is_pattern:
        return
    if term.name == SERVICE:
        await check_service(advisor, text, term, value)
    elif advisor.search.subject.find_field(term.token.text) == "severity":
        await _check_level(advisor, term, value)


async def _check_level(advisor: Advisor, term: Term, value: Token) -> None:
    is_standard_level = advisor.parse(f"severity = {value.text}") is not None
    if is_standard_level:
        return
    # Records can also match with the level as it was sent.
    probe = advisor.parse(f"{term.token.text}:{value.text}")
    if probe and await advisor.lacks(probe):
        text = token_text(value)
        levels = find_similar_names(text, SEVERITIES)
        message = f"no such level: {text}; the levels are {', '.join(SEVERITIES)}"
        advisor.add_unknown(message, [], [replace_tokens(advisor.search, [value], level) for level in levels])


async def _check_unit(advisor: Advisor, name: Attribute, term: Term, value: Token) -> None:
    """Report a comparison with a number if the attribute exists but is never a number; likewise for durations."""
    is_number = _is_comparable(name, 0.0)
    is_duration = _is_comparable(name, Duration("0s"))
    if value.kind == "number":
        same_kind, other_kind = is_number, is_duration
        advice, units = "write a duration", ["s", "ms"]
    else:
        same_kind, other_kind = is_duration, is_number
        advice, units = "write a number without a unit", []
    if not await advisor.lacks(*advisor.scope, same_kind) or await advisor.lacks(*advisor.scope, Exists(name)):
        return
    message = f"no value of {term.token.text} in the time range is a {value.kind}"
    suggestions = []
    if not await advisor.lacks(*advisor.scope, other_kind):
        message += f"; {advice}"
        suggestions = [replace_tokens(advisor.search, [value], value.text + unit) for unit in units]
    advisor.add_unknown(message, [], suggestions)


async def check_service(advisor: Advisor, name: str, term: Term | None = None, value: Token | None = None) -> None:
    """Report an unknown service. Without a term and its value, the name is that of the parameter `service`."""
    search = advisor.search
    if search.subject is SPAN and name in await _read_services(advisor):  # cheaper than a look at the spans
        return
    if not await advisor.lacks(Compare(SERVICE, "=", name)):
        return
    if term and search.subject is LOG and not await advisor.lacks(Compare(Attribute("log", "service"), "=", name)):
        member = format_name("log", "service")
        message = f"service is a field of all records; for the attribute, write {member}"
        advisor.add_reading(message, [replace_tokens(search, [term.token], member)])
        return
    services = await _read_services(advisor)
    if not services or name in services:
        return
    message = f"no such service: {name}"
    similar = find_similar_names(name, services)
    if value:
        advisor.add_unknown(message, similar, [replace_tokens(search, [value], _quote(other)) for other in similar])
    else:
        advisor.add_unknown(message, similar, similar, parameter="service")


async def _read_services(advisor: Advisor) -> list[str]:
    table = advisor.search.subject.resources
    return [row["name"] for row in await advisor.reader.cached_rows([table], _SERVICES_SQL % table)]


def _is_comparable(name: Attribute, zero: float | Duration) -> Node:
    """Return the condition that an attribute has any value of the same kind as `zero`. Others fail both comparisons."""
    return Or((Compare(name, ">=", zero), Compare(name, "<", zero)))


def _quote(name: str) -> str:
    return name if name.replace("-", "_").isidentifier() else json.dumps(name, ensure_ascii=False)
