"""Translation of LogQL's metric queries to PromQL, whose evaluator then computes everything above a range function.

Each range function becomes a selector of the metric LOG_RANGE, with its text in a matcher. `ranges.py` reads those.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import lru_cache
from typing import Literal

import promql_parser as nodes

from spanhouse_query.compat.loki.differences import warn_of_difference, warn_of_extension
from spanhouse_query.compat.loki.logql import RANGE_FUNCTIONS, Grammar
from spanhouse_query.compat.loki.syntax import LogQuery, RangeCall
from spanhouse_query.filter_error import FilterTooLarge
from spanhouse_query.filters import FilterError
from spanhouse_query.metrics.promql import BadExpression, parse
from spanhouse_query.metrics.promql.errors import ExpressionTooLarge
from spanhouse_query.metrics.promql.operators.elementwise import ARITHMETIC, COMPARISON
from spanhouse_query.metrics.promql.parser import selectors_in, walk
from spanhouse_query.metrics.series import Selector

type Language = Literal["promql", "logql"]

LOG_RANGE = "__logql__"
_SELECTOR = re.compile(rf'{LOG_RANGE}\{{call="(\w*)",labels="[\w,]*"\}}')
_GROUPINGS = ("by", "on", "group_left", "group_right")
_BARE_SELECTOR = re.compile(r"(?:^|[(,])(?:\s|#.*+)*+\{")
_PIPELINE = re.compile(r"[}\]]\s*(?:\||![=~>]\s*[\"`])")
_BEFORE_SIGN = ("(", ",", "bool", *ARITHMETIC, *COMPARISON)
_FUNCTIONS_OF_LOKI = ("vector", "label_replace", "sort", "sort_desc")
_MAX_CALLS = 50
_COUNT_HINT = 'count records as in count_over_time({app="shop"}[5m])'


@dataclass(frozen=True, slots=True)
class LogRange:
    """A range function of LogQL, which a selector stands for in the translation to PromQL.

    labels: those by which the query around the call groups or joins series.
    """

    call: RangeCall
    labels: tuple[str, ...]

    @classmethod
    def of(cls, selector: Selector) -> LogRange:
        values = {matcher.name: matcher.value for matcher in selector.alternatives[0]}
        with _syntax_errors():
            call = Grammar(bytes.fromhex(values["call"]).decode()).range_call()
        return cls(call, tuple(filter(None, values["labels"].split(","))))


def parse_logql(text: str) -> LogQuery | nodes.Expr:
    """Parse a query for records, or a metric query. Raises BadExpression."""
    with _syntax_errors():
        grammar = Grammar(text)
        if next(token.text for token in grammar.tokens.rest if token.text != "(") == "{":
            return grammar.log_query()
        promql = _translate(grammar, text)
    try:
        tree = parse(promql)
    except BadExpression as error:
        raise type(error)(str(error).replace('invalid parameter "query"', "invalid LogQL query")) from None
    for selector in selectors_in(tree):
        if selector.metric_name != LOG_RANGE:
            raise BadExpression(f"invalid LogQL query: {selector.metric_name} is not a function; {_COUNT_HINT}")
    _warn_of_promql(tree)
    return tree


def _warn_of_promql(tree: nodes.Expr) -> None:
    for node in walk(tree):
        match node:
            case nodes.UnaryExpr():
                warn_of_extension("a sign before series")
            case nodes.Call() if node.func.name not in _FUNCTIONS_OF_LOKI:
                warn_of_extension(f"the function {node.func.name}")
            case nodes.AggregateExpr(param=nodes.NumberLiteral(val=number)) if not number.is_integer():
                warn_of_extension(f"{node.op} with a fraction")


def parse_rule(text: str, preferred: Language = "promql") -> nodes.Expr:
    """Parse PromQL or a metric query of LogQL. preferred: for a text that is valid in both. Raises BadExpression."""
    if not _BARE_SELECTOR.search(text):
        return parse(text)
    languages = rule_languages(text)
    if languages == ("logql",) or (preferred == "logql" and preferred in languages):
        return _parse_metric_query(text)
    if not languages and _PIPELINE.search(text):
        return _parse_metric_query(text)  # for its error
    return parse(text)


@lru_cache(maxsize=4096)
def rule_languages(text: str) -> tuple[Language, ...]:
    """Return the languages that an expression can have. `rate({app="shop"}[5m])` is valid in both."""
    if not _BARE_SELECTOR.search(text):
        return ("promql",)
    languages: list[Language] = []
    with suppress(BadExpression):
        parse(text)
        languages.append("promql")
    if "__name__" not in text or _PIPELINE.search(text):
        with suppress(BadExpression):
            _parse_metric_query(text)
            languages.append("logql")
    return tuple(languages)


def _parse_metric_query(text: str) -> nodes.Expr:
    if isinstance(query := parse_logql(text), LogQuery):
        raise BadExpression(f"a rule needs numbers, not records; {_COUNT_HINT}")
    return query


def restore_logql(promql: str) -> str:
    """Return the text of a part of a tree from `parse_rule` in the language of the rule."""
    return _SELECTOR.sub(lambda match: bytes.fromhex(match[1]).decode(), promql)


@contextmanager
def _syntax_errors() -> Iterator[None]:
    try:
        yield
    except FilterError as error:
        kind = ExpressionTooLarge if isinstance(error, FilterTooLarge) else BadExpression
        raise kind(f"invalid LogQL query: {error}") from None


def _translate(grammar: Grammar, text: str) -> str:
    tokens = grammar.tokens
    parts: list[str] = []
    calls: dict[int, bytes] = {}
    labels: set[str] = set()
    has_only_numbers = all(token.kind != "name" for token in tokens.rest)
    while (token := tokens.next).kind != "end":
        word = token.text.lower()
        if word in ("{", "[", "|", "$", "@", LOG_RANGE):
            raise token.error("a range function of LogQL", hint=token.hint or _COUNT_HINT)
        if word == "offset":
            raise token.error("an operator", hint="write offset directly after a range such as [5m]")
        has_arguments = tokens.after_next.text == "("
        if word in RANGE_FUNCTIONS and has_arguments:
            if len(calls) == _MAX_CALLS:
                raise token.exceeds(f"{_MAX_CALLS} range functions")
            grammar.range_call()
            end = text.rindex(")", 0, tokens.next.position) + 1
            calls[len(parts)] = text[token.position : end].encode(errors="replace")
            parts.append("")
            continue
        tokens.take()
        parts.append(token.text)
        is_sign = word == "-" and (len(parts) == 1 or parts[-2] in _BEFORE_SIGN)
        if is_sign and tokens.next.kind == "number" and tokens.after_next.text == "^":
            parts[-1] = f"(-{tokens.take().text})"  # in LogQL, the sign is a part of the base
        elif word == "approx_topk":
            warn_of_difference("approx_topk is the same as topk")
            parts[-1] = "topk"
        elif word in COMPARISON and has_only_numbers:
            parts.append("bool")
        elif word in _GROUPINGS and has_arguments:
            labels.update(names := grammar.label_list())
            parts.append(f"({', '.join(names)})")
        elif re.fullmatch(r'["`]\w+["`]', token.text, re.ASCII):  # as the source of label_replace
            labels.add(token.text[1:-1])
    label_names = ",".join(sorted(labels))
    for index, call in calls.items():
        parts[index] = f'{LOG_RANGE}{{call="{call.hex()}",labels="{label_names}"}}'
    return " ".join(parts)
