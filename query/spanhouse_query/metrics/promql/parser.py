"""Parsing of PromQL expressions with the library promql-parser, and functions that read its syntax trees."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any

import promql_parser as nodes

from spanhouse_query.metrics.promql.errors import BadExpression, ExpressionTooLarge
from spanhouse_query.metrics.promql.modifiers import MODIFIER_LABEL, mark_modifiers
from spanhouse_query.metrics.promql.regex import check_parentheses, estimate_compilation
from spanhouse_query.metrics.series import METRIC_NAME, Matcher, Selector, Steps
from spanhouse_query.metrics.series.prometheus_names import unescape_name
from spanhouse_query.metrics.series.selector import POINT_LABELS, MatchOperator

_MATCH_OPERATORS: dict[str, MatchOperator] = {"Equal": "=", "NotEqual": "!=", "Re": "=~", "NotRe": "!~"}
# Strings and comments. A string without an end is accepted: to search on from each quote would take quadratic time.
_STRING = re.compile(r"""`([^`]*)`|"(?:[^"\\\n]++|\\.)*+"?|'(?:[^'\\\n]++|\\.)*+'?|#[^\n]*""")
_MATCHERS = re.compile(r"\{[^{}]*\}")
_BLANKED_REGEX = re.compile(r'~\s*("+)')
_MAX_REGEX_MICROSECONDS = 2_000_000
_MICROSECONDS_PER_COPY = 25  # of a compiled expression, for each bracket and operator
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_AT_BEFORE_1970 = re.compile(r"@\s*-")
# What nests expressions. The parser is slow for deep trees, and very deep ones overflow its stack and end the process.
_NESTING = re.compile(r"[(\[+*/%^<>-]|[=!]=|\b(?:and|or|unless|atan2)\b", re.IGNORECASE)
_MAX_NESTING = 400
# The parser copies the text below each of them.
_MAX_COPIED = 20_000_000
# Each label in a list is looked up in each series.
_MAX_COMMAS = 2_000
# The parser recurses at each escape and comment, and 40,000 overflow its stack.
_MAX_ESCAPES = 5_000
# ClickHouse rejects statements with ten times as many.
_MAX_MATCHERS = 1_000
# Syntax of Prometheus that the parser does not support without saying so. Each pattern takes linear time, because an
# expression may have a million characters.
_UNSUPPORTED = {
    "the operator </": re.compile("</"),
    "the operator >/": re.compile(">/"),
    "anchored or smoothed in this place": re.compile(r"\b(?:anchored|smoothed)\b"),
    "expressions as durations": re.compile(r"\[[^\[\]:]*[-+*/%^(]|\boffset\s*(?:-\s*)?(?:\(|(?:step|range|min|max)\b)"),
}


def parse(text: str) -> nodes.Expr:
    """Return the syntax tree of a PromQL expression.

    Raises BadExpression. Timestamps of the modifier `@` before 1970 are rejected, because nothing is stored there, and
    the parser returns a wrong timestamp.
    """
    without_strings = _STRING.sub(" ", text)
    if _AT_BEFORE_1970.search(without_strings):
        raise BadExpression('invalid parameter "query": the @ modifier does not support times before 1970')
    escaped = _STRING.sub(_escape_raw_string, text)
    without_matchers = _MATCHERS.sub(" ", without_strings)
    nesting = sum(1 for _ in _NESTING.finditer(without_matchers))
    _check_count(nesting, "brackets and operators", _MAX_NESTING)
    _check_count(len(text), f"characters with {nesting} brackets and operators", _MAX_COPIED // max(nesting, 1))
    _check_count(without_matchers.count(","), "commas between arguments and labels", _MAX_COMMAS)
    _check_count(escaped.count("\\") + escaped.count("#"), "escapes and comments", _MAX_ESCAPES)
    syntax = _STRING.sub(_blank, escaped)
    _check_regexes((escaped[slice(*string.span(1))] for string in _BLANKED_REGEX.finditer(syntax)), nesting)
    marked = mark_modifiers(escaped, syntax)
    try:
        tree: nodes.Expr = nodes.parse(marked)
    except ValueError as error:
        unsupported = [name for name, syntax in _UNSUPPORTED.items() if syntax.search(_STRING.sub(" ", marked))]
        problem = f"not supported: {', '.join(unsupported)}" if unsupported else error
        raise BadExpression(f'invalid parameter "query": {problem}') from None
    return tree


def _check_count(count: int, description: str, limit: int) -> None:
    if count > limit:
        raise ExpressionTooLarge(
            f'invalid parameter "query": it has {count} {description}, and can have at most {limit}'
        )


def _check_regexes(literals: Iterable[str], nesting: int) -> None:
    """Raise BadExpression if the parser, which holds the GIL, would take too long for the regular expressions."""
    microseconds = 0
    for literal in literals:
        with suppress(ValueError):  # the parser stops at an invalid string
            string: Any = nodes.parse(literal) if "\\" in literal else None
            microseconds += estimate_compilation(literal if string is None else string.val)
        microseconds += nesting * _MICROSECONDS_PER_COPY
    if microseconds > _MAX_REGEX_MICROSECONDS:
        raise ExpressionTooLarge(
            'invalid parameter "query": its regular expressions exceed the limit for their compiled size; '
            r"use fewer of them, fewer repetitions or operators, or [a-z] instead of \w"
        )


def _blank(string: re.Match[str]) -> str:
    """Replace a comment by as many spaces, and a string by as many quotes."""
    return (" " if string[0].startswith("#") else '"') * len(string[0])


def _escape_raw_string(string: re.Match[str]) -> str:
    """Rewrite a raw string in a PromQL expression as a normal string.

    The parser would interpret escapes in raw strings.
    """
    if not (raw := string[1]):
        return string[0]
    return '"' + raw.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def milliseconds(duration: timedelta | None) -> int:
    """Return a duration in milliseconds, 0 for None."""
    return 0 if duration is None else round(duration / timedelta(milliseconds=1))


def selector_of(node: nodes.VectorSelector) -> Selector:
    """Return the label matchers of a PromQL selector, including one for the metric name.

    Raises BadExpression for too many matchers, for unbalanced regular expressions, and for an `or` that selects
    different histogram buckets for different series.
    """
    name_matcher = (Matcher(METRIC_NAME, "=", unescape_name(node.name)),) if node.name else ()
    alternatives: list[Any] = node.matchers.or_matchers or [node.matchers.matchers]
    alternatives = [[matcher for matcher in matchers if matcher.name != MODIFIER_LABEL] for matchers in alternatives]
    _check_count(sum(map(len, alternatives)), "matchers in a selector", _MAX_MATCHERS)
    selector = Selector(tuple(name_matcher + tuple(map(_matcher, matchers)) for matchers in alternatives))
    for label in POINT_LABELS if len(alternatives) > 1 else ():
        if not selector.is_independent(label):
            problem = f"if matchers on {label} differ between the sides of `or`, all other matchers must be equal"
            raise BadExpression(f'invalid parameter "query": {problem}')
    return selector


def _matcher(node: nodes.Matcher) -> Matcher:
    operator = _MATCH_OPERATORS[str(node.op).rpartition(".")[2]]
    if operator in ("=~", "!~"):
        check_parentheses(node.value)
    value = unescape_name(node.value) if node.name == METRIC_NAME and operator in ("=", "!=") else node.value
    return Matcher(unescape_name(node.name), operator, value)


def selectors_in(tree: nodes.Expr) -> list[Selector]:
    """Return all selectors of a PromQL expression."""
    return [selector_of(node) for node in walk(tree) if isinstance(node, nodes.VectorSelector)]


def walk(tree: nodes.Expr) -> Iterator[nodes.Expr]:
    """Yield all nodes of a PromQL expression.

    The parser's own visitor is not used here, because it takes cubic time.
    """
    stack: list[Any] = [tree]
    while stack:
        node = stack.pop()
        yield node
        match node:
            case nodes.MatrixSelector() as matrix:
                stack.append(matrix.vector_selector)
            case nodes.BinaryExpr() as binary:
                stack += [binary.rhs, binary.lhs]
            case nodes.Call() as call:
                stack += reversed(call.args)
            case nodes.AggregateExpr() as aggregation:
                stack += [aggregation.expr] if aggregation.param is None else [aggregation.expr, aggregation.param]
            case nodes.ParenExpr() | nodes.SubqueryExpr() | nodes.UnaryExpr() as outer:
                stack.append(outer.expr)


def find_reach(tree: nodes.Expr) -> int:
    """Return how many milliseconds the longest window and the largest offset of an expression look back together."""
    windows = [node.range for node in walk(tree) if isinstance(node, nodes.MatrixSelector | nodes.SubqueryExpr)]
    offsets = [node.offset for node in walk(tree) if isinstance(node, nodes.VectorSelector | nodes.SubqueryExpr)]
    return max(map(milliseconds, windows), default=0) + max(map(milliseconds, offsets), default=0)


def strip_parentheses(node: Any) -> Any:
    while isinstance(node, nodes.ParenExpr):
        node = node.expr
    return node


def is_range_vector(node: Any) -> bool:
    return isinstance(strip_parentheses(node), nodes.MatrixSelector | nodes.SubqueryExpr)


def at_timestamp(node: Any, query_steps: Steps) -> int | None:
    """Return the timestamp of PromQL's modifier `@` in unix milliseconds, or None without the modifier.

    Raises BadExpression.
    """
    if node.at is None:
        return None
    kind = str(node.at.type).rpartition(".")[2]
    if kind != "At":
        return query_steps.start if kind == "Start" else query_steps.end
    try:
        timestamp: datetime = node.at.at
    except OverflowError, ValueError:
        problem = 'invalid parameter "query": timestamp out of bounds for @ modifier: it is after the year 9999'
        raise BadExpression(problem) from None
    return milliseconds((timestamp if timestamp.tzinfo else timestamp.replace(tzinfo=UTC)) - _EPOCH)


def label_names(names: Iterable[str] | None) -> tuple[str, ...]:
    """Return the labels that a PromQL modifier such as `by`, `on` or `group_left` lists."""
    return tuple(unescape_name(name) for name in names or ())
