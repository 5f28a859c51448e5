"""SQL for the labels of stored records. `labels.py` has the same rules for records that have been read."""

import re
from collections.abc import Collection, Set
from dataclasses import dataclass, field
from typing import Literal

from spanhouse_query.compat.loki.conditions import matches, matches_sql
from spanhouse_query.compat.loki.labels import LEVEL, LEVEL_LABELS, SERVICE, label_of, label_sql, label_text
from spanhouse_query.compat.loki.metadata import (
    FIELDS,
    ID_DIGITS,
    IDS,
    SENT_FIELDS,
    WRAPPER_KEYS,
    is_from_line,
    is_metadata,
)
from spanhouse_query.compat.loki.statement import Statement, any_of, first_text, let
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_lines import HAS_LAYOUT, sent_number_sql
from spanhouse_query.filters.nested_values import NESTED_TYPES
from spanhouse_query.metrics.series import Matcher
from spanhouse_query.store_access.reader import Reader

_FLOAT = re.compile(r"-?\d+[.eE][\deE+-]+")
_RESOURCES = "log_resources WHERE tenant = {tenant:String}"
_KNOWN_KEYS_SQL = f"""
SELECT key, true AS is_resource, max(letter IN {NESTED_TYPES}) AS is_list
FROM log_resources ARRAY JOIN mapKeys(attributes) AS key, splitByString('', attribute_types) AS letter
WHERE tenant = {{tenant:String}} AND {label_sql("key")} IN {{labels:Array(String)}}
GROUP BY key
UNION ALL
SELECT DISTINCT key, false, true FROM attribute_keys WHERE tenant = {{tenant:String}} AND scope = 'log' AND is_nested
    AND arrayExists(label -> startsWith(label, {label_sql("key")}), {{labels:Array(String)}})
"""
_RECORD_KEYS_SQL = f"""
SELECT key FROM (SELECT DISTINCT key FROM logs ARRAY JOIN attributes.keys AS key WHERE %s)
WHERE arrayExists(
    label -> startsWith(label, (concat({label_sql("key")}, '_') AS prefix)) OR startsWith(prefix, label),
    {{prefixes:Array(String)}})
"""


@dataclass(slots=True)
class StoredKeys:
    """Keys of attributes that are related to some labels. lists: those whose values can be lists or maps."""

    resources: set[str] = field(default_factory=set)
    records: set[str] = field(default_factory=set)
    lists: set[str] = field(default_factory=set)

    @classmethod
    async def find(cls, reader: Reader, within: Condition, of_streams: Set[str], of_records: Set[str]) -> StoredKeys:
        """Find the keys. Records are only read for labels that have `_`, and that no resource has."""
        keys, labels = cls(), sorted(of_streams | of_records)
        for row in await reader.rows(_KNOWN_KEYS_SQL, labels=labels) if labels else ():
            (keys.resources if row["is_resource"] else keys.records).add(row["key"])
            keys.lists.update([row["key"]] * row["is_list"])
        unknown = {label for label in of_records if "_" in label} - {*FIELDS, *map(label_of, keys.resources)}
        if prefixes := sorted(f"{label.removesuffix('_')}_" for label in unknown):
            rows = await reader.rows(_RECORD_KEYS_SQL % within.sql, within.parameters, prefixes=prefixes)
            keys.records.update(row["key"] for row in rows)
        return keys


def _letter_sql(key: str) -> str:
    return f"substring(attribute_types::String, indexOf(mapKeys(attributes), {key}), 1)"


def _scalar_sql(text: str, letter: str) -> str:
    return f"concat({text}, if({letter} = 'd' AND match({text}, '^-?[0-9]+$'), '.0', ''))"


class StoredLabels:
    """SQL for the labels that records have before any stage.

    stream_names, record_names: the labels that have been requested, for which `keys` must be complete.
    members: whether those of the line are labels with their stored values, are no labels, or are as `json` reads them.
    """

    def __init__(self, statement: Statement, keys: StoredKeys) -> None:
        self.keys = keys
        self.stream_names: set[str] = set()
        self.record_names: set[str] = set()
        self.members: Literal["stored", "hidden", "parsed"] = "stored"
        self._statement = statement

    def stream(self, name: str) -> str:
        if name == SERVICE:
            return "service::String"
        return self.of_resource(text) if (text := self._resource_attribute(name)) != "''" else text

    def stream_label_names(self) -> str:
        names = f"arrayStringConcat(arrayMap(key -> {label_sql('key')}, mapKeys(attributes)), ',')"
        return f"arrayPushBack(splitByChar(',', {self.of_resource(names)}), '{SERVICE}')"

    def record(self, name: str) -> str:
        if name == "detected_level":
            return first_text(self.metadata(name), LEVEL)
        if name == "level":
            return first_text(self.metadata(name), f"if(severity = 0, '', {LEVEL})", self.attribute(name))
        return self._statement.share(first_text(FIELDS.get(name, "''"), self.attribute(name)))

    def metadata(self, name: str) -> str:
        if name not in LEVEL_LABELS:  # a search for other keys would double the cost of Grafana's volume of logs
            self.record_names.add(name)
        keys = (key for key in self._record_keys(name) if not WRAPPER_KEYS.match(key))
        texts = (f"if({is_metadata(self._statement.bind(key))}, {self.attribute_of_key(key)}, '')" for key in keys)
        return first_text(SENT_FIELDS.get(name, "''"), *texts)

    def metadata_pairs(self) -> str:
        fields = ", ".join(f"('{name}', {text})" for name, text in SENT_FIELDS.items())
        columns = (
            "mapKeys(attributes)::Array(String), mapValues(attributes), splitByString('', attribute_types::String)"
        )
        is_left_out = f"letter IN {NESTED_TYPES} OR match(key, {self._statement.bind(WRAPPER_KEYS.pattern)})"
        pair = f"({label_sql('key')}, if({is_left_out}, '', {_scalar_sql('text', 'letter')}))"
        attributes = f"arraySlice(arrayZip({columns}), 1, first_member)"
        return f"arrayConcat([{fields}], arrayMap((key, text, letter) -> {pair}, {attributes}))"

    def attribute(self, name: str) -> str:
        self.record_names.add(name)
        texts = []
        for key in self._record_keys(name):
            text = self.member_of_key(key) if self.members == "parsed" else self.attribute_of_key(key)
            if self.members == "hidden":
                text = f"if({is_from_line(self._statement.bind(key))}, '', {text})"
            texts.append(text)
        return first_text(*texts)

    def unparsed_keys(self) -> list[str]:
        """Return the keys of the requested labels that can come from a line without a parser."""
        if self.members != "stored":
            return []
        names = self.record_names - {SERVICE, *LEVEL_LABELS, *FIELDS, *map(label_of, self.keys.resources)}
        return [key for name in sorted(names) for key in self._record_keys(name)]

    def member_of_key(self, key: str) -> str:
        """Return SQL for an attribute, with a number as the line spells it: `19.90` is stored as 19.9."""
        placeholder = self._statement.bind(key)
        last_key = re.escape(key.rpartition(".")[2])
        member = self._statement.bind(rf'[".]{last_key}"\s*:\s*({_FLOAT.pattern})')
        # Members of other objects can have the same key.
        is_equal = f"toFloat64OrZero(number) = toFloat64OrZero(attributes[{placeholder}])"
        in_body = f"arrayFirst(number -> {is_equal}, extractAll(body, {member}))"
        is_verbatim = f"{_letter_sql(placeholder)} NOT IN ('d', 'i') OR {is_metadata(placeholder)}"
        number = f"multiIf({is_verbatim}, '', {HAS_LAYOUT}, {sent_number_sql(placeholder)}, {in_body})"
        return self._statement.share(first_text(number, self.attribute_of_key(key)))

    def attribute_of_key(self, key: str, table: str = "logs") -> str:
        placeholder = self._statement.bind(key)
        text = f"attributes[{placeholder}]"
        letter = _letter_sql(placeholder)
        scalar = _scalar_sql(text, letter)
        if key not in self.keys.lists:
            return scalar
        typed = f"if({letter} IN {NESTED_TYPES}, concat({letter}, {text}), '')"
        return first_text(self._statement.look_up([typed], label_text, f"the lists in {label_of(key)}", table), scalar)

    @staticmethod
    def of_resource(text: str) -> str:
        """Return SQL for a text that is computed from the resource of a record."""
        pairs = f"(SELECT arraySort(groupArray((id, {text}))) FROM {_RESOURCES})"
        return f"transform(resource_id, arrayPushBack({pairs}.1, 0::UInt64), arrayPushBack({pairs}.2, ''), '')"

    def matches(self, matcher: Matcher) -> str:
        """Return the SQL for `conditions.matches`, in a form that indexes can answer."""
        name, bind = matcher.name, self._statement.bind
        if name == SERVICE:
            return matches_sql(self._statement, matcher, "service")
        in_record = self._value_matches(matcher, self.record(name), self._record_keys(name))
        if "~" not in matcher.operator and matcher.value:
            if name in IDS and re.fullmatch(f"[0-9a-fA-F]{{1,{ID_DIGITS[name]}}}", matcher.value):
                in_record = f"{name} = unhex({bind(matcher.value.zfill(ID_DIGITS[name]))})"
            elif self._is_stored_text(name, matcher.value):
                in_record = f"(has(mapValues(attributes), {bind(matcher.value)}) AND {in_record})"
        if (text := self._resource_attribute(name)) == "''":
            return in_record
        with_label = f"SELECT id FROM {_RESOURCES} AND {text} != ''"
        in_resource = self._value_matches(matcher, text, self._resource_keys(name))
        return any_of(
            f"resource_id IN ({with_label} AND {in_resource})", f"(resource_id NOT IN ({with_label}) AND {in_record})"
        )

    def _is_stored_text(self, name: str, text: str) -> bool:
        """Return whether a label can only have a text if an attribute is stored with it."""
        if name in FIELDS or name in LEVEL_LABELS or _FLOAT.fullmatch(text):
            return False
        return self.keys.lists.isdisjoint(self._record_keys(name))

    def _value_matches(self, matcher: Matcher, text: str, keys: Collection[str]) -> str:
        if self.keys.lists.isdisjoint(keys) or matches(matcher, ""):
            return matches_sql(self._statement, matcher, text)
        values = let("list", text, "arrayPushFront(JSONExtract(list, 'Array(String)'), list)")
        return f"arrayExists(element -> {matches_sql(self._statement, matcher, 'element')}, {values})"

    def _resource_attribute(self, name: str) -> str:
        self.stream_names.add(name)
        return first_text(*(self.attribute_of_key(key, "log_resources") for key in self._resource_keys(name)))

    def _resource_keys(self, name: str) -> list[str]:
        return sorted(key for key in self.keys.resources if label_of(key) == name)

    def _record_keys(self, name: str) -> list[str]:
        keys = sorted(key for key in self.keys.records if label_of(key) == name)
        return keys or list(dict.fromkeys([name, *self._resource_keys(name)]))
