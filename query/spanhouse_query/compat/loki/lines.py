"""SQL for the lines of records, and for line filters.

A JSON line is restored from its layout. Without one, it is rebuilt from its members, with the level and message first.
The spaces are unknown, and so is whether a key with dots was nested, so a search tries each of these spellings.
"""

import re
from dataclasses import dataclass

from spanhouse_query.compat.loki.conditions import has_address_sql
from spanhouse_query.compat.loki.metadata import IDS
from spanhouse_query.compat.loki.statement import Statement, any_of, let
from spanhouse_query.compat.loki.syntax import IpRange, LineFilter
from spanhouse_query.filters.log_keys import ID_KEYS, LEVEL_KEYS, MESSAGE_KEYS
from spanhouse_query.filters.log_lines import HAS_LAYOUT, sent_line_sql

IS_STRUCTURED = "bitTest(marks, 4)"
_IS_JSON_TEXT = "match(body, '^ *[{] *\"')"
# Without a message, the body is the JSON text, or the pairs of a map. Older records have no `message_key`.
HAS_MESSAGE = f"""({IS_STRUCTURED} AND NOT {_IS_JSON_TEXT}
    AND (message_key != '' OR position(body, concat(mapKeys(attributes)[-1], '=')) = 0))"""
HAS_LEVEL = f"(level_key != '' OR ({IS_STRUCTURED} AND message_key = '' AND bitTest(marks, 2)))"
IS_REBUILT = f"({IS_STRUCTURED} AND NOT {HAS_LAYOUT} AND NOT {_IS_JSON_TEXT})"
_IS_TRUNCATED = "bitTest(marks, 3)"
# A body that looks like JSON can also be only the message, or only the start of the line.
LACKS_JSON_TEXT = f"""({IS_STRUCTURED} AND NOT {HAS_LAYOUT}
    AND (NOT {_IS_JSON_TEXT} OR message_key != '' OR {_IS_TRUNCATED}))"""
_KEYS, _VALUES = (f"arraySlice({part}(attributes), first_member + 1)" for part in ("mapKeys", "mapValues"))
_LETTERS = "splitByString('', substring(attribute_types::String, first_member + 1))"
_ID_TEXTS = ", ".join(f"if(bitTest(marks, 5), {text}, '')" for text in IDS.values())
# Has each word of a rebuilt line, and is several times cheaper.
_WORDS = f"""arrayStringConcat(arrayConcat(
    [body, if(message_key = '' AND {HAS_MESSAGE}, 'message\\nmsg', message_key::String), {_ID_TEXTS},
        if({HAS_LEVEL}, concat(if(level_key = '', 'level', level_key::String), '\\n', severity_text), '')],
    {_KEYS},
    if(match(attribute_types, '[ak]'),
        arrayMap((text, letter) -> if(letter IN ('a', 'k'), tryBase64Decode(text), text), {_VALUES}, {_LETTERS}),
        {_VALUES})), '\\n')"""
# A body that is a list is stored as an attribute.
_IS_LIST = "(body = '' AND substring(attribute_types::String, indexOf(mapKeys(attributes), 'body'), 1) = 'a')"
_LIST = "tryBase64Decode(attributes['body'])"
_JSON_VALUE = r"""multiIf(
    letter = 'n', 'null',
    letter IN ('i', 'd', 'b') OR (substring(text, 1, 1) IN ('[', '{') AND isValidJSON(text)), text,
    replaceAll(toJSONString(if(letter IN ('a', 'k'), tryBase64Decode(text), text)), '\\/', '/'))"""
_PARENTS = "arrayMap(member -> arrayPopBack(splitByChar('.', member.1)), members)"
_FIRST_DIFFERENCE = """arrayFirstIndex((a, b) -> a != b,
    arrayPushBack(path, '.'), arrayResize(previous, length(path) + 1, '..'))"""
_FLAT = "arrayStringConcat(arrayMap(member -> concat('\"', member.1, '\":', member.2), members), ',')"
_NESTED = f"""concat(substring(arrayStringConcat(arrayMap(
    (member, path, previous) -> concat(
        repeat('}}', length(previous) + 1 - {_FIRST_DIFFERENCE}), ',"',
        arrayStringConcat(arraySlice(splitByChar('.', member.1), {_FIRST_DIFFERENCE}), '":{{"'), '":', member.2),
    members, {_PARENTS}, arrayPopBack(arrayPushFront({_PARENTS}, [])))), 2), repeat('}}', length({_PARENTS}[-1])))"""
_SPACED = "replaceAll(replaceAll(json, '\":', '\": '), ',\"', ', \"')"
_SPANS_MEMBERS = re.compile(r'["\\{}\[\]]|^[:,]|[:,] ?$|null')
_SPANS_MEMBERS_IN_REGEX = re.compile(r'["\\{}\[\]:,.^$]')
# Has each word of a restored line, apart from ids and the letters of escapes.
_LAYOUT_WORDS = f"concat(layout, body, severity_text::String, arrayStringConcat({_VALUES}))"
_WORD_OUTSIDE_OF_IDS = re.compile(r"(?![nrt])[a-f]*+[A-Zg-z][A-Za-z]*")


@dataclass(frozen=True, slots=True)
class Line:
    """The line after some stages.

    text: SQL for it, but only for the message of a stored JSON line. is_stored: whether no stage has replaced it.
    """

    statement: Statement
    text: str = "body"
    is_stored: bool = True

    def listed(self) -> str:
        """Return SQL for what a list shows, which is the message instead of a rebuilt line."""
        return self.statement.share(sent_line_sql(self.text) if self.is_stored else self.text)

    def as_sent(self) -> str:
        if not self.is_stored:
            return self.text
        rebuilt = let("members", self.members(), _object(_NESTED))
        return self.statement.share(f"if({IS_REBUILT}, {rebuilt}, {self.listed()})")

    def fitting(self, regex: str) -> str:
        """Return SQL for the first spelling of the line that matches a regular expression, or else for its text."""
        if not self.is_stored:
            return self.text
        spellings = self._spellings(regex)
        if '"' not in regex:
            spellings = f"arrayPushFront({spellings}, {self.text})"
        fitting = f"arrayFilter(line -> match(line, {self.statement.bind(regex)}), {spellings})"
        return f"if({IS_REBUILT}, arrayPushBack({fitting}, {self.text})[1], {self.listed()})"

    def members(self, query: str = "", value: str = _JSON_VALUE) -> str:
        """Return SQL for the keys and values of a JSON line. query: tells the keys that were not stored."""

        def key(keys: tuple[str, ...]) -> str:
            return self.statement.bind(next((key for key in keys if f'"{key}"' in query), keys[0]))

        level = f"(if(level_key = '', {key(LEVEL_KEYS)}, level_key), if({HAS_LEVEL}, severity_text::String, ''),"
        level += " if(match(severity_text, '^[0-9]{2}$'), 'i', 's'))"
        message = f"(if(message_key = '', {key(MESSAGE_KEYS)}, message_key), if({HAS_MESSAGE}, body, ''), 's')"
        ids = (f"({key(ID_KEYS[name])}, if(bitTest(marks, 5), {text}, ''), 's')" for name, text in IDS.items())
        first, last = (
            f"arrayFilter(member -> member.2 != '', [{', '.join(part)}])" for part in ((level, message), ids)
        )
        members = f"arrayConcat({first}, arrayZip({_KEYS}::Array(String), {_VALUES}, {_LETTERS}), {last})"
        return f"arrayMap((key, text, letter) -> (key, {value}), {members})"

    def passes(self, line_filter: LineFilter) -> str:
        conditions = (
            self._has_address(text) if isinstance(text, IpRange) else self.contains(text, line_filter.is_regex)
            for text in line_filter.alternatives
        )
        return "NOT " * line_filter.is_negated + any_of(*conditions)

    def contains(self, text: str, is_regex: bool = False) -> str:
        """Return the condition that a line has a text. A whole id also matches the field of the record."""
        if not text:
            return "true"
        bind = self.statement.bind
        occurs = f"position(%s, {bind(text)}) > 0"
        if is_regex:  # by default, ClickHouse's dot also matches a line break
            occurs = f"match(%s, {bind(f'(?-s){text}' if '.' in text else text)})"
        if not self.is_stored:
            return occurs % self.text
        in_members = occurs % self.statement.share(_WORDS)
        if (_SPANS_MEMBERS_IN_REGEX if is_regex else _SPANS_MEMBERS).search(text):
            in_members = f"arrayExists(line -> {occurs % 'line'}, {self._spellings(text)})"
            unstored = " ".join((*MESSAGE_KEYS, *LEVEL_KEYS, *ID_KEYS["trace_id"], *ID_KEYS["span_id"], "null"))
            words = [word for word in re.findall(r"\w+", text, re.ASCII) if word not in unstored]
            if words and not is_regex and "\\" not in text:
                in_members = f"position({_WORDS}, {bind(words[-1])}) > 0 AND {in_members}"
        in_restored = occurs % self.listed()
        if not is_regex and (letters := _WORD_OUTSIDE_OF_IDS.findall(text)):  # most lines then need no restoring
            in_restored = f"position({_LAYOUT_WORDS}, {bind(max(letters, key=len))}) > 0 AND {in_restored}"
        in_line = f"if({HAS_LAYOUT}, {in_restored}, {occurs % self.text})"
        conditions = [in_line, f"({IS_REBUILT} AND {in_members})", f"({_IS_LIST} AND {occurs % _LIST})"]
        if re.fullmatch("[0-9a-f]{16}|[0-9a-f]{32}", text) and text.strip("0"):
            conditions.append(f"{'trace_id' if len(text) == 32 else 'span_id'} = unhex({bind(text)})")
        return any_of(*conditions)

    def _has_address(self, addresses: IpRange) -> str:
        line = f"if({IS_REBUILT}, {_WORDS}, {self.listed()})" if self.is_stored else self.text
        return has_address_sql(self.statement, addresses, line)

    def _spellings(self, query: str) -> str:
        """Return SQL for the JSON texts that a line can have had, as far as a query can tell them apart."""
        texts = f"[{_object(_FLAT)}]"
        if re.search('["{}]', query):
            has_dots = "arrayExists(member -> position(member.1, '.') > 0, members)"
            texts = f"if({has_dots}, [{_object(_NESTED)}, {_object(_FLAT)}], {texts})"
        texts = let("members", self.members(query), texts)
        has_spaces = re.search(r"[:,](?: |\\[ s]|\[)", query)
        return f"arrayFlatten(arrayMap(json -> [json, {_SPACED}], {texts}))" if has_spaces else texts


def _object(members: str) -> str:
    return f"concat('{{', {members}, '}}')"
