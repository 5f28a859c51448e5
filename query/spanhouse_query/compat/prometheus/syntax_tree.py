"""The syntax tree of a PromQL expression in the JSON of Prometheus, from which clients explain a query."""

from typing import Any

import orjson
import promql_parser as nodes

from spanhouse_query.compat.prometheus.parameters import FormatParameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.promql import BadExpression, parse
from spanhouse_query.metrics.promql.formatting import format_number
from spanhouse_query.metrics.promql.modifiers import modifier_of
from spanhouse_query.metrics.promql.parser import at_timestamp, milliseconds, selector_of
from spanhouse_query.metrics.series import Steps

_CARDINALITIES = {
    "onetoone": "one-to-one",
    "manytoone": "many-to-one",
    "onetomany": "one-to-many",
    "manytomany": "many-to-many",
}


async def parse_query(context: RequestContext, parameters: FormatParameters) -> orjson.Fragment:
    return _encode(parse(parameters.query))


def _encode(node: nodes.Expr) -> orjson.Fragment:
    # Each node is encoded separately, because expressions can be nested more deeply than orjson allows.
    return orjson.Fragment(orjson.dumps(_members(node)))


def _members(node: Any) -> dict[str, Any]:
    match node:
        case nodes.AggregateExpr(modifier=grouping):
            return {
                "type": "aggregation",
                "op": str(node.op),
                "expr": _encode(node.expr),
                "param": node.param and _encode(node.param),
                "grouping": grouping.labels if grouping else [],
                "without": grouping is not None and _name(grouping.type) == "without",
            }
        case nodes.BinaryExpr(modifier=modifier):
            return {
                "type": "binaryExpr",
                "op": str(node.op),
                "lhs": _encode(node.lhs),
                "rhs": _encode(node.rhs),
                "matching": None if _is_scalar(node.lhs) or _is_scalar(node.rhs) else _matching(modifier),
                "bool": modifier is not None and modifier.return_bool,
            }
        case nodes.Call(func=function):
            types = {"argTypes": list(map(_name, function.arg_types)), "returnType": _name(function.return_type)}
            signature = {"name": function.name, "variadic": function.variadic, **types}
            return {"type": "call", "func": signature, "args": list(map(_encode, node.args))}
        case nodes.VectorSelector():
            modifiers = {name: name == modifier_of(node) for name in ("anchored", "smoothed")} | _time(node)
            return {"type": "vectorSelector", "name": node.name or "", "matchers": _matchers(node), **modifiers}
        case nodes.MatrixSelector():
            return _members(node.vector_selector) | {"type": "matrixSelector", "range": milliseconds(node.range)}
        case nodes.SubqueryExpr():
            window = {"range": milliseconds(node.range), "step": milliseconds(node.step)}
            return {"type": "subquery", "expr": _encode(node.expr), **window, **_time(node)}
        case nodes.ParenExpr():
            return {"type": "parenExpr", "expr": _encode(node.expr)}
        case nodes.UnaryExpr():
            return {"type": "unaryExpr", "op": "-", "expr": _encode(node.expr)}
        case nodes.NumberLiteral():
            return {"type": "numberLiteral", "val": format_number(node.val, plain=True)}
    return {"type": "stringLiteral", "val": node.val}


def _is_scalar(node: nodes.Expr) -> bool:
    match node:
        case nodes.BinaryExpr():
            return _is_scalar(node.rhs) and _is_scalar(node.lhs)
        case nodes.ParenExpr() | nodes.UnaryExpr():
            return _is_scalar(node.expr)
        case nodes.Call():
            return _name(node.func.return_type) == "scalar"
    return isinstance(node, nodes.NumberLiteral)


def _matching(modifier: nodes.BinModifier | None) -> dict[str, Any]:
    matching: dict[str, Any] = {"card": "one-to-one", "labels": [], "on": False, "include": []}
    if modifier:
        matching |= {"card": _CARDINALITIES[_name(modifier.card)], "include": modifier.group_labels or []}
        matching["fillValues"] = {"lhs": modifier.fill_values.lhs, "rhs": modifier.fill_values.rhs}
    if modifier and modifier.matching:
        matching |= {"labels": modifier.matching.labels, "on": _name(modifier.matching.type) == "include"}
    return matching


def _matchers(node: nodes.VectorSelector) -> list[dict[str, str]]:
    matchers, *others = selector_of(node).alternatives
    if others:
        raise BadExpression('invalid parameter "query": the syntax tree of Prometheus has no `or` within a selector')
    return [{"type": matcher.operator, "name": matcher.name, "value": matcher.value} for matcher in matchers]


def _time(node: nodes.VectorSelector | nodes.SubqueryExpr) -> dict[str, Any]:
    offset = milliseconds(node.offset)
    if node.at and _name(node.at.type) in ("start", "end"):
        return {"offset": offset, "timestamp": None, "startOrEnd": _name(node.at.type)}
    return {"offset": offset, "timestamp": at_timestamp(node, Steps.at(0)), "startOrEnd": None}


def _name(member: object) -> str:
    """Return the name of a member of the parser's enumerations, in lower case."""
    return str(member).rpartition(".")[2].lower()
