"""Which resource labels each part of a PromQL expression needs, see `series.resource_labels`.

In `sum by (host_name) (rate(x[5m]))`, the selector has to return `host_name`, although it has no matcher for it.
"""

import json
from functools import lru_cache
from typing import Any

import promql_parser as nodes

from spanhouse_query.metrics.promql.operators.vector_matching import VectorMatching
from spanhouse_query.metrics.promql.parser import label_names, parse, selector_of, strip_parentheses
from spanhouse_query.metrics.series import Selector
from spanhouse_query.metrics.series.resource_labels import RESOURCE_LABELS, named_labels, with_labels

type Demand = frozenset[str]

NO_LABELS: Demand = frozenset()
_KEEPS_SERIES = ("topk", "bottomk")
_DROPS_LABELS = ("scalar", "absent", "absent_over_time")


def selector_with(node: nodes.VectorSelector, demand: Demand) -> nodes.VectorSelector:
    """Return a selector whose series have the labels. It has no modifiers if it is a new one."""
    return _parse(with_labels(selector_of(node), demand)) if demand else node


@lru_cache(maxsize=256)
def _parse(selector: Selector) -> Any:
    """Return the node for a selector. The parser has no other way to create one."""

    def quote(text: str) -> str:
        return json.dumps(text, ensure_ascii=False)

    alternatives = (", ".join(quote(m.name) + m.operator + quote(m.value) for m in ms) for ms in selector.alternatives)
    return parse(f"{{{' or '.join(alternatives)}}}")


def aggregation_demand(node: nodes.AggregateExpr, demand: Demand) -> Demand:
    """Return the labels that the argument of an aggregation needs. demand: those that its result needs."""
    listed = _resource_labels(node.modifier.labels) if node.modifier else NO_LABELS
    if _is_without(node):
        return demand if str(node.op) in _KEEPS_SERIES else demand - listed
    return demand | listed if str(node.op) in _KEEPS_SERIES else listed


def call_demand(node: nodes.Call, demand: Demand) -> Demand:
    """Return the labels that the arguments of a function need."""
    name = node.func.name
    if name not in ("label_replace", "label_join"):
        return NO_LABELS if name in _DROPS_LABELS else demand
    texts = [str(getattr(strip_parentheses(argument), "val", "")) for argument in node.args]
    return (demand - {texts[1]}) | _resource_labels(texts[3:4] if name == "label_replace" else texts[3:])


class OperandDemands:
    """The demands of the operators in one query. It remembers the labels of each operand, since operators nest."""

    def __init__(self) -> None:
        # With the node, so that its id is not reused.
        self._results: dict[int, tuple[Any, Demand]] = {}

    def of(self, node: nodes.BinaryExpr, demand: Demand) -> tuple[Demand, Demand]:
        """Return the labels that the left and the right operand need. Both need those on which series are matched."""
        if isinstance(node.lhs, nodes.NumberLiteral) or isinstance(node.rhs, nodes.NumberLiteral):
            return demand, demand
        matching = VectorMatching.of(node.modifier)
        compared, included = _resource_labels(matching.names), _resource_labels(matching.included_labels)
        if not matching.is_on:
            compared = ((demand - included) | self._result(node.lhs) | self._result(node.rhs)) - compared
        # The result has the labels of one side, except for those that `group_left` or `group_right` copies.
        main, other = compared | (demand - included), compared | included
        if str(node.op) == "or":
            return main, main
        return (other, main) if matching.many_side == "right" else (main, other)

    def _result(self, node: Any) -> Demand:
        """Return the resource labels that the result of an expression has without any demand."""
        if id(node) not in self._results:
            self._results[id(node)] = node, self._compute_result(node)
        return self._results[id(node)][1]

    def _compute_result(self, node: Any) -> Demand:
        match node:
            case nodes.VectorSelector():
                return named_labels(selector_of(node))
            case nodes.MatrixSelector():
                return self._compute_result(node.vector_selector)
            case nodes.ParenExpr() | nodes.UnaryExpr() | nodes.SubqueryExpr():
                return self._compute_result(node.expr)
            case nodes.AggregateExpr():
                return aggregation_demand(node, self._compute_result(node.expr))
            case nodes.Call():
                return call_demand(node, NO_LABELS.union(*map(self._compute_result, node.args)))
            case nodes.BinaryExpr():
                matching, left, right = VectorMatching.of(node.modifier), self._result(node.lhs), self._result(node.rhs)
                if not matching.is_on:
                    return left | right
                return _resource_labels(matching.names) | (right if matching.many_side == "right" else left)
        return NO_LABELS


def _is_without(node: nodes.AggregateExpr) -> bool:
    return node.modifier is not None and str(node.modifier.type).endswith("Without")


def _resource_labels(names: Any) -> Demand:
    return frozenset(name for name in label_names(names) if name in RESOURCE_LABELS)
