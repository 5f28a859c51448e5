"""Random changes of protobuf messages. Most keep the lengths of enclosing messages valid, and so reach inner fields."""

import os
import random
import time

from spanhouse_runtime.varint import decode_varint, encode_varint

from tests.support.effort import IS_FUZZING, IS_RELEASE

FUZZ_SECONDS = float(os.environ.get("FUZZ_SECONDS") or (15 if IS_RELEASE else 1))
_MIN_EXAMPLES = 500
_NUMBERS = (0, 1, 2, 5, 6, 127, 128, 2**31 - 1, 2**31, 2**32, 2**32 + 2, 2**63 - 1, 2**63, 2**64 - 1)
_TEXTS = (b"", b"\x00" * 8, b"\x00" * 16, b"i" * 8, b"i" * 16, b"\xff", b"\xc0\x80", b"\xed\xa0\x80", "é€😀".encode())
_VARINT, _FIXED64, _DELIMITED, _FIXED32 = 0, 1, 2, 5


def mutations(seeds):
    """Yield changed copies of serialized messages for FUZZ_SECONDS. A slow machine tries enough of them too."""
    generator = random.Random(None if IS_FUZZING else 0)
    deadline, count = time.monotonic() + FUZZ_SECONDS, 0
    while count < _MIN_EXAMPLES or time.monotonic() < deadline:
        body = generator.choice(seeds)
        for _ in range(generator.randint(1, 3)):
            body = _mutate(generator, body)
        count += 1
        yield body


def _mutate(generator, message):
    fields = _split(message)
    if not fields or generator.random() < 0.02:
        return _mutate_bytes(generator, message)
    index = generator.choices(range(len(fields)), [len(content) + 8 for _, content in fields])[0]
    tag, content = fields[index]
    if tag & 7 == _DELIMITED and generator.random() < 0.85:
        fields[index] = tag, _mutate(generator, content)
    else:
        fields[index : index + 1] = generator.choice(
            [
                [],
                [fields[index], fields[index]],
                [fields[index], generator.choice(fields)],
                [_random_field(generator, tag)],
                [fields[index], _random_field(generator, generator.randrange(18 << 3))],
                [(generator.randrange(18) << 3 | tag & 7, content)],
            ]
        )
    return b"".join(_encode(tag, content) for tag, content in fields)


def _mutate_bytes(generator, data):
    start = generator.randint(0, len(data))
    new = generator.choice([b"", generator.randbytes(1), generator.choice(_TEXTS), b"\x80" * generator.randint(1, 11)])
    return data[:start] + new + data[start + generator.choice([0, 1, len(new), len(data)]) :]


def _random_field(generator, tag):
    number = generator.choice(_NUMBERS)
    contents = {
        _VARINT: encode_varint(number),
        _FIXED64: number.to_bytes(8, "little"),
        _DELIMITED: generator.choice(_TEXTS),
        _FIXED32: generator.randbytes(4),
    }
    return tag, contents.get(tag & 7, b"")


def _encode(tag, content):
    return encode_varint(tag) + (encode_varint(len(content)) if tag & 7 == _DELIMITED else b"") + content


def _split(message):
    """Return the tags and contents of the fields in a message, or None if the bytes are no message."""
    fields, end = [], 0
    try:
        while end < len(message):
            tag, start = decode_varint(message, end)
            if tag & 7 == _DELIMITED:
                size, start = decode_varint(message, start)
                end = start + size
            elif tag & 7 == _VARINT:
                end = decode_varint(message, start)[1]
            else:
                end = start + {_FIXED64: 8, _FIXED32: 4}[tag & 7]
            fields.append((tag, message[start:end]))
    except (ValueError, KeyError):
        return None
    return fields if end == len(message) else None
