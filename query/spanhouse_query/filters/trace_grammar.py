"""Parser for filters on whole traces. They become conditions on spans: one matching span selects its trace.

traces      = conjunction { "or" conjunction }
conjunction = negation { "and" negation }
negation    = "not" negation | related | whole
related     = set { relation set }
set         = "{" [ filter ] "}" | "(" traces ")"
relation    = [ "!" ] ( ">" | ">>" | "<" | "<<" | "~" )
whole       = "trace.duration" operator duration
            | ( "trace.spans" | "trace.errors" | "trace.services" ) operator number
            | "trace.services" ( "has" | "in" ) "(" text { "," text } ")"
"""

from spanhouse_query.filters.ast import And, Compare, Everything, Field, InTrace, Node, Not
from spanhouse_query.filters.comparison_grammar import ComparisonGrammar
from spanhouse_query.filters.fields import FieldName
from spanhouse_query.filters.grammar import FilterGrammar
from spanhouse_query.filters.lexer import Token
from spanhouse_query.filters.literals import EQUALITY, ORDER
from spanhouse_query.filters.parser import RELATIONS, Relations, Tokens
from spanhouse_query.filters.pasted_text import parse_with_pasted_text
from spanhouse_query.filters.scanner import scan
from spanhouse_query.filters.search import Search
from spanhouse_query.filters.subject import SPAN

_FIELDS: dict[str, FieldName] = {
    "trace.duration": "trace_duration",
    "trace.spans": "trace_spans",
    "trace.errors": "trace_errors",
    "trace.services": "trace_services",
}


def parse_traces(text: str) -> Node:
    """Parse a filter on traces, and return a condition on spans. Traces with a matching span are selected.

    A filter without braces is a condition on one span. With braces, either all spans of a trace satisfy the condition
    or none. Raises FilterError for invalid syntax.
    """
    return read_traces(text).node


def read_traces(text: str) -> Search:
    """Parse like `parse_traces`, and also return how the text was read."""
    return parse_with_pasted_text(text, lambda part: Search(part, SPAN), _parse_traces)


def _parse_traces(search: Search) -> Node:
    tokens = scan(search)
    if any(token.text == "{" or (token.kind == "name" and token.text in _FIELDS) for token in tokens.rest):
        node: Node = InTrace(_TraceGrammar(tokens, search).traces())
        tokens.expect_end("and", "or", "a relation such as >>")
    else:
        node = FilterGrammar(tokens, search).filter()
        tokens.expect_end("and", "or")
    return node


class _TraceGrammar:
    def __init__(self, tokens: Tokens, search: Search) -> None:
        self._tokens = tokens
        self._spans = FilterGrammar(tokens, search)
        self._comparisons = ComparisonGrammar(tokens, search)
        self._relations = Relations()

    def traces(self) -> Node:
        return self._spans.alternatives(self._conjunction)

    def _conjunction(self) -> Node:
        return self._tokens.parse_connectives(("and",), self._negation, _all_in_trace)

    def _negation(self) -> Node:
        with self._tokens.nesting():
            if self._tokens.accept("not"):
                return self._spans.negate(lambda: InTrace(self._negation()))
            if field := _FIELDS.get(self._tokens.next.text):
                self._tokens.take()
                return self._whole(field)
            return self._tokens.parse_operators(RELATIONS, self._set, self._relations.combine)

    def _set(self) -> Node:
        if self._tokens.next.text == "(":
            return self._tokens.parse_parentheses(self.traces)
        if not self._tokens.accept("{"):
            raise self._tokens.next.error("a span filter in braces", *_FIELDS, "(", "not")
        if self._tokens.accept("}"):
            return Everything()
        node = self._spans.filter()
        self._tokens.expect("}")
        return node

    def _whole(self, field: FieldName) -> Node:
        if operator := self._tokens.accept(*EQUALITY, *ORDER):
            return Compare(Field(field), operator, self._comparisons.value(Field(field)))
        words = ("has", "in") if field == "trace_services" else ()
        if word := self._tokens.accept(*words):
            return self._services(word)
        raise self._tokens.next.error(*EQUALITY, *ORDER, *words)

    def _services(self, word: str) -> Node:
        """Parse the services that a trace must contain (`has`), or to which it must be limited (`in`)."""
        service = Field("service")
        if word == "in":
            return Not(InTrace(Not(self._comparisons.membership(service))))
        conditions = self._tokens.parse_parentheses(
            lambda: self._tokens.parse_list(lambda: self._comparisons.compare(service))
        )
        each = tuple(map(InTrace, conditions))
        return each[0] if len(each) == 1 else And(each)


def _all_in_trace(connective: Token, operands: tuple[Node, ...]) -> Node:
    """Combine conditions on a trace by `and`. One span must satisfy the first, any spans of the trace the others."""
    first, *others = operands
    return And((first, *map(InTrace, others)))
