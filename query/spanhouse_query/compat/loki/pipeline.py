"""Translation of a selector and its pipeline to SQL. A label is only computed if a filter or the result needs it."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.conditions import comparison_sql, has_address_sql, matches, matches_sql, number_sql
from spanhouse_query.compat.loki.ip_filters import IpFilterChain, has_ip_filter
from spanhouse_query.compat.loki.labels import LEVEL, SERVICE
from spanhouse_query.compat.loki.lines import Line
from spanhouse_query.compat.loki.metadata import IDS
from spanhouse_query.compat.loki.pairs import EXTRACTED, NO_PAIRS, first_of_each_name, rename_clashes, value_of
from spanhouse_query.compat.loki.parsers import (
    CapturedText,
    JsonText,
    LogfmtText,
    PackedText,
    ParsedText,
    StoredJson,
    add_parser,
)
from spanhouse_query.compat.loki.statement import Statement, any_of, first_text, let
from spanhouse_query.compat.loki.stored_labels import StoredKeys, StoredLabels
from spanhouse_query.compat.loki.templates import FAILED, LINE, TIMESTAMP, LineTemplate
from spanhouse_query.filters.compile import Condition
from spanhouse_query.metrics.series import Matcher
from spanhouse_query.store_access.reader import Reader

ERROR, ERROR_DETAILS = "__error__", "__error_details__"
ERRORS = {
    "JSONParserErr": "the line is not a JSON object",
    "LogfmtParserErr": "the line is not valid logfmt",
    "LabelFilterErr": "a label does not have the number, duration or size that its filter expects",
    "SampleExtractionErr": "the label after unwrap does not have the expected number, duration or size",
    "TemplateFormatErr": "a template has failed",
}
_COLOR = r"\x1b\[[0-9;:]*[a-zA-Z]"


class Pipeline:
    """The state after the stages of a query, in SQL.

    assigned: the labels that stages have set or dropped. parsers: provide further labels. errors: their
    conditions and names. has_stored_labels: false after `keep`. sample: the number from `unwrap`. is_filtering: false
    for records that are known to pass.
    """

    def __init__(
        self, query: syntax.LogQuery, within: Condition, keys: StoredKeys, *, is_filtering: bool = True
    ) -> None:
        self._is_filtering = is_filtering
        self.statement = Statement(within)
        self.stored = StoredLabels(self.statement, keys)
        self.line = Line(self.statement)
        self.assigned: dict[str, str] = {}
        self.parsers: list[ParsedText] = []
        self.errors: list[tuple[str, str]] = []
        self.has_stored_labels = True
        self.sample: str | None = None
        self._ip_filters = IpFilterChain(self.statement)
        # While a label filter is translated, `ip()` sees only the errors of that filter, or else assumes an error.
        self._errors_before_filter = 0
        self._assumes_error = False
        for matcher in query.selector:
            self.apply(matcher)
        # A query with a parser decides itself which parts of a line become labels, and when.
        if any(isinstance(stage, syntax.Parser) for stage in query.stages):
            self.stored.members = "hidden"
        for stage in query.stages:
            self.apply(stage)
            self.line = replace(self.line, text=self.statement.share(self.line.text))
            self.assigned = {name: self.statement.share(text) for name, text in self.assigned.items()}

    @classmethod
    async def prepare[T](
        cls, reader: Reader, query: syntax.LogQuery, within: Condition, outputs: Callable[[Pipeline], T]
    ) -> tuple[Pipeline, T]:
        """Translate a query twice: at first to learn which labels it and `outputs` need, then with their keys."""
        outputs(draft := cls(query, within, StoredKeys()))
        keys = await StoredKeys.find(reader, within, draft.stored.stream_names, draft.stored.record_names)
        pipeline = cls(query, within, keys)
        return pipeline, outputs(pipeline)

    def value(self, name: str) -> str:
        """Return the SQL for the text of a label, which is empty if a record lacks it."""
        return self.statement.share(self._value(name))

    def _value(self, name: str) -> str:
        if name in (ERROR, ERROR_DETAILS) and name not in self.assigned:
            cases = (f"{sql}, '{error if name == ERROR else ERRORS[error]}', " for sql, error in self.errors)
            return f"multiIf({''.join(cases)}'')" if self.errors else "''"
        if self._hides_attribute(name):
            return self._before_parser(name)
        if name == SERVICE:  # it is never empty
            return self.stored.stream(name)
        if name.endswith(EXTRACTED):
            if self.parsers:
                return first_text(self.stored.stream(name), value_of(self.statement.bind(name), self.record_pairs()))
            renamed = self.stored.attribute(name.removesuffix(EXTRACTED))
            return first_text(self.stored.stream(name), self.stored.attribute(name), renamed)
        earlier = self._before_parser(name) if self.parsers else self.stored.stream(name)
        return first_text(earlier, self.stored.record(name))

    def record_pairs(self) -> str:
        """Return SQL for the names and values of the labels from metadata and from `parsers`."""
        parsed = NO_PAIRS
        if self.parsers:
            arrays = (self.statement.share(parser.pairs()) for parser in self.parsers)
            parsed = first_of_each_name(f"arrayConcat({', '.join(arrays)})")
        if not self.has_stored_labels:
            return parsed
        metadata = first_of_each_name(self.stored.metadata_pairs())
        pairs = rename_clashes(self.stored.stream_label_names(), f"arrayConcat({metadata}, {parsed})")
        return self.statement.share(pairs)

    @property
    def changes_records(self) -> bool:
        return bool(self.assigned or self.parsers or self.errors or self.line.text != "body")

    def apply(self, stage: syntax.Stage) -> None:
        match stage:
            case syntax.LineFilter():
                self._require(self.line.passes(stage))
            case syntax.Json() | syntax.Logfmt() | syntax.Captures() | syntax.Unpack():
                self._parse(stage)
            case syntax.Decolorize():
                plain = f"replaceRegexpAll({self.line.text}, {self.statement.bind(_COLOR)}, '')"
                self.line = replace(self.line, text=plain)
            case syntax.LineFormat(template):
                self.line = Line(self.statement, self._format(template, self.line.listed()), is_stored=False)
            case syntax.LabelFormat(assignments):
                for name, source in assignments:
                    self._assign(name, source)
            case syntax.Drop(labels):
                for label in labels:
                    self._drop(label)
            case syntax.Keep(labels):
                self._keep(labels)
            case syntax.Unwrap(name, unit):
                self._require(f"{self.value(name)} != ''")
                self.sample = number_sql(self.statement, self.value(name), unit)
                self.errors.append((f"isNull({self.sample})", "SampleExtractionErr"))
            case Matcher("__error__", "=", ""):
                self._require(self._passes(stage))
                self.errors = []
            case syntax.Connective("AND", operands) if has_ip_filter(stage):
                for operand in operands:
                    self._filter(operand)
            case _:
                self._filter(stage)

    def _filter(self, condition: syntax.LabelFilter) -> None:
        earlier = list(self.errors)
        self._errors_before_filter = len(earlier)
        if not earlier or not has_ip_filter(condition):
            self._require(self._passes(condition))
            return
        # Whatever passes without an earlier error also passes with one, so all records must meet this condition.
        self._assumes_error = True
        self._require(self._passes(condition))
        self._assumes_error, self.errors = False, list(earlier)
        passes = self._passes(condition)
        if self._is_filtering:
            self._ip_filters.require(passes, [fails for fails, _ in earlier])

    def _require(self, condition: str) -> None:
        if self._is_filtering:
            self.statement.conditions.append(f"({condition})")

    def _hides_attribute(self, name: str) -> bool:
        return name in self.assigned or not self.has_stored_labels

    def _before_parser(self, name: str) -> str:
        """Return the SQL for the value that a further parser does not replace."""
        if name in self.assigned:
            return self.assigned[name]
        parsed = [self.statement.share(parser.value(name)) for parser in self.parsers]
        if self.has_stored_labels and self.parsers and isinstance(self.parsers[0], StoredJson):
            return first_text(self.stored.stream(name), *parsed)  # the attributes that it reads include the metadata
        return first_text(self._sent(name), *parsed)

    def _sent(self, name: str) -> str:
        """Return the SQL for a label of the stream or of the metadata."""
        if not self.has_stored_labels:
            return "''"
        return first_text(self.stored.stream(name), self.stored.metadata(name))

    def _parse(self, stage: syntax.Parser) -> None:
        statement, line = self.statement, self.line
        json = StoredJson(line, self.stored) if line.is_stored else JsonText(statement, line.text)
        match stage:
            case syntax.Captures():
                self._extract_all(CapturedText(line, stage))
            case syntax.Logfmt(keys, is_strict):
                logfmt = LogfmtText(statement, line.text)
                if is_strict:
                    self.errors.append((logfmt.fails(), "LogfmtParserErr"))
                for name, key in keys:
                    self._extract(name, logfmt.value(key))
                if not keys:
                    self._extract_all(logfmt)
            case syntax.Json(paths) if paths:
                self.errors.append((json.fails(), "JSONParserErr"))
                for name, path in paths:
                    self._extract(name, json.at(path))
            case syntax.Json():
                self.errors.append((json.fails(), "JSONParserErr"))
                if line.is_stored:
                    self.stored.members = "parsed"
                self._extract_all(json)
            case syntax.Unpack():
                self.errors.append((json.fails(), "JSONParserErr"))
                self._extract_all(PackedText(statement, line.as_sent()))
                self.line = Line(statement, first_text(json.at(("_entry",)), line.as_sent()), is_stored=False)

    def _extract(self, name: str, text: str) -> None:
        text = self.statement.share(text)
        if (sent := self._sent(name)) != "''":
            self.assigned[name + EXTRACTED] = f"if({sent} = '', '', {text})"
        self.assigned[name] = first_text(self._before_parser(name), text)

    def _extract_all(self, parser: ParsedText) -> None:
        self.assigned = {name: first_text(text, parser.value(name)) for name, text in self.assigned.items()}
        self.parsers = add_parser(self.statement, self.parsers, parser)

    def _assign(self, name: str, source: LineTemplate | str) -> None:
        if isinstance(source, LineTemplate):
            self.assigned[name] = self._format(source, "''")
        elif source != name:
            self.assigned |= {name: first_text(self.value(source), self.value(name)), source: "''"}

    def _format(self, template: LineTemplate, after_failure: str) -> str:
        if (text := template.as_line_search()) is not None:
            return f"if({self.line.contains(text)}, 'true', 'false')"
        others = {LINE: self.line.as_sent(), TIMESTAMP: "toString(toUnixTimestamp64Nano(ts))"}
        inputs = {name: others.get(name) or self.value(name) for name in template.inputs}
        bind = self.statement.bind
        if (parts := template.as_concatenation()) is not None:
            texts = (bind(part) if isinstance(part, str) else inputs[part.name] for part in parts)
            return f"concat({''.join(f'{text}, ' for text in texts)}'')"
        subject = "the inputs or results of a template with functions"
        result = self.statement.share(self.statement.look_up([*inputs.values()], template.expand, subject))
        self.errors.append((f"{result} = {bind(FAILED)}", "TemplateFormatErr"))
        return f"coalesce(nullIf({result}, {bind(FAILED)}), {after_failure})"

    def _drop(self, label: str | Matcher) -> None:
        if label == ERROR:
            self.errors = []
        elif isinstance(label, str):
            self.assigned[label] = "''"
        elif label.name == ERROR:
            is_negated = label.operator.startswith("!")
            self.errors = [(sql, error) for sql, error in self.errors if matches(label, error) == is_negated]
        else:
            self.assigned[label.name] = f"if({self._passes(label)}, '', {self.value(label.name)})"

    def _keep(self, labels: Sequence[str | Matcher]) -> None:
        assigned: dict[str, str] = {}
        for label in labels:
            name = label if isinstance(label, str) else label.name
            text = self.value(name) if isinstance(label, str) else f"if({self._passes(label)}, {self.value(name)}, '')"
            if name not in (ERROR, ERROR_DETAILS):
                assigned[name] = first_text(assigned.get(name, "''"), text)
        self.assigned, self.parsers, self.has_stored_labels = assigned, [], False

    def _passes(self, condition: syntax.LabelFilter) -> str:
        match condition:
            case syntax.Connective("OR", operands):
                return self._passes_any(operands)
            case syntax.Connective(_, operands):
                return f"({' AND '.join(map(self._passes, operands))})"
            case syntax.IpFilter() if self._assumes_error:
                return "true"
            case syntax.IpFilter(name, addresses, is_negated):
                has_address = has_address_sql(self.statement, addresses, "label")
                passes = let("label", self.value(name), f"label != '' AND {'NOT ' * is_negated}{has_address}")
                return any_of(passes, *(fails for fails, _ in self.errors[self._errors_before_filter :]))
            case syntax.Comparison("__error__" | "__error_details__"):
                return "false"
            case syntax.Comparison(name, unit=unit):
                text = self.value(name)
                is_invalid = let("label", text, f"label != '' AND isNull({number_sql(self.statement, 'label', unit)})")
                self.errors.append((self.statement.share(is_invalid), "LabelFilterErr"))
                return comparison_sql(self.statement, condition, text)
        return "NOT " * condition.operator.startswith("!") + f"({self._matches(condition)})"

    def _passes_any(self, operands: Sequence[syntax.LabelFilter]) -> str:
        """Return the SQL for `or`. An operand causes no error in a record that has passed an earlier one."""
        known = len(self.errors)
        conditions: list[str] = []
        branches: list[str] = []  # of one error for all operands, so that the SQL grows linearly
        error_sql = None
        for operand in operands:
            passes = self._passes(operand)
            while len(self.errors) > known:
                fails, _ = self.errors.pop()
                branches.append(f"{fails}, true")
                error_sql = f"multiIf({', '.join(branches)}, false)"
            branches.append(f"{passes}, false")
            conditions.append(passes)
        if error_sql:
            self.errors.append((self.statement.share(error_sql), "LabelFilterErr"))
        return any_of(*conditions)

    def _matches(self, matcher: Matcher) -> str:
        name, text = matcher.name, self.value(matcher.name)
        if self._hides_attribute(name) or name in (ERROR, ERROR_DETAILS):
            return matches_sql(self.statement, matcher, text)
        stream = self.stored.stream(name)
        is_stored = name == SERVICE or text == self.statement.share(first_text(stream, self.stored.record(name)))
        conditions = [self.stored.matches(matcher) if is_stored else matches_sql(self.statement, matcher, text)]
        if name == "level" and not matches(matcher, ""):  # a derived level has its usual name and that of the line
            levels = (LEVEL, "severity_text", self.stored.attribute(name))
            spellings = (matches_sql(self.statement, matcher, level) for level in levels)
            conditions.append(f"({self.statement.share(self._before_parser(name))} = '' AND {any_of(*spellings)})")
        if name in IDS and not is_stored and not matches(matcher, ""):  # also without leading zeros
            conditions.append(self.stored.matches(matcher))
        return any_of(*conditions)
