"""Attributes whose values are lists or maps: how they are stored, shown and compared in filters.

They are stored as OTLP's protobuf message (ArrayValue, KeyValueList) in base64. A condition applies to the values
inside the list or map, at any depth, but not to the keys of maps. The same applies to an array in a log line of JSON,
which is stored as JSON text with the letter `j`.
"""

import base64
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

import orjson
from google.protobuf.message import DecodeError
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValueList

NESTED_TYPES = ("a", "k")
"""The letters of their types in `attribute_types`."""

type Message = ArrayValue | KeyValueList


def nested_message(letter: str, text: str) -> Message:
    """Decode the list or map that is the stored value of an attribute.

    letter: `a` for a list, `k` for a map. text: the stored value. The result is empty if the stored value was cut off.
    """
    message = (ArrayValue if letter == "a" else KeyValueList)()
    try:
        message.MergeFromString(base64.b64decode(text))
    except DecodeError, ValueError:
        message.Clear()
    return message


def plain_value(message: Message | AnyValue) -> Any:
    """Convert an OTLP value to Python objects for JSON. Bytes are encoded as base64."""
    match message:
        case ArrayValue():
            return [plain_value(value) for value in message.values]
        case KeyValueList():
            return {pair.key: plain_value(pair.value) for pair in message.values}
    kind = message.WhichOneof("value")
    value = getattr(message, kind) if kind else None
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return plain_value(value) if isinstance(value, ArrayValue | KeyValueList) else value


def inner_values(message: Message) -> Iterator[str]:
    """Yield all values inside a list or map, at any depth. Each is a string that begins with a letter for its type."""
    for entry in message.values:
        value = entry if isinstance(entry, AnyValue) else entry.value
        kind = value.WhichOneof("value")
        inner = getattr(value, kind) if kind else None
        match inner:
            case ArrayValue() | KeyValueList():
                yield from inner_values(inner)
            case bool():
                yield f"b{inner}".lower()
            case int():
                yield f"i{inner}"
            case float():
                yield f"d{inner!r}".removesuffix(".0")
            case str():
                yield f"s{inner}"
            case bytes():
                yield f"x{base64.b64encode(inner).decode()}"


def shown_value(typed_value: str) -> str:
    """Return the text that users see for the value of an attribute.

    A list with one value is shown as that value, other lists and maps as JSON.
    typed_value: the stored value, which begins with a letter for its type.
    """
    letter, text = typed_value[:1], typed_value[1:]
    if letter not in NESTED_TYPES:
        return text
    message = nested_message(letter, text)
    if letter == "a" and len(message.values) == 1:
        return next(inner_values(message), "")[1:]
    return orjson.dumps(plain_value(message)).decode()


# Each step of a fold takes the engine 0.2 ms, for a block of rows as for one row, and has a copy of the list or map.
_STEPS_PER_ROUND = 300
_MAX_KEYS_WITHOUT_VALUE = 100
_MAX_KEY_PARTS = 16
_MAX_JSON_STEPS = 2000

# Tags of OTLP's messages: number of the field and wire type. Entries, keys and strings share one.
_TEXT, _BOOL, _INTEGER, _MEMBER, _DOUBLE, _LIST, _MAP = 10, 16, 24, 18, 33, 42, 50


def encodings(text: str) -> list[str]:
    """Return all byte sequences, in hexadecimal digits, by which OTLP can encode a value with the given text.

    With them, a search finds the value inside a stored list or map. Each sequence ends with the tag of the next entry,
    which distinguishes a value from a key of a map, because another tag follows a key.
    """
    values = [AnyValue(string_value=text)]
    if text in ("true", "false"):
        values.append(AnyValue(bool_value=text == "true"))
    with suppress(ValueError, OverflowError):
        values.append(
            AnyValue(int_value=int(text)) if text.lstrip("-").isdecimal() else AnyValue(double_value=float(text))
        )
    return [_encoding(value).hex() for value in values]


def _encoding(value: AnyValue) -> bytes:
    content = value.SerializeToString()
    length = b"" if value.HasField("string_value") else bytes([len(content)])
    return length + content + bytes([_TEXT])


def has_value_equal(text: str, encodings: str) -> str:
    """Return an SQL condition that a list or map contains one of several values.

    text: SQL expression for the stored list or map. encodings: SQL expression for the array of encoded values.
    """
    message = f"concat(tryBase64Decode({text}), char({_TEXT}))"
    return f"multiSearchAny({message}, arrayMap(digits -> unhex(digits), {encodings}))"


def any_value_satisfies(text: str, condition: Callable[[str], str]) -> str:
    """Return an SQL condition that at least one value inside a list or map satisfies a condition.

    text: SQL expression for the stored list or map.
    condition: function that returns the SQL condition on a value, for the SQL expression of the value as text.

    The SQL is a fold that reads the protobuf message tag by tag. Its state has three members: the position of the next
    tag, the end of the entry that contains the tag (the same position between two entries), and whether a value has
    satisfied the condition.

    A fold cannot end early, and only an upper bound of its steps is known, which counts each line break in a text. So
    it runs in rounds, and a round has no steps once the result is known.
    """
    is_inside = f"tag IN ({_MEMBER}, {_LIST}, {_MAP})"
    is_satisfied = f"arrayExists(value -> {condition('value')}, [{_VALUE}])"
    state = f"""(
        multiIf(is_entry OR {is_inside}, begin, is_key, after, state.2)::UInt32,
        multiIf(is_entry, after, tag IN ({_LIST}, {_MAP}), begin, state.2)::UInt32,
        state.3 OR (NOT (is_entry OR is_key OR {is_inside}) AND {is_satisfied}))"""
    for names in _NAMES:
        state = _with(names, state)
    # Each entry begins with the same byte, and has up to three tags.
    max_steps = f"3 * countSubstrings(message, char({_TEXT}))"
    steps = f"range(if(before.3 OR before.1 > length(message), 0, least({max_steps}, {_STEPS_PER_ROUND})))"
    next_state = f"if(state.1 > length(message), state, {state})"
    one_round = f"arrayFold((state, n) -> {next_state}, {steps}, before)"
    rounds = f"range(0, {max_steps}, {_STEPS_PER_ROUND})"
    fold = f"arrayFold((before, first_step) -> {one_round}, {rounds}, (1::UInt32, 1::UInt32, false)).3"
    return _with({"message": f"tryBase64Decode({text})"}, fold)


def parent_keys(key: str) -> list[str]:
    """Return the keys of the maps into which a key can be a path: `a` and `a.b` for `a.b.c`."""
    parts = key.split(".", _MAX_KEY_PARTS)
    return [".".join(parts[:count]) for count in range(1, len(parts))]


def member_at(path: str) -> str:
    """Return SQL for the member at a path into the maps among `attributes`, as a stored list of one value, or ''.

    The SQL is a fold that reads one entry in each step. Its state has the member, and a stack of the maps on the path,
    each with its unread entries and its own path. There can be several, because keys can contain dots too.
    """
    is_on_path = f"open -> open.1 != '' AND startsWith({path}, open.2)"
    maps = f"""arrayFilter({is_on_path}, arrayMap(
        (key, text, letter) -> (tryBase64Decode(if(letter = 'k', text, '')), concat(key, '.')),
        mapKeys(attributes), mapValues(attributes), splitByString('', attribute_types::String)))"""
    inner_entries = f"if(ascii(content) = {_MAP}, {_split_field('content')}.1, '')"
    stack = f"arrayConcat(arrayPopBack(state.2), [(entry.2, top.2), ({inner_entries}, concat(place, '.'))])"
    member = f"if(place = {path}, concat(char({_TEXT}), substring(pair.2, 2)), state.1)"
    state = f"({member}, arrayFilter({is_on_path}, {stack}))"
    for names in (
        {"place": "concat(top.2, pair.1)", "content": f"{_split_field('pair.2')}.1"},
        {"pair": _split_field("entry.1")},
        {"entry": _split_field("top.1")},
        {"top": "state.2[-1]"},
    ):
        state = _with(names, state)
    # Each entry has the first tag, which is also a line break. It has the second unless it lacks a value.
    members = f"countSubstrings(open.1, char({_MEMBER})) + {_MAX_KEYS_WITHOUT_VALUE}"
    entries = f"least(countSubstrings(open.1, char({_TEXT})), {members})"
    steps = f"range(arraySum(open -> {entries}, maps))"
    fold = f"arrayFold((state, n) -> if(empty(state.2), state, {state}), {steps}, ('', maps))"
    return _with({"maps": maps}, f"base64Encode({fold}.1)")


def readable_attributes(prefix: str = "") -> str:
    """Return SQL for `attributes` as a map of strings, with lists and maps as JSON. prefix: such as `s.`.

    Of a key that occurs twice, the first value counts, as in filters. Readers of Parquet refuse such a map.
    """
    attributes, types = f"{prefix}attributes", f"{prefix}attribute_types"
    texts = f"""arrayMap(
        (stored, letter) -> if(letter IN {NESTED_TYPES}, {_to_json("stored", "letter")}, stored),
        mapValues({attributes}), splitByString('', {types}::String))"""
    keys = f"mapKeys({attributes})"
    pairs = f"arrayFilter((pair, occurrence) -> occurrence = 1, arrayZip({keys}, {texts}), arrayEnumerateUniq({keys}))"
    is_plain = f"NOT match({types}, '[{''.join(NESTED_TYPES)}]') AND arrayUniq({keys}) = length({attributes})"
    return f"if({is_plain}, {attributes}::Map(String, String), {pairs}::Map(String, String))"


def _to_json(text: str, letter: str) -> str:
    """Return SQL that converts a stored list or map to JSON. One that may have too many entries stays as it is.

    The SQL is a fold that reads one entry in each step. Its state has the JSON so far, and a stack of the open lists
    and maps. Each has its tag, its unread entries, and the text that follows the last of them. For `[1,{"a":2}]`:

        [           (list, 1 {"a":2}, "]")
        [1,         (list, {"a":2}, "]")
        [1,{        (map, "a":2, "}]")
        [1,{"a":2}]
    """
    is_nested = f"ascii(content) IN ({_LIST}, {_MAP})"
    opening, closing = (f"if(ascii(content) = {_MAP}, '{pair[0]}', '{pair[1]}')" for pair in ("{[", "}]"))
    json_value = f"""multiIf(
        {is_nested}, concat({opening}, if(inner = '', concat({closing}, ending), '')),
        concat({_JSON_SCALAR}, ending))"""
    key = f"if(top.1 = {_MAP}, concat(toJSONString(if(has_key, pair.1, '')), ':'), '')"
    opened = f"(ascii(content)::UInt8, if({is_nested}, inner, ''), concat({closing}, ending))"
    stack = (
        f"arrayFilter(open -> open.2 != '', arrayConcat(arrayPopBack(state.2), [(top.1, entry.2, top.3), {opened}]))"
    )
    state = f"(concat(state.1, {key}, {json_value}), {stack})"
    for names in (
        {"inner": f"{_split_field('content')}.1"},
        {"content": f"if(top.1 = {_MAP}, {_split_field('if(has_key, pair.2, entry.1)')}.1, entry.1)"},
        {"pair": _split_field("entry.1"), "has_key": f"ascii(entry.1) = {_TEXT}", "ending": _ENDING},
        {"entry": _split_field("top.2")},
        {"top": "state.2[-1]"},
    ):
        state = _with(names, state)
    start = f"""if({letter} = 'k',
        ('{{', [({_MAP}::UInt8, message, '}}')]),
        ('[', [({_LIST}::UInt8, message, ']')]))"""
    fold = f"arrayFold((state, n) -> if(empty(state.2), state, {state}), range(steps), {start}).1"
    json = f"multiIf(message = '', if({letter} = 'k', '{{}}', '[]'), steps = 0, {text}, {fold})"
    # Each entry begins with the same byte.
    entries = f"countSubstrings(message, char({_TEXT}))"
    json = _with({"steps": f"if({entries} > {_MAX_JSON_STEPS}, 0, {entries})"}, json)
    return _with({"message": f"tryBase64Decode({text})"}, json)


def _split_field(message: str) -> str:
    """Return an SQL tuple: the content of a message's first field, which must have a length, and the other fields."""
    parts = "(substring(head, begin, size), substring(head, begin + size))"
    for names in ({"begin": f"1 + {_HEADER}", "size": _SIZE}, {"a": _byte(2), "b": _byte(3)}, {"head": message}):
        parts = _with(names, parts)
    return parts


def is_json(text: str) -> str:
    """Return an SQL condition that a stored list or map is JSON text. Base64 has no brackets."""
    return f"ascii({text}) IN ({ord('[')}, {ord('{')})"


def any_json_value_satisfies(text: str, condition: Callable[[str], str]) -> str:
    """Like `any_value_satisfies`, for JSON text without white space."""
    keys_and_values = rf"""extractAll({text}, '"(?:[^"\\\\]|\\\\.)*":?|[^\\[\\]{{}},"]+')"""
    raw_values = f"arrayFilter(raw -> NOT endsWith(raw, ':') AND raw != 'null', {keys_and_values})"
    values = f"""arrayMap(raw -> if(startsWith(raw, '"'), JSONExtractString(raw), raw), {raw_values})"""
    return f"arrayExists(value -> {condition('value')}, {values})"


def _with(names: Mapping[str, str], expression: str) -> str:
    """Return an SQL expression in which names stand for other expressions, each of which is evaluated only once."""
    return f"arrayMap(({', '.join(names)}) -> {expression}, {', '.join(f'[{value}]' for value in names.values())})[1]"


def _byte(position: int | str) -> str:
    return f"reinterpretAsUInt8(substring(head, {position}, 1))"


# The bytes of a tag and its length, and this length. It has up to three bytes, because more is not stored.
_HEADER = "multiIf(a < 128, 2, b < 128, 3, 4)"
_SIZE = f"multiIf(a < 128, a, b < 128, a - 128 + b * 128, a + (b - 129) * 128 + {_byte(4)} * 16384)"
# What the fold of `any_value_satisfies` computes at each tag, the last first.
_NAMES = (
    {"is_key": f"tag = {_TEXT} AND after < state.2"},
    {"is_entry": "state.1 = state.2", "after": "begin + size"},
    {"begin": f"state.1 + {_HEADER}", "size": _SIZE},
    {"tag": _byte(1), "a": _byte(2), "b": _byte(3)},
    {"head": "substring(message, state.1, 11)"},
)
_CONTENT = "substring(message, begin, state.2 - begin)"
_VARINT_SIZE = "least(greatest(state.2 - state.1 - 1, 0), 10)"
_VALUE = f"""multiIf(
            tag = {_TEXT}, {_CONTENT},
            tag = {_BOOL}, if(a = 1, 'true', 'false'),
            tag = {_INTEGER}, toString(
                arraySum(i -> bitShiftLeft(toUInt64({_byte("i + 2")} % 128), 7 * i), range({_VARINT_SIZE}))::Int64),
            tag = {_DOUBLE}, toString(reinterpretAsFloat64(substring(head, 2, 8))),
            base64Encode({_CONTENT}))"""
_ENDING = "if(entry.2 = '', top.3, ',')"
_JSON_SCALAR = f"""multiIf(
            content = '', 'null',
            ascii(content) = {_TEXT}, toJSONString(inner),
            ascii(content) = {_BOOL}, if(endsWith(content, '\\0'), 'false', 'true'),
            ascii(content) = {_INTEGER}, toString(arraySum(
                i -> bitShiftLeft(toUInt64(reinterpretAsUInt8(substring(content, i + 2, 1)) % 128), 7 * i),
                range(10))::Int64),
            ascii(content) = {_DOUBLE}, toJSONString(reinterpretAsFloat64(substring(content, 2, 8))),
            toJSONString(base64Encode(inner)))"""
