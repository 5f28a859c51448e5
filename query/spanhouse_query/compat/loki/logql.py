"""Parser of LogQL up to the range functions. `translation.py` leaves everything above them to PromQL.

range_call  = function "(" [number ","] logs ")" [("by" | "without") "(" labels ")"]
logs        = "{" matchers "}" { line_filter | "|" stage | "[" duration "]" | "offset" duration }
line_filter = ("|=" | "!=" | "|~" | "!~" | "|>" | "!>") text { "or" text }
"""

import re
from collections.abc import Callable

from spanhouse_query.compat.loki import literals, syntax
from spanhouse_query.compat.loki.differences import warn_of_difference, warn_of_extension
from spanhouse_query.compat.loki.templates import LineTemplate
from spanhouse_query.filters.lexer import STRING, Dialect, Token
from spanhouse_query.filters.parser import Tokens
from spanhouse_query.filters.traceql.strings import parse_go_string
from spanhouse_query.metrics.series import Matcher
from spanhouse_query.metrics.series.selector import MatchOperator

_LOGQL = Dialect(
    re.compile(
        rf"""(?P<space>\s+|\#.*) | (?P<string>{STRING}|`[^`]*`) | (?P<number>\.?\d(?:[eE][+-]\d|[\w.\u00b5\u03bc])*)
        | (?P<name>\w+) | (?P<sign>--strict|--keep-empty|\|[=~>]|[=!<>]=|[=!]~|!>|[^\w\s"'`])""",
        re.VERBOSE | re.ASCII,
    ),
    {"$": "Grafana replaces its variables; write the value here"},
)
_MATCH_OPERATORS: tuple[MatchOperator, ...] = ("=", "!=", "=~", "!~")
_OPERATORS = (*_MATCH_OPERATORS, "==", "<", "<=", ">", ">=")
_LINE_OPERATORS = ("|=", "!=", "|~", "!~", "|>", "!>")
_STAGES = ("json", "logfmt", "pattern", "regexp", "unpack", "line_format", "label_format", "keep", "drop", "decolorize")
_UNITS: dict[str, syntax.Unit] = {"duration": "duration", "duration_seconds": "duration", "bytes": "bytes"}
_LINE_FUNCTIONS = ("count_over_time", "rate", "bytes_over_time", "bytes_rate", "absent_over_time")
_STATISTICS = ("sum", "avg", "min", "max", "first", "last", "stddev", "stdvar", "quantile")
RANGE_FUNCTIONS = (*_LINE_FUNCTIONS, "rate_counter", *(f"{name}_over_time" for name in _STATISTICS))
_WITHOUT_GROUPING = (*_LINE_FUNCTIONS, "rate_counter", "sum_over_time")
_WITHOUT_UNWRAP = ("count_over_time", "bytes_over_time", "bytes_rate")
_MAX_ITEMS = 100


class Grammar:
    """Reads the parts of a query. All methods raise FilterError."""

    def __init__(self, text: str) -> None:
        self.tokens = Tokens(text, _LOGQL)

    def log_query(self) -> syntax.LogQuery:
        logs, _, _ = self._logs(has_range=False)
        self.tokens.expect_end("|", "a line filter")
        return logs

    def range_call(self) -> syntax.RangeCall:
        function, quantile = self.tokens.take().text.lower(), 0.0
        self.tokens.expect("(")
        if function == "quantile_over_time":
            quantile = self._convert(self.tokens.take(), "a quantile such as 0.99", _parse_quantile)
            self.tokens.expect(",")
        logs, window, offset = self._logs(has_range=True)
        if not window:
            raise self.tokens.next.error("|", "a line filter", "a range such as [5m]")
        has_unwrap = any(isinstance(stage, syntax.Unwrap) for stage in logs.stages)
        if function in _WITHOUT_UNWRAP and has_unwrap:
            warn_of_extension(f"unwrap in {function}")
        if function not in _LINE_FUNCTIONS and not has_unwrap:
            raise self.tokens.next.error("| unwrap and a label", hint=f"{function} needs the values of a label")
        self.tokens.expect(")")
        by = self.label_list() if self._keyword("by") else None
        without = self.label_list() if by is None and self._keyword("without") else ()
        if function in _WITHOUT_GROUPING and (by is not None or without):
            warn_of_extension(f"a grouping after {function}")
        return syntax.RangeCall(function, logs, window, offset, quantile, by, without)

    def label_list(self) -> tuple[str, ...]:
        self.tokens.expect("(")
        return self._items(self._name, until=")")

    def _logs(self, *, has_range: bool) -> tuple[syntax.LogQuery, int, int]:
        """Read a selector and its pipeline, with the range and the offset. Parentheses have no effect here."""
        depth = window = offset = 0
        while self.tokens.accept("("):
            depth += 1
        self.tokens.expect("{")
        selector = self._items(lambda: self._matcher(self._name()), until="}")
        stages: list[syntax.Stage] = []
        while True:
            if len(stages) == _MAX_ITEMS and self.tokens.next.text in ("|", *_LINE_OPERATORS):
                raise self.tokens.next.exceeds(f"{_MAX_ITEMS} stages in a pipeline")
            if sign := self.tokens.accept(*_LINE_OPERATORS):
                stages.append(self._line_filter(sign))
            elif self.tokens.accept("|"):
                stages.append(self._unwrap() if has_range and self.tokens.accept("unwrap") else self._stage())
            elif has_range and not window and self.tokens.accept("["):
                window = self._convert(self.tokens.take(), "a duration such as 5m", _parse_window)
                self.tokens.expect("]")
                offset = self._offset() if self._keyword("offset") else 0
            elif depth:
                self.tokens.expect(")")
                depth -= 1
            else:
                return syntax.LogQuery(selector, tuple(stages)), window, offset

    def _offset(self) -> int:
        sign = -1 if self.tokens.accept("-") else 1
        return sign * self._convert(self.tokens.take(), "a duration such as 5m", literals.parse_milliseconds)

    def _line_filter(self, sign: str) -> syntax.LineFilter:
        def alternative() -> str | syntax.IpRange:
            if sign[1] == "=":
                return self._ip_range() if self.tokens.next.text == "ip" else self._string()
            if sign[1] == "~":
                return self._literal("a regular expression", literals.parse_regex)
            return self._literal("a pattern", literals.parse_pattern_filter)

        alternatives = [alternative()]
        while self._keyword("or"):
            alternatives.append(alternative())
        return syntax.LineFilter(tuple(alternatives), is_regex=sign[1] != "=", is_negated=sign[0] == "!")

    def _stage(self) -> syntax.Stage:
        first, second = self.tokens.next, self.tokens.after_next
        # A line filter can follow a stage without arguments.
        is_line_filter = first.text in ("json", "logfmt", "unpack", "decolorize") and second.text in ("!=", "!~")
        if first.text == "(" or (second.text in _OPERATORS and not is_line_filter):
            return self._disjunction()
        match self.tokens.take().text:
            case "json":
                return syntax.Json(self._extractions("a path", literals.parse_json_path))
            case "logfmt":
                flags = [*iter(lambda: self.tokens.accept("--strict", "--keep-empty"), None)]
                if "--keep-empty" in flags:
                    warn_of_difference("empty labels are left out, also with --keep-empty")
                return syntax.Logfmt(self._extractions("a key", str), "--strict" in flags)
            case "pattern":
                return self._literal("a pattern", literals.parse_pattern_stage)
            case "regexp":
                return self._literal("a regular expression", literals.parse_regexp_stage)
            case "unpack":
                return syntax.Unpack()
            case "decolorize":
                return syntax.Decolorize()
            case "line_format":
                return syntax.LineFormat(self._literal("a template", LineTemplate))
            case "label_format":
                return syntax.LabelFormat(self.tokens.parse_list(self._assignment, _MAX_ITEMS))
            case "drop":
                return syntax.Drop(self.tokens.parse_list(self._name_or_matcher, _MAX_ITEMS))
            case "keep":
                return syntax.Keep(self.tokens.parse_list(self._name_or_matcher, _MAX_ITEMS))
        hint = "use it in a function such as sum_over_time(… [5m])" if first.text == "unwrap" else ""
        raise first.error("a label filter", *_STAGES, hint=hint)

    def _extractions[T](self, expected: str, parse: Callable[[str], T]) -> tuple[tuple[str, T], ...]:
        def extraction() -> tuple[str, T]:
            name = self._name()
            return name, self._literal(expected, parse) if self.tokens.accept("=") else parse(name)

        return self.tokens.parse_list(extraction, _MAX_ITEMS) if self.tokens.next.kind == "name" else ()

    def _assignment(self) -> tuple[str, LineTemplate | str]:
        name = self._name()
        self.tokens.expect("=")
        return name, self._name() if self.tokens.next.kind == "name" else self._literal("a template", LineTemplate)

    def _unwrap(self) -> syntax.Unwrap:
        name = self._name()
        if name in _UNITS and self.tokens.next.text == "(":
            return syntax.Unwrap(self.tokens.parse_parentheses(self._name), _UNITS[name])
        return syntax.Unwrap(name, "number")

    def _disjunction(self) -> syntax.LabelFilter:
        operands = [self._conjunction()]
        while self._keyword("or"):
            operands.append(self._conjunction())
        return syntax.Connective("OR", tuple(operands)) if operands[1:] else operands[0]

    def _conjunction(self) -> syntax.LabelFilter:
        operands = [self._label_filter()]
        while self._keyword("and", ",") or (self.tokens.next.kind == "name" and self.tokens.next.text.lower() != "or"):
            operands.append(self._label_filter())
        return syntax.Connective("AND", tuple(operands)) if operands[1:] else operands[0]

    def _label_filter(self) -> syntax.LabelFilter:
        if self.tokens.next.text == "(":
            with self.tokens.nesting():
                return self.tokens.parse_parentheses(self._disjunction)
        name = self._name()
        operator, value = self.tokens.next, self.tokens.after_next
        if "~" in operator.text or (operator.text in _MATCH_OPERATORS and value.kind == "string"):
            return self._matcher(name)
        sign = self.tokens.expect(*_OPERATORS)
        if value.text == "ip" and sign in ("=", "!="):
            return syntax.IpFilter(name, self._ip_range(), is_negated=sign == "!=")
        if value.kind == "string" and sign == "==":
            warn_of_extension("== before a string")
            return Matcher(name, "=", self._string())
        minus = self.tokens.accept("-") or ""
        if (token := self.tokens.take()).kind != "number":
            if sign in ("=", "==", "!="):
                raise token.error("a number", "a string in double quotes")
            raise token.error("a number")
        text, unit = self._convert(token, "a number, a duration or a size", literals.parse_quantity)
        return syntax.Comparison(name, sign, minus + text, unit)

    def _name_or_matcher(self) -> str | Matcher:
        name = self._name()
        return self._matcher(name) if self.tokens.next.text in _MATCH_OPERATORS else name

    def _matcher(self, name: str) -> Matcher:
        operator = self.tokens.expect(*_MATCH_OPERATORS)
        value = self._literal("a regular expression", literals.parse_regex) if "~" in operator else self._string()
        return Matcher(name, operator, value)

    def _ip_range(self) -> syntax.IpRange:
        self.tokens.expect("ip")
        return self.tokens.parse_parentheses(lambda: self._literal("a range of addresses", literals.parse_ip_range))

    def _items[T](self, item: Callable[[], T], *, until: str) -> tuple[T, ...]:
        """Read a list that can be empty, or end with a comma."""
        items = []
        while not self.tokens.accept(until):
            items.append(item())
            if self.tokens.expect(",", until) == until:
                break
        return tuple(items)

    def _keyword(self, *words: str) -> bool:
        return self.tokens.next.text.lower() in words and bool(self.tokens.take().text)

    def _name(self) -> str:
        if (token := self.tokens.take()).kind != "name":
            raise token.error("a label")
        if self.tokens.next.text in (".", "-"):
            raise self.tokens.next.error("the end of the label", hint="in a label, write _ for dots and other signs")
        return token.text

    def _string(self) -> str:
        if (token := self.tokens.take()).kind != "string":
            raise token.error("a string in double quotes")
        return parse_go_string(token)

    def _literal[T](self, expected: str, parse: Callable[[str], T]) -> T:
        token, text = self.tokens.next, self._string()
        return self._convert(token, expected, lambda _: parse(text))

    @staticmethod
    def _convert[T](token: Token, expected: str, parse: Callable[[str], T]) -> T:
        try:
            return parse(token.text)
        except ValueError as error:
            raise token.error(expected, hint=token.hint or str(error)) from None


def _parse_window(text: str) -> int:
    if not (window := literals.parse_milliseconds(text)):
        raise ValueError("a range cannot be empty")
    return window


def _parse_quantile(text: str) -> float:
    if not 0 <= float(text) <= 1:
        raise ValueError("it must be between 0 and 1")
    return float(text)
