"""The parsed expression of a rule, and its evaluation together with the distance from its threshold."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
import promql_parser as nodes
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_query.interface.logql import LOG_RANGE, Language, LogqlEvaluator, parse_rule
from spanhouse_query.interface.metric_sources import ANALYSIS_GAUGE, SPAN_METRICS
from spanhouse_query.interface.promql import (
    COMPARISON,
    FUNCTIONS,
    Evaluator,
    Scalar,
    SelectorReader,
    Value,
    evaluate_binary,
    selector_of,
    strip_parentheses,
)
from spanhouse_query.interface.series import Matrix, Steps
from spanhouse_query.interface.tenant_data import charge_cells

from spanhouse_alerting.evaluation.promql import as_matrix

_SET_OPERATORS = ("and", "or", "unless")
_FUNCTIONS_OF_NOTHING = ("absent", "absent_over_time", "scalar", "vector")
_LABEL_FUNCTIONS = ("label_replace", "label_join")
_SEARCHES = {LOG_RANGE, ANALYSIS_GAUGE}
_LOG_NAMES = {*_SEARCHES, *(name for name, metric in SPAN_METRICS.items() if metric.signal == "logs")}


@dataclass(frozen=True, slots=True, order=True)
class Reading:
    """The value that is compared with a threshold, see `RuleStatus`."""

    nearness: float
    value: float


@dataclass(frozen=True, slots=True)
class Expression:
    """An expression in PromQL or LogQL.

    names: of the metrics that it reads, or None if it selects by a pattern. needs_data: whether the result is empty if
    none of them exists. has_comparison: whether it can be false for a series that exists. written_labels: those that
    it sets itself. has_fixed_times: whether `@` or a subquery reads at times that do not move with the instant.
    requires_presence: whether it ends with `and present_over_time(...)`, which may be aggregated.
    """

    tree: Any
    names: tuple[str, ...] | None
    needs_data: bool
    has_comparison: bool
    written_labels: tuple[str, ...]
    has_fixed_times: bool
    requires_presence: bool
    may_read_logs: bool
    evaluator: type[Evaluator]

    @classmethod
    def parse(cls, text: str, preferred: Language = "promql") -> Expression:
        """Parse an expression. Raises BadExpression."""
        tree = parse_rule(text, preferred)
        parts = list(_walk(tree))
        names = [selector_of(node).metric_name for node in parts if isinstance(node, nodes.VectorSelector)]
        calls = [(node.func.name, node.args) for node in parts if isinstance(node, nodes.Call)]
        # Without arguments, functions such as `hour` return a vector too.
        creates_series = any(name in _FUNCTIONS_OF_NOTHING or (not args and name != "time") for name, args in calls)
        targets = (strip_parentheses(args[1]) for name, args in calls if name in _LABEL_FUNCTIONS)
        return cls(
            tree,
            tuple(sorted(set(names) - _SEARCHES)) if all(names) else None,
            # If no records or spans match any more, an alert has recovered.
            needs_data=bool(names) and not creates_series and _SEARCHES.isdisjoint(names),
            has_comparison=UNUSUAL_GAUGE in names or any(map(_is_comparison, parts)),
            written_labels=tuple(target.val for target in targets),
            has_fixed_times=any(map(_has_fixed_times, parts)),
            requires_presence=_requires_presence(strip_parentheses(tree)),
            may_read_logs=not all(names) or not _LOG_NAMES.isdisjoint(names),
            evaluator=LogqlEvaluator if LOG_RANGE in names else Evaluator,
        )

    def evaluate(self, selectors: SelectorReader, steps: Steps) -> tuple[Matrix, Reading | None]:
        """Return the series, and the reading at the last step if there is a threshold. Blocks; raises QueryError."""
        with np.errstate(all="ignore"):
            value, readings = _evaluate(self.evaluator(selectors, FUNCTIONS, steps), self.tree, steps)
        return as_matrix(value), max(readings, default=None)


def _walk(tree: Any) -> Iterator[Any]:
    stack = [tree]
    while stack:
        yield (node := stack.pop())
        match node:
            case nodes.MatrixSelector():
                stack.append(node.vector_selector)
            case nodes.BinaryExpr():
                stack += (node.lhs, node.rhs)
            case nodes.Call():
                stack += node.args
            case nodes.AggregateExpr() if node.param is not None:
                stack += (node.expr, node.param)
            case nodes.AggregateExpr() | nodes.ParenExpr() | nodes.SubqueryExpr() | nodes.UnaryExpr():
                stack.append(node.expr)


def _has_fixed_times(node: Any) -> bool:
    return isinstance(node, nodes.SubqueryExpr) or (isinstance(node, nodes.VectorSelector) and node.at is not None)


def _requires_presence(node: Any) -> bool:
    if not isinstance(node, nodes.BinaryExpr) or str(node.op) != "and":
        return False
    operand = strip_parentheses(node.rhs)
    call = operand.expr if isinstance(operand, nodes.AggregateExpr) else operand
    if not isinstance(call, nodes.Call) or call.func.name != "present_over_time":
        return False
    return isinstance(call.args[0], nodes.MatrixSelector)


def _is_unusual_gauge(node: Any) -> bool:
    return isinstance(node, nodes.VectorSelector) and node.name == UNUSUAL_GAUGE


def _is_comparison(node: Any) -> bool:
    is_binary = isinstance(node, nodes.BinaryExpr)
    return is_binary and str(node.op) in COMPARISON and not (node.modifier and node.modifier.return_bool)


def _evaluate(evaluator: Evaluator, node: Any, steps: Steps) -> tuple[Value, list[Reading]]:
    """Evaluate the outer operators one by one, to see the values before a comparison removes them."""
    node = strip_parentheses(node)
    operator = str(node.op) if isinstance(node, nodes.BinaryExpr) else ""
    if operator in _SET_OPERATORS:
        for_left, for_right = evaluator.for_operands(node)
        left, readings = _evaluate(for_left, node.lhs, steps)
        # The gauge is empty while all is well, so the exceptions of its rules are not even read.
        if operator != "or" and isinstance(left, Matrix) and not left.labels and _is_unusual_gauge(node.lhs):
            return left, readings
        right, other_readings = _evaluate(for_right, node.rhs, steps)
        readings += other_readings if operator == "or" else []
    elif _is_comparison(node):
        for_left, for_right = evaluator.for_operands(node)
        left, right = for_left.evaluate(node.lhs, steps), for_right.evaluate(node.rhs, steps)
        readings = _read_threshold(operator, left, right)
        if node.modifier is None and _is_never_true(operator, left, right):
            return Matrix.empty(steps.count), readings
    else:
        return evaluator.evaluate(node, steps), []
    value = evaluate_binary(operator, left, right, node.modifier)
    if isinstance(value, Matrix):
        charge_cells(*value.shape)
    return value, readings


def _is_never_true(operator: str, left: Value, right: Value) -> bool:
    """Recognize the usual result of an alert rule, for a fraction of the cost of the general comparison."""
    if not isinstance(left, Matrix) or not isinstance(right, Scalar) or left.histograms is not None:
        return False
    return not (COMPARISON[operator](left.values, right.values) & left.present).any()


def _read_threshold(operator: str, left: Value, right: Value) -> list[Reading]:
    is_upper_limit = operator.startswith(">")
    if isinstance(left, Scalar):
        left, right, is_upper_limit = right, left, not is_upper_limit
    if operator in ("==", "!=") or not isinstance(left, Matrix) or not isinstance(right, Scalar) or not left.labels:
        return []
    values = left.values[:, -1][left.present[:, -1] & np.isfinite(left.values[:, -1])]
    if not values.size:
        return []
    value, threshold = values.max() if is_upper_limit else values.min(), right.values[-1]
    is_reached = value >= threshold if is_upper_limit else value <= threshold
    ratio = value / threshold if is_upper_limit == (threshold > 0) else threshold / value
    # A ratio has no meaning for zero or for different signs.
    if not 0 < ratio < np.inf:
        ratio = is_reached and (value != threshold or operator.endswith("="))
    return [Reading(float(ratio), float(value))]
