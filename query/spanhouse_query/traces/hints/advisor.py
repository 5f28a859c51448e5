"""What all checks of a filter share: probes for a single row, limits, and the hints of the response."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

import anyio
from spanhouse_storage import QueryTimeout

from spanhouse_query.filters import LOG, FilterError, Subject, parse_search, parse_traces
from spanhouse_query.filters.ast import And, Compare, Field, In, Node, depends_on_others, leaves
from spanhouse_query.filters.compile import conjuncts
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.store_access.reader import FilterHint, Reader
from spanhouse_query.store_access.time_range import TimeRange

SECONDS_PER_STEP = 2
MAX_CHECKS = 5
SERVICE = Field("service")


@dataclass(slots=True)
class Advisor:
    """One filter under check, with the request that it belongs to.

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

    def add_reading(self, message: str, suggestions: list[str]) -> None:
        self.has_hints = True
        hint = FilterHint(type="reading", parameter=self.parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    def add_unknown(self, message: str, similar: list[str], suggestions: list[str], parameter: str = "") -> None:
        self.has_hints = True
        if similar:
            message += f"; similar names: {', '.join(similar)}"
        parameter = parameter or self.parameter
        hint = FilterHint(type="unknown_attribute", parameter=parameter, message=message, suggestions=suggestions)
        self.reader.add_hint(hint)

    async def lacks(self, *conditions: Node) -> bool:
        """Return whether no row in the time range meets all conditions."""
        return await _is_missing(self.reader, self.search.subject, self.time_range, And(conditions))

    def parse(self, text: str) -> Node | None:
        """Return the syntax tree of a filter, or None if it is invalid."""
        with suppress(FilterError):
            return parse_search(text, LOG) if self.search.subject is LOG else parse_traces(text)
        return None


@contextmanager
def time_limit(deadline: float) -> Iterator[None]:
    """Leave the block without an error at the deadline, or if a query times out."""
    with anyio.CancelScope(deadline=deadline), suppress(QueryTimeout):
        yield


def find_scope(node: Node, service: str | None) -> list[Node]:
    """Return the required conditions of a filter that are only about the service, and that of the parameter."""
    if depends_on_others(node):  # the other spans of a trace can be in any service
        return []
    conditions = list(conjuncts(node))
    if service is not None:
        conditions.append(Compare(SERVICE, "=", service))
    return [condition for condition in conditions if all(map(_is_on_service, leaves(condition)))]


def replace_tokens(search: Search, tokens: list[Token], name: str) -> str:
    """Return the filter with some tokens replaced. It begins with the last, so that the other positions stay valid."""
    text = search.text
    for token in sorted(tokens, key=lambda token: -token.position):
        text = text[: token.position] + name + text[token.end :]
    return text


def _is_on_service(leaf: Node) -> bool:
    return isinstance(leaf, Compare | In) and leaf.left == SERVICE


async def _is_missing(reader: Reader, subject: Subject, time_range: TimeRange, probe: Node) -> bool:
    build_filter = build_log_filter if subject is LOG else build_span_filter
    where = await build_filter(reader, time_range, probe)
    return not await reader.rows(
        f"SELECT 1 AS present FROM {subject.table} WHERE {where.sql} LIMIT 1", where.parameters
    )
