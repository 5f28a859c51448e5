"""What the store keeps of a value beyond its limit."""

LIMIT = 2 << 20
_HALF = (LIMIT - 128) // 2


def shortened(text: str) -> str:
    """Return the characters that begin in the first half of the limit, a note, and those within the last half."""
    data = text.encode()
    if len(data) <= LIMIT:
        return text
    head = text[: len(data[: _HALF - 1].decode(errors="ignore")) + 1]
    tail = data[-_HALF:].decode(errors="ignore")
    return f"{head}[… {len(data) - len((head + tail).encode())} bytes left out …]{tail}"
