"""Parser of TraceQL, the query language of Grafana Tempo.

query      = pipeline | arithmetic { series }
pipeline   = stage { "|" stage } [ "|" metric { series } ] [ "with" "(" hints ")" ]
stage      = spansets | aggregate comparison number | "by" names | "select" names | "coalesce" "(" ")"
metric     = function [ "by" names ]
series     = "|" ( "topk" | "bottomk" ) "(" n ")" | comparison number
arithmetic = operand { ( "+" | "-" | "*" | "/" ) operand }
operand    = "(" pipeline ")" | "(" arithmetic ")" | number
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import islice, pairwise, takewhile
from typing import cast

from spanhouse_runtime.type_aliases import literals

from spanhouse_query.filters.ast import (
    Aggregate,
    And,
    Attribute,
    Everything,
    Field,
    Function,
    InGroup,
    InTrace,
    Node,
    Or,
    leaves,
)
from spanhouse_query.filters.lexer import TRACEQL, Token
from spanhouse_query.filters.literals import EQUALITY, ORDER
from spanhouse_query.filters.parser import RELATIONS, UNION_RELATIONS, Relations, Tokens
from spanhouse_query.filters.traceql.conditions import Conditions
from spanhouse_query.filters.traceql.functions import (
    ARITHMETIC,
    MAX_NAMES,
    calculate,
    parse_any_name,
    parse_count,
    parse_metric,
    parse_names,
    parse_number,
    parse_threshold,
    parse_value_name,
)
from spanhouse_query.filters.traceql.names import unsupported_error
from spanhouse_query.filters.traceql.queries import (
    ArithmeticOperator,
    MetricFunction,
    MetricsCalculation,
    MetricsOperand,
    MetricsQuery,
    Numbering,
    SearchQuery,
    Threshold,
    Top,
)

_METRICS: tuple[MetricFunction, ...] = literals(MetricFunction)
_AGGREGATES: tuple[Function, ...] = literals(Function)
_NUMBERINGS: tuple[Numbering, ...] = literals(Numbering)
_COMPARISONS = (*EQUALITY, *ORDER)
_MAX_CONDITIONS = 100
_MAX_STAGES = 20
# In all `by` and `select` of a pipeline. The engine takes up to 50 ms to analyse each.
_MAX_STAGE_NAMES = 100
_MAX_METRICS = 10
# Between metrics. Calculations are evaluated recursively.
_MAX_CALCULATIONS = 100


def parse(text: str) -> SearchQuery | MetricsQuery | MetricsCalculation:
    """Parse a TraceQL query. Raises FilterError for invalid syntax, and for parts of TraceQL that are not supported."""
    tokens = Tokens(text, TRACEQL)
    if any(depth for depth, is_metric in _depths(tokens) if is_metric):
        return _Arithmetic(tokens).query()
    pipeline = _Pipeline(tokens)
    query = pipeline.parse()
    pipeline.end("|", *(_COMPARISONS if isinstance(query, MetricsQuery) else ()))
    return query


def _depths(tokens: Tokens) -> Iterator[tuple[int, bool]]:
    """Yield for each token how many parentheses are open, and whether it is the `|` before a function for metrics."""
    depth = 0
    for token, following in pairwise(tokens.rest):
        depth += (token.text == "(") - (token.text == ")")
        yield depth, token.text == "|" and following.text in _METRICS


class _Spansets:
    """Parser for sets of spans in TraceQL, such as `{ … } && { … } >> ( { … } || { … } )`.

    A relation such as >> selects spans of its right operand, a relation with & spans of both operands. As in Tempo, &&
    and || have the same precedence, and relations a higher one.
    """

    def __init__(self, tokens: Tokens) -> None:
        self._tokens = tokens
        self._conditions = Conditions(tokens)
        self._relations = Relations()

    def expression(self) -> Node:
        return self._tokens.parse_connectives(("&&", "||"), self._relation, self._connect)

    def _relation(self) -> Node:
        return self._tokens.parse_operators({**RELATIONS, **UNION_RELATIONS}, self._operand, self._relate)

    def _operand(self) -> Node:
        with self._tokens.nesting():
            is_group = self._tokens.next.text == "("
            return self._tokens.parse_parentheses(self.expression) if is_group else self._conditions.braces()

    def _connect(self, connective: Token, operands: tuple[Node, ...]) -> Node:
        """Combine sets of spans by && or ||. With &&, only traces count that have spans of each set."""
        spans = Or(operands)
        return self._check_size(And((spans, *map(InTrace, operands))) if connective.text == "&&" else spans)

    def _relate(self, left: Node, relation: Token, right: Node) -> Node:
        return self._check_size(self._relations.combine(left, relation, right))

    def _check_size(self, node: Node) -> Node:
        """Return the condition, or raise FilterError if it is too large, because operators such as && repeat it."""
        if len(list(islice(leaves(node), _MAX_CONDITIONS + 1))) > _MAX_CONDITIONS:
            raise self._tokens.next.exceeds(f"{_MAX_CONDITIONS} conditions, and operators between spansets repeat them")
        return node


class _Pipeline:
    """Parser for the stages of a TraceQL query, which are separated by `|`."""

    def __init__(self, tokens: Tokens) -> None:
        self._tokens = tokens
        self._stages = 0
        self._names = 0
        self._spans: Node = Everything()
        self._by: tuple[Field | Attribute, ...] = ()
        self._values: tuple[Field | Attribute, ...] = ()
        self._numbers: tuple[Numbering, ...] = ()

    def parse(self) -> SearchQuery | MetricsQuery:
        if self._tokens.next.text in ("{", "("):
            self._spans = _Spansets(self._tokens).expression()
        elif self._tokens.next.text == "coalesce":
            raise self._tokens.next.error("{", hint="coalesce() needs a by() before it")
        else:
            self._stage()
        while self._continues("|"):
            if function := self._tokens.accept(*_METRICS):
                return self._metrics(function)
            self._stage()
        return SearchQuery(self._spans, self._by, self._values, self._numbers)

    def _metrics(self, function: MetricFunction) -> MetricsQuery:
        metric = parse_metric(self._tokens, function)
        if metric.selection and self._tokens.next.text in ("|", *_COMPARISONS):
            raise self._tokens.next.error("the end", hint="nothing can follow compare()")
        return MetricsQuery(self._spans, metric, self.series_stages())

    def series_stages(self) -> tuple[Top | Threshold, ...]:
        """Parse the stages after a TraceQL metric that select some of its values, such as topk."""
        stages: list[Top | Threshold] = []
        while True:
            if operator := self._continues(*_COMPARISONS):
                stages.append(Threshold(operator, parse_threshold(self._tokens, second=1)))
            elif self._continues("|"):
                greatest = self._tokens.expect("topk", "bottomk") == "topk"
                count = self._tokens.parse_parentheses(lambda: parse_count(self._tokens))
                stages.append(Top(count, greatest))
            else:
                return tuple(stages)

    def end(self, *others: str) -> None:
        """Expect the end of the query. Hints after `with` are ignored, because they are about how Tempo searches."""
        if self._tokens.accept("with"):
            self._tokens.expect("(")
            while self._tokens.next.text not in ("", ")"):
                self._tokens.take()
            self._tokens.expect(")")
        self._tokens.expect_end(*others)

    def _continues[Text: str](self, *signs: Text) -> Text | None:
        """Read the sign before the next stage of a TraceQL query. Returns None after the last stage."""
        sign = self._tokens.accept(*signs)
        self._stages += bool(sign)
        if self._stages > _MAX_STAGES:
            raise self._tokens.next.exceeds(f"{_MAX_STAGES} stages")
        return sign

    def _stage(self) -> None:
        token = self._tokens.next
        if token.text == "{":
            self._spans = And((self._spans, Conditions(self._tokens).braces()))
            return
        if token.text == "(":
            raise unsupported_error(token, "( after |", "a single spanset { … }")
        if function := self._tokens.accept(*_AGGREGATES):
            self._aggregate(function)
        elif self._tokens.accept("by"):
            self._by += parse_names(self._tokens, lambda _: self._name(parse_value_name))
        elif self._tokens.accept("coalesce"):
            self._tokens.expect("(")
            self._tokens.expect(")")
            self._by = ()
        elif self._tokens.accept("select"):
            self._tokens.parse_parentheses(lambda: self._tokens.parse_list(self._select_value, MAX_NAMES))
        else:
            raise token.error("{", *_AGGREGATES, "by", "select", "coalesce", *_METRICS)

    def _select_value(self) -> None:
        if numbering := self._tokens.accept(*_NUMBERINGS):
            self._numbers += (numbering,)
        else:
            self._values += (self._name(parse_any_name),)

    def _name(self, parse_name: Callable[[Tokens], Field | Attribute]) -> Field | Attribute:
        self._names += 1
        if self._names > _MAX_STAGE_NAMES:
            raise self._tokens.next.exceeds(f"{_MAX_STAGE_NAMES} names in all stages")
        return parse_name(self._tokens)

    def _aggregate(self, function: Function) -> None:
        self._tokens.expect("(")
        of = None if function == "count" else parse_value_name(self._tokens)
        self._tokens.expect(")")
        operator = self._tokens.expect(*_COMPARISONS)
        value = parse_threshold(self._tokens, second=1e9)
        self._spans = InGroup(self._spans, self._by, Aggregate(function, of), operator, value)


class _Arithmetic:
    """Parser for arithmetic between metrics in TraceQL, such as `({ } | rate()) / 2`."""

    def __init__(self, tokens: Tokens) -> None:
        self._tokens = tokens
        self._metrics = 0
        self._calculations = 0

    def query(self) -> MetricsQuery | MetricsCalculation:
        start = self._tokens.next
        query = self._calculation()
        if isinstance(query, int | float):
            raise start.error("a metric in parentheses, such as ({ } | rate())")
        pipeline = _Pipeline(self._tokens)
        query = replace(query, stages=query.stages + pipeline.series_stages())
        pipeline.end("|", *_COMPARISONS, *ARITHMETIC)
        return query

    def _calculation(self) -> MetricsOperand:
        return self._tokens.parse_operators(ARITHMETIC, self._operand, self._calculate)

    def _operand(self) -> MetricsOperand:
        if self._tokens.next.text != "(":
            return parse_number(self._tokens)
        inside = takewhile(lambda place: place[0] > 0, _depths(self._tokens))
        is_metric = any(depth == 1 for depth, is_metric in inside if is_metric)
        with self._tokens.nesting():
            return self._tokens.parse_parentheses(self._metric if is_metric else self._calculation)

    def _metric(self) -> MetricsQuery:
        start = self._tokens.next
        self._metrics += 1
        if self._metrics > _MAX_METRICS:
            raise start.exceeds(f"{_MAX_METRICS} metrics")
        query = _Pipeline(self._tokens).parse()
        if isinstance(query, SearchQuery) or query.metric.selection:
            raise start.error("a metric other than compare()")
        return query

    def _calculate(self, left: MetricsOperand, operator: Token, right: MetricsOperand) -> MetricsOperand:
        if isinstance(left, int | float) and isinstance(right, int | float):
            return calculate(left, operator, right)
        self._calculations += 1
        if self._calculations > _MAX_CALCULATIONS:
            raise operator.exceeds(f"{_MAX_CALCULATIONS} calculations")
        return MetricsCalculation(cast("ArithmeticOperator", operator.text), left, right)
