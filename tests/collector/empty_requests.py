from tests.collector.fuzz.bodies import encode_field

MIB = 1 << 20


def nested_fields(*numbers, content):
    """Return fields that contain each other, with the content in the innermost one."""
    for number in reversed(numbers):
        content = encode_field(number, content)
    return content


EMPTY_SPANS = nested_fields(1, 2, content=b"\x12\x00" * (5 * MIB - 16))
EMPTY_SCOPES = nested_fields(1, content=b"\x12\x00" * (5 * MIB - 16))
EMPTY_RESOURCES = b"\x0a\x00" * (5 * MIB - 16)
