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

import anyio

from spanhouse_query.filters.search import Search, Term
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.hints.advisor import MAX_CHECKS, SECONDS_PER_STEP, SERVICE, Advisor, find_scope, time_limit
from spanhouse_query.traces.hints.names import check_names
from spanhouse_query.traces.hints.readings import check_lone_number, check_quoted_wildcards, check_rewrites
from spanhouse_query.traces.hints.values import check_service, check_value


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
    advisor = Advisor(reader, search, time_range, parameter, service, find_scope(search.node, service))
    if is_empty:
        terms = search.terms
        check_quoted_wildcards(advisor)
    else:
        # All required conditions have matched, so only negated ones and alternatives can be mistakes.
        terms = [term for term in search.terms if term.is_optional or _lists_services(term)]
        terms = [term for term in terms if not any(_is_other_spelling(term, other) for other in search.terms)]
    missing = await check_names(advisor, terms, is_empty=is_empty)
    values = [(term, value) for term in terms if term.name not in missing for value in term.values]
    deadline = anyio.current_time() + SECONDS_PER_STEP
    with time_limit(deadline):
        if is_empty and service is not None:
            await check_service(advisor, service)
        for term, value in values[:MAX_CHECKS]:
            await check_value(advisor, term, value)
    if is_empty and not advisor.has_hints:
        await check_rewrites(advisor, deadline)
    if is_empty and not advisor.has_hints:
        check_lone_number(advisor)


def _is_other_spelling(term: Term, other: Term) -> bool:
    """Return whether two attributes of a namespace are asked for one value, as in `db.name = a or db.namespace = a`."""
    (namespace, values), (other_namespace, other_values) = (
        (each.token.text.partition(".")[0], [value.text for value in each.values]) for each in (term, other)
    )
    return term.name != other.name and namespace == other_namespace and values == other_values


def _lists_services(term: Term) -> bool:
    return term.name == SERVICE and len(term.values) > 1
