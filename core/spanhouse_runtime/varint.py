"""Encoding of variable-length integers (LEB128), which protobuf and ClickHouse's format `Native` use."""


def encode_varint(value: int) -> bytes:
    data = bytearray()
    while value > 0x7F:
        data.append(value & 0x7F | 0x80)
        value >>= 7
    data.append(value)
    return bytes(data)


def encode_field(tag: int, content: bytes) -> bytes:
    """Return a protobuf field with a length, such as a string or a message. tag: must fit in one byte."""
    size = len(content)
    if size < 0x80:
        return b"%c%c%b" % (tag, size, content)
    if size < 0x4000:  # most log lines, for which this saves a loop
        return b"%c%c%c%b" % (tag, size & 0x7F | 0x80, size >> 7, content)
    return b"%c%b%b" % (tag, encode_varint(size), content)


def decode_varint(data: bytes | memoryview, start: int) -> tuple[int, int]:
    """Return the integer at byte `start`, and the position after it. Raises ValueError if there is no valid one."""
    position = start
    try:
        value = data[position]
        if value < 0x80:  # the fast path, because most integers in requests are short lengths
            return value, position + 1
        value &= 0x7F
        for shift in range(7, 64, 7):
            position += 1
            byte = data[position]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value, position + 1
    except IndexError:
        pass
    raise ValueError(f"no valid length at byte {start}")
