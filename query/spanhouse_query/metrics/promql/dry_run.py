"""Finds the errors that a PromQL expression has with any data, without reading series."""

from collections.abc import Iterator, Mapping, Sequence

import promql_parser as nodes

from spanhouse_query.metrics.promql.aggregations import AGGREGATIONS, SOURCE_AGGREGATIONS
from spanhouse_query.metrics.promql.engine import LOOKBACK
from spanhouse_query.metrics.promql.evaluator import Evaluator, FunctionCall
from spanhouse_query.metrics.promql.functions import FUNCTIONS
from spanhouse_query.metrics.promql.parser import selector_of, walk
from spanhouse_query.metrics.promql.selectors import SelectorReader
from spanhouse_query.metrics.promql.values import Scalar
from spanhouse_query.metrics.series import Grouping, Matrix, Steps, WindowQuery


def find_unsupported(tree: nodes.Expr) -> Iterator[str]:
    """Yield a message for each function and aggregation that the evaluator lacks."""
    for node in walk(tree):
        if isinstance(node, nodes.Call) and node.func.name not in FUNCTIONS:
            yield f"the function {node.func.name} is not supported"
        elif isinstance(node, nodes.AggregateExpr) and str(node.op) not in (*AGGREGATIONS, *SOURCE_AGGREGATIONS):
            yield f"the aggregation {node.op} is not supported"


def dry_run(tree: nodes.Expr, at: int) -> list[str]:
    """Evaluate an expression without series, and return the regular expressions that the store would get.

    Raises the errors of an evaluation.
    """
    reader, steps = _EmptyReader(), Steps.at(at)
    Evaluator(reader, {**FUNCTIONS, "scalar": _any_scalar}, steps).evaluate(tree, steps)
    return reader.regexes


def _any_scalar(call: FunctionCall) -> Scalar:
    """Return a number that all parameters accept, instead of the NaN of an empty vector."""
    call.vector()
    return Scalar.constant(0.5, call.steps.count)


class _EmptyReader(SelectorReader):
    def __init__(self) -> None:
        self.lookback = LOOKBACK
        self.regexes: list[str] = []

    def match_groups(self, texts: Sequence[str], expression: str) -> Mapping[str, Sequence[str] | None]:
        self.regexes.append(expression)
        return dict.fromkeys(texts)

    def evaluate(self, node: nodes.VectorSelector, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        for matchers in selector_of(node).alternatives:
            self.regexes += [matcher.value for matcher in matchers if matcher.operator in ("=~", "!~")]
        return Matrix.empty(query.steps.count)
