"""The number with which the expression of a rule compares its values."""

import math
import re
from dataclasses import dataclass
from functools import lru_cache

import promql_parser as nodes
from spanhouse_detection.compare.question import UNUSUAL_GAUGE
from spanhouse_query.interface.logql import parse_rule, restore_logql
from spanhouse_query.interface.promql import format_expression, format_number, strip_parentheses

# The gauge takes its threshold as a label, because it weighs the evidence for it.
_UNUSUAL = re.compile(
    rf'(?P<start>{UNUSUAL_GAUGE}\{{measure="\w+"), (?P<side>above|below)="(?P<size>\d+(\.\d+)?(e[+-]?\d+)?)"'
)


@dataclass(frozen=True, slots=True)
class Threshold:
    """A comparison with a number. query: the expression for the values that are compared."""

    query: str
    operator: str
    value: float


@lru_cache(maxsize=4096)
def find_threshold(expr: str) -> Threshold | None:
    """Return the outermost comparison of a valid expression, which `and` or `unless` may restrict."""
    node = strip_parentheses(parse_rule(expr))
    if match := _UNUSUAL.match(expr):
        return Threshold(f"{match['start']}}}", ">" if match["side"] == "above" else "<", float(match["size"]))
    while isinstance(node, nodes.BinaryExpr) and str(node.op) in ("and", "unless"):
        node = strip_parentheses(node.lhs)
    if not isinstance(node, nodes.BinaryExpr) or str(node.op) not in ("<", "<=", ">", ">="):
        return None
    number = strip_parentheses(node.rhs)
    if not isinstance(number, nodes.NumberLiteral) or (node.modifier and node.modifier.return_bool):
        return None
    query = restore_logql(format_expression(strip_parentheses(node.lhs)))
    return Threshold(query, str(node.op), number.val) if math.isfinite(number.val) else None


def replace_threshold(expr: str, old: float, new: float) -> str:
    """Change each comparison with a number. Built-in rules repeat their threshold in their exceptions."""
    comparison = rf'([<>]=? |above="|below="){re.escape(format_number(old))}(?![\d.])'
    return re.sub(comparison, rf"\g<1>{format_number(new)}", expr)
