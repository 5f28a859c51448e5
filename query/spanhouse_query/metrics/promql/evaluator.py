"""Evaluation of PromQL syntax trees.

Selectors are read from a source of series. Everything else is computed on matrices of series by time step.
"""

from collections.abc import Callable, Mapping, Sequence
from copy import copy
from dataclasses import dataclass
from typing import Any

import numpy as np
import promql_parser as nodes

from spanhouse_query.metrics.promql.aggregations import (
    AGGREGATIONS,
    SOURCE_AGGREGATIONS,
    aggregate_series,
    aggregate_with_parameter,
    group_key,
    has_overflow,
)
from spanhouse_query.metrics.promql.checks import check_counter_names, check_quantiles
from spanhouse_query.metrics.promql.errors import BadExpression, Unsupported
from spanhouse_query.metrics.promql.label_demand import (
    NO_LABELS,
    Demand,
    OperandDemands,
    aggregation_demand,
    call_demand,
    selector_with,
)
from spanhouse_query.metrics.promql.modifiers import add_ends, check_function, modifier_of
from spanhouse_query.metrics.promql.operators import evaluate_binary, negate
from spanhouse_query.metrics.promql.parser import at_timestamp, milliseconds, strip_parentheses
from spanhouse_query.metrics.promql.selectors import SelectorReader
from spanhouse_query.metrics.promql.subqueries import apply_to_subquery, split_subquery, subquery_steps
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import METRIC_NAME, Grouping, Matrix, RawSeries, Steps, WindowQuery
from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.series.range_functions import RANGE_FUNCTIONS
from spanhouse_query.store_access import compute_budget

_SEE_DOCS = "see docs/reference/promql.md"


class Evaluator:
    """An evaluator for the PromQL expression of one query.

    It blocks, so it has to run in a worker thread. functions: PromQL functions by name. query_steps: time steps of the
    whole query, for `@ start()` and `@ end()`.
    """

    def __init__(
        self,
        selectors: SelectorReader,
        functions: Mapping[str, Function],
        query_steps: Steps,
        demand: Demand = NO_LABELS,
    ) -> None:
        self.selectors = selectors
        self._functions = functions
        self._query_steps = query_steps
        self._demand = NO_LABELS
        self._operand_demands = OperandDemands()

    def for_operands(self, node: nodes.BinaryExpr) -> tuple[Evaluator, Evaluator]:
        """Return the evaluators for the left and the right side of an operator."""
        left, right = self._operand_demands.of(node, self._demand)
        return self._with_demand(left), self._with_demand(right)

    def _with_demand(self, demand: Demand) -> Evaluator:
        """Return an evaluator whose results have these resource labels."""
        if demand == self._demand:
            return self
        evaluator = copy(self)
        evaluator._demand = demand
        return evaluator

    def evaluate(self, node: Any, steps: Steps) -> Value:
        """Return the value of a PromQL expression at each time step. Raises QueryError."""
        compute_budget.charge_cells(1, steps.count)
        match node:
            case nodes.NumberLiteral():
                return Scalar.constant(node.val, steps.count)
            case nodes.StringLiteral():
                return String(node.val)
            case nodes.ParenExpr():
                value = self.evaluate(node.expr, steps)
            case nodes.VectorSelector():
                value = self.instant_vector(node, steps)
            case nodes.UnaryExpr():
                value = negate(self.evaluate(node.expr, steps))
            case nodes.BinaryExpr():
                for_left, for_right = self.for_operands(node)
                left, right = for_left.evaluate(node.lhs, steps), for_right.evaluate(node.rhs, steps)
                with np.errstate(all="ignore"):
                    value = self._apply_operator(node, left, right)
            case nodes.AggregateExpr():
                with np.errstate(all="ignore"):
                    value = self._with_demand(aggregation_demand(node, self._demand))._aggregate(node, steps)
            case nodes.Call():
                with np.errstate(all="ignore"):
                    value = self._call(node, steps)
            case _:
                problem = "a range vector has no value at an instant; put a function such as rate(…) around it"
                raise BadExpression(problem)
        if isinstance(value, Matrix):
            compute_budget.charge_cells(*value.shape)
        return value

    def _apply_operator(self, node: nodes.BinaryExpr, left: Value, right: Value) -> Value:
        return evaluate_binary(str(node.op), left, right, node.modifier)

    def evaluate_vector(self, node: Any, steps: Steps) -> Matrix:
        """Return the value of a PromQL expression that has to be an instant vector, not a scalar or a string."""
        value = self.evaluate(node, steps)
        if not isinstance(value, Matrix):
            raise BadExpression("expected series, got " + ("a scalar" if isinstance(value, Scalar) else "a string"))
        return value

    def instant_vector(
        self, node: nodes.VectorSelector, steps: Steps, function: str = "instant", grouping: Grouping | None = None
    ) -> Matrix:
        """Return the newest sample of each series that a PromQL selector matches.

        function: a function to apply to this sample, such as `timestamp`.
        """
        query = WindowQuery(function, self._shift(node, steps), self.selectors.lookback)
        if function == "instant" and modifier_of(node) == "smoothed":
            query = query.extend(self.selectors.lookback, is_smoothed=True)
        return self._repeat(node, self.selectors.evaluate(selector_with(node, self._demand), query, grouping), steps)

    def apply_range_function(
        self,
        node: Any,
        steps: Steps,
        function: str,
        parameters: tuple[float, ...] = (),
        grouping: Grouping | None = None,
    ) -> Matrix:
        """Apply a function such as `rate` to a PromQL range vector.

        The series keep their metric name. The caller has to drop it.
        """
        node = strip_parentheses(node)
        if isinstance(node, nodes.SubqueryExpr):
            query = WindowQuery(function, self._shift(node, steps), milliseconds(node.range), parameters)
            return self._repeat(node, self._evaluate_subquery(node, query), steps)
        if not isinstance(node, nodes.MatrixSelector):
            raise BadExpression(f"expected type range vector in call to function {function!r}")
        selector = node.vector_selector
        query = WindowQuery(function, self._shift(selector, steps), milliseconds(node.range), parameters)
        if modifier := modifier_of(selector):
            check_function(modifier, function)
            query = query.extend(self.selectors.lookback, is_smoothed=modifier == "smoothed")
        return self._repeat(
            selector, self.selectors.evaluate(selector_with(selector, self._demand), query, grouping), steps
        )

    def range_samples(self, node: Any, steps: Steps) -> Sequence[RawSeries]:
        """Return the samples of a PromQL range vector such as `requests[5m]`.

        steps: a single time step, at which the range ends.
        """
        if isinstance(node, nodes.SubqueryExpr):
            inner_steps = subquery_steps(node, self._shift(node, steps))
            if inner_steps is None:
                return []
            return split_subquery(self._evaluate_inner(node, inner_steps), inner_steps)
        until = self._shift(node.vector_selector, steps).start
        after, lookback = until - milliseconds(node.range), self.selectors.lookback
        if not (modifier := modifier_of(node.vector_selector)):
            return self.selectors.samples(node.vector_selector, after, until)
        is_smoothed = modifier == "smoothed"
        samples = self.selectors.samples(node.vector_selector, after - lookback, until + lookback * is_smoothed)
        return [add_ends(series, after, until, modifier) for series in samples if series.ts[-1] > after]

    def range_offset(self, node: Any, steps: Steps) -> Integers:
        """Return how far PromQL's `offset` and `@` move the end of a range vector before each time step.

        The distances are in milliseconds.
        """
        node = strip_parentheses(node)
        selector = node if isinstance(node, nodes.SubqueryExpr) else node.vector_selector
        return steps.instants - self._shift(selector, steps).instants

    def _shift(self, node: Any, steps: Steps) -> Steps:
        """Return the time steps moved by the modifiers `@` and `offset` of a PromQL selector or subquery."""
        timestamp = at_timestamp(node, self._query_steps)
        return (steps if timestamp is None else Steps.at(timestamp)).offset(milliseconds(node.offset))

    def _repeat(self, node: Any, matrix: Matrix, steps: Steps) -> Matrix:
        """Copy the result of a selector or subquery to all time steps if it has PromQL's modifier `@`.

        Such an expression has a single result, because `@` fixes the time.
        """
        return matrix if node.at is None else matrix.repeat(steps.count)

    def _evaluate_subquery(self, node: nodes.SubqueryExpr, query: WindowQuery) -> Matrix:
        inner_steps = subquery_steps(node, query.steps)
        if inner_steps is None:
            return Matrix.empty(query.steps.count)
        matrix = apply_to_subquery(self._evaluate_inner(node, inner_steps), inner_steps, query)
        if query.function in ("rate", "increase"):
            check_counter_names(labels[METRIC_NAME] for labels in matrix.labels if METRIC_NAME in labels)
        return matrix

    def _evaluate_inner(self, node: nodes.SubqueryExpr, inner_steps: Steps) -> Matrix:
        value = self.evaluate(node.expr, inner_steps)
        if isinstance(value, Scalar):
            return Matrix.from_scalar(value.values)
        if not isinstance(value, Matrix):
            raise BadExpression("subquery is only allowed on instant vector")
        return value

    def _aggregate(self, node: nodes.AggregateExpr, steps: Steps) -> Matrix:
        name = str(node.op)
        if name in SOURCE_AGGREGATIONS:
            grouping = Grouping(name, group_key(node.modifier))
            matrix = self._aggregate_in_source(node.expr, steps, grouping)
            if matrix is not None and not has_overflow(matrix, grouping):
                return matrix
            return aggregate_series(self.evaluate_vector(node.expr, steps), grouping)
        if name not in AGGREGATIONS:
            raise Unsupported(f"the aggregation {name} is not supported; {_SEE_DOCS}")
        parameter = None if node.param is None else self.evaluate(node.param, steps)
        if name == "quantile" and isinstance(parameter, Scalar):
            check_quantiles(parameter.values)
        return aggregate_with_parameter(name, self.evaluate_vector(node.expr, steps), node.modifier, parameter)

    def _aggregate_in_source(self, node: Any, steps: Steps, grouping: Grouping) -> Matrix | None:
        """Let the source of the series aggregate them while it reads them.

        This works for a PromQL selector, and for a range function of a selector. Return None for other expressions.
        """
        node = strip_parentheses(node)
        if isinstance(node, nodes.VectorSelector):
            return self.instant_vector(node, steps, grouping=grouping)
        if not isinstance(node, nodes.Call) or node.func.name not in RANGE_FUNCTIONS or len(node.args) != 1:
            return None
        if not isinstance(strip_parentheses(node.args[0]), nodes.MatrixSelector):
            return None
        return self.apply_range_function(node.args[0], steps, node.func.name, grouping=grouping)

    def _call(self, node: nodes.Call, steps: Steps) -> Value:
        name = node.func.name
        if name not in self._functions:
            raise Unsupported(f"the function {name} is not supported; {_SEE_DOCS}")
        evaluator = self._with_demand(call_demand(node, self._demand))
        return self._functions[name](FunctionCall(name, evaluator, list(node.args), steps))


@dataclass(frozen=True, slots=True)
class FunctionCall:
    """A call of a PromQL function in an expression. Arguments are evaluated when the function needs them."""

    function: str
    evaluator: Evaluator
    arguments: Sequence[Any]
    steps: Steps

    def vector(self, place: int = 0) -> Matrix:
        return self.evaluator.evaluate_vector(self.arguments[place], self.steps)

    def scalar(self, place: int) -> Floats:
        """Return the value at each time step of an argument that has to be a scalar."""
        value = self.evaluator.evaluate(self.arguments[place], self.steps)
        if not isinstance(value, Scalar):
            raise BadExpression(f"expected type scalar in call to function {self.function!r}")
        return value.values

    def string(self, place: int) -> str:
        value = self.evaluator.evaluate(self.arguments[place], self.steps)
        if not isinstance(value, String):
            raise BadExpression(f"expected type string in call to function {self.function!r}")
        return value.text


type Function = Callable[[FunctionCall], Value]
