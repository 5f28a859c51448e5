"""SQL for the labels that parsers extract from a line."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby

from spanhouse_query.compat.loki.labels import label_of, label_sql
from spanhouse_query.compat.loki.lines import HAS_LEVEL, HAS_MESSAGE, IS_STRUCTURED, LACKS_JSON_TEXT, Line
from spanhouse_query.compat.loki.metadata import IDS, is_metadata
from spanhouse_query.compat.loki.pairs import EXTRACTED, first_of_each_name, value_of
from spanhouse_query.compat.loki.statement import Statement, first_text, let
from spanhouse_query.compat.loki.stored_labels import StoredLabels
from spanhouse_query.compat.loki.syntax import Captures, JsonPath
from spanhouse_query.filters.log_keys import ID_KEYS, LEVEL_KEYS, MESSAGE_KEYS, STACK_KEYS

_MAX_JSON_DEPTH = 10
# Each of these is searched for a label, which is faster than to read all of its labels.
_MAX_SEPARATE_PARSERS = 3
# The end of a key, and its number. The first character rules out a quote that is escaped or opens a string.
_NUMBER_MEMBER = r'([^\\:,\[{\s]"\s*:\s*)(-?\d[\d.eE+-]*)'
# A lambda that used `pair` would get a copy of the whole object for each member.
_CHILDREN = let(
    "children",
    "JSONExtractKeysAndValuesRaw(pair.2)",
    "arrayMap((prefix, child) -> (concat(prefix, '_', child.1), child.2), "
    "arrayWithConstant(length(children), pair.1), children)",
)
# A text has a `message_key` if it was wrapped. The prefix of containerd is no JSON, unless Fluent Bit has parsed it.
_HAD_JSON_WRAPPER = """(message_key != ''
    AND (NOT mapContains(attributes, 'logtag') OR mapContains(attributes, 'kubernetes.pod_name')))"""
_RUNTIME_PREFIX = "attributes['time'], ' ', attributes['stream'], ' ', attributes['logtag'], ' '"
_QUOTED = r'"(?:[^"\\]|\\.)*"'
_LOGFMT_VALUE = rf'({_QUOTED}|[^\s"]\S*)'
_STRICT_LOGFMT = rf'^\s*(?:[^\s="]+(?:=(?:{_QUOTED}|[^\s="]*))?(?:\s+|$))*$'
_UNQUOTED = """if(startsWith(raw, '"'),
    coalesce(JSONExtract(raw, 'Nullable(String)'), substring(raw, 2, length(raw) - 2)), raw)"""


@dataclass(frozen=True, slots=True)
class JsonText:
    """The members of a text. Each method returns SQL: `pairs` for all names and values, `fails` for an error."""

    statement: Statement
    text: str

    def value(self, name: str) -> str:
        if "_" not in name:
            raw = f"JSONExtractRaw({self._quote_numbers(self.text)}, {self.statement.bind(name)})"
            return let("raw", raw, "if(substring(raw, 1, 1) IN ('[', '{'), '', JSONExtractString(raw))")
        return value_of(self.statement.bind(name), self.pairs())

    def at(self, path: JsonPath) -> str:
        steps = ", ".join(str(step + 1) if isinstance(step, int) else self.statement.bind(step) for step in path)
        source = f"if(JSONType(json, {steps}) = 'Double', {self._quote_numbers('json')}, json)"
        return let("json", self.text, f"JSONExtractString({source}, {steps})")

    def pairs(self) -> str:
        deeper = f"arrayFlatten(arrayMap(pair -> if(startsWith(pair.2, '{{'), {_CHILDREN}, [pair]), pairs))"
        members = f"JSONExtractKeysAndValuesRaw({self._quote_numbers(self.text)})"
        leaves = f"arrayFold((pairs, depth) -> {deeper}, range({_MAX_JSON_DEPTH - 1}), {members})"
        return _decode_members(f"arrayFilter(pair -> NOT startsWith(pair.2, '['), {leaves})")

    def fails(self) -> str:
        return f"JSONType({self.text}) != 'Object'"

    def _quote_numbers(self, text: str) -> str:
        """Turn numbers into strings, because ClickHouse would write 19.90 as 19.9."""
        return rf"""replaceRegexpAll({text}, {self.statement.bind(_NUMBER_MEMBER)}, '\\1"\\2"')"""


class PackedText(JsonText):
    """The labels that Promtail's stage `pack` has put beside a line. They are strings."""

    def value(self, name: str) -> str:
        return value_of(self.statement.bind(name), self.pairs())

    def pairs(self) -> str:
        members = let("json", self.text, "JSONExtractKeysAndValuesRaw(if(JSONHas(json, '_entry'), json, ''))")
        return _decode_members(f"""arrayFilter(pair -> startsWith(pair.2, '"') AND pair.1 != '_entry', {members})""")


def _decode_members(members: str) -> str:
    return f"arrayMap(pair -> ({label_sql('pair.1')}, JSONExtractString(pair.2)), {members})"


@dataclass(frozen=True, slots=True)
class StoredJson:
    """The members of a stored line, which have become attributes and fields. See JsonText."""

    line: Line
    labels: StoredLabels

    def value(self, name: str) -> str:
        texts = [self.labels.attribute(name), *self._moved(name)]
        # Below some depth, an object is stored as one attribute.
        outer_keys = (key for key in self.labels.keys.records if "." in key and name.startswith(f"{label_of(key)}_"))
        texts += (self._json_in(key).value(name[len(key) + 1 :]) for key in sorted(outer_keys))
        return first_text(*texts)

    def at(self, path: JsonPath) -> str:
        texts, key = [], ""
        for depth, step in enumerate(path, 1):
            if isinstance(step, int):
                break
            key = f"{key}.{step}" if key else step
            if rest := path[depth:]:
                texts.append(self._json_in(key).at(rest))
        else:
            texts += (self._renamed(key), self.labels.member_of_key(key))
            texts += self._moved(label_of(key))
            if any(stored.startswith(f"{key}.") for stored in self.labels.keys.records):
                texts.append(JsonText(self.line.statement, self.line.as_sent()).at(path))
        self.labels.record_names.add(f"{label_of(key)}_")
        return first_text(*texts)

    def pairs(self) -> str:
        members = self.line.members(value="if(letter IN ('a', 'k'), '', text)")
        stored = f"arrayMap(pair -> ({label_sql('pair.1')}, pair.2), {members})"
        return f"if({LACKS_JSON_TEXT}, {stored}, {JsonText(self.line.statement, self.line.listed()).pairs()})"

    def fails(self) -> str:
        return f"NOT ({IS_STRUCTURED} OR body = '{{}}' OR {_HAD_JSON_WRAPPER})"

    def _json_in(self, key: str) -> JsonText:
        return JsonText(self.line.statement, self.labels.attribute_of_key(key))

    def _renamed(self, key: str) -> str:
        """Return the SQL for a member that is stored with a suffix, because metadata has its key."""
        bind = self.line.statement.bind
        has_metadata = f"mapContains(attributes, {bind(key)}) AND {is_metadata(bind(key))}"
        return f"if({has_metadata}, attributes[{bind(key + EXTRACTED)}], '')"

    def _moved(self, name: str) -> list[str]:
        """Return the SQL for the fields to which a member can have moved."""

        def key_in(keys: tuple[str, ...]) -> str:
            return ", ".join(self.line.statement.bind(key) for key in keys if label_of(key) == name)

        texts = [f"if({IS_STRUCTURED}, {IDS[field]}, '')" for field, keys in ID_KEYS.items() if key_in(keys)]
        if key := key_in(MESSAGE_KEYS):
            is_older = f"message_key = '' AND {HAS_MESSAGE}" if name not in ("event", "log") else "false"
            texts.append(f"if(message_key IN ({key}) OR ({is_older}), body, '')")
        if key := key_in(LEVEL_KEYS):
            texts.append(f"if({HAS_LEVEL} AND level_key IN ({key}, ''), severity_text::String, '')")
        if key_in(STACK_KEYS):
            texts.append(self.labels.attribute_of_key("exception.stacktrace"))
        if name == "log":  # the member of a wrapper that had the line; one without other members leaves no trace
            texts.append(f"if({IS_STRUCTURED}, {self.line.as_sent()}, '')")
        return texts


@dataclass(frozen=True, slots=True)
class LogfmtText:
    """The pairs `key=value` of a text. See JsonText."""

    statement: Statement
    text: str

    def value(self, name: str) -> str:
        bind = self.statement.bind
        key = re.sub("_", lambda _: r'[^a-zA-Z0-9\s="]', label_of(name))
        if re.match(r"_?\d", name):  # `label_of` may have added the first character
            key = key.replace("]", "]?", 1)
        # To search for one key is six times faster than to read all pairs, but it must not be found within quotes.
        may_be_quoted = bind(rf'="(?:[^"\\]|\\.)*(?:\s|\\\s){key}=')
        pairs = self._raw_pairs(f"if(match(line, {may_be_quoted}), line, '')")
        after_quotes = f"arrayFirst(pair -> match(pair[1], {bind(f'^{key}$')}), {pairs})[2]"
        anywhere = bind(rf"\s{key}={_LOGFMT_VALUE}")
        raw = f"if(match(line, {may_be_quoted}), {after_quotes}, extract(line, {anywhere}))"
        return let("raw", let("line", f"concat(' ', {self.text})", raw), _UNQUOTED)

    def pairs(self) -> str:
        pairs = self._raw_pairs(f"concat(' ', {self.text})")
        return f"arrayMap(pair -> ({label_sql('pair[1]')}, {let('raw', 'pair[2]', _UNQUOTED)}), {pairs})"

    def fails(self) -> str:
        return f"NOT match({self.text}, {self.statement.bind(_STRICT_LOGFMT)})"

    def _raw_pairs(self, line: str) -> str:
        pair = self.statement.bind(rf'\s([^\s="]+)={_LOGFMT_VALUE}')
        return f"extractAllGroupsVertical({line}, {pair})"


@dataclass(frozen=True, slots=True)
class CapturedText:
    """The groups of `regexp` or `pattern`. See JsonText."""

    line: Line
    captures: Captures

    def value(self, name: str) -> str:
        return first_text(*(f"{self._groups()}[{number}]" for label, number in self.captures.groups if label == name))

    def pairs(self) -> str:
        pairs = (f"({self.line.statement.bind(name)}, groups[{number}])" for name, number in self.captures.groups)
        return let("groups", self._groups(), f"[{', '.join(pairs)}]")

    def _groups(self) -> str:
        text = self.line.fitting(self.captures.fit)
        if self.captures.expects_runtime_prefix and self.line.is_stored:
            text = f"if(mapContains(attributes, 'logtag'), concat({_RUNTIME_PREFIX}, {self.line.as_sent()}), {text})"
        return f"extractGroups({text}, {self.line.statement.bind(self.captures.regex)})"


@dataclass(frozen=True, slots=True)
class JoinedTexts:
    """The labels of several parsers in one array. To read a label from it does not repeat each parser."""

    statement: Statement
    array: str

    def value(self, name: str) -> str:
        return value_of(self.statement.bind(name), self.array)

    def pairs(self) -> str:
        return self.array


type ParsedText = JsonText | StoredJson | LogfmtText | CapturedText | JoinedTexts


def add_parser(statement: Statement, earlier: Sequence[ParsedText], parser: ParsedText) -> list[ParsedText]:
    """Return the parsers of a pipeline with one more. Many are joined, or the SQL would grow with its square."""
    parsers = list(dict.fromkeys([*earlier, parser]))
    if len(parsers) <= _MAX_SEPARATE_PARSERS and not any(isinstance(text, JoinedTexts) for text in parsers):
        return parsers
    joined: list[ParsedText] = []
    for is_stored, group in groupby(parsers, lambda text: isinstance(text, StoredJson)):
        texts = list(group)
        if is_stored or len(texts) == 1:  # the pairs of StoredJson lack the lists that its values have
            joined += texts
        else:
            pairs = first_of_each_name(f"arrayConcat({', '.join(text.pairs() for text in texts)})")
            joined.append(JoinedTexts(statement, statement.share(pairs)))
    return joined
