"""Short forms of error messages, which keep the part that tells one message from another."""

import re

# The status and the details within the text that the gRPC libraries of Python, Go, Node.js and .NET put around them.
# Java's already writes `STATUS: details`. A stored message can lack its end.
_GRPC_ERRORS = [
    re.compile(
        r'<\w+ of RPC that terminated with: status = StatusCode\.(\w+) details = "(.*?)'
        r'(?:" debug_error_string = .*|" ?>|$)'
    ),
    re.compile(r"rpc error: code = (\w+) desc = ?()"),
    re.compile(r"(?:^|(?<=: ))1?[0-9] ([A-Z][A-Z_]{6,}): ?()"),
    re.compile(r'Status\(StatusCode="?(\w+)"?, Detail="(.*?)(?:", DebugException=.*|"\)|$)'),
]
_STACK_FRAME = re.compile(r"^[ \t]+(?:at \S.*|\.\.\. \d+ (?:more|common frames omitted))\r?$", re.MULTILINE)
# A colon after a quotation mark belongs to a key of JSON, unless a word follows, as in Go's `Get "URL": reason`.
_BEFORE_CAUSE = re.compile(r"""(?<!["']): |: (?=[^\W\d])|; nested exception is | ---> |\(Caused by """)
_GAP = " … "
_MIN_START = 12


def shorten_message(text: str, length: int) -> str:
    """Return a message as one line of at most `length` characters.

    Go and Java put the root cause last, so a chain of causes loses its middle. Other messages lose their end.
    """
    line = " ".join(_STACK_FRAME.sub("", text).split())
    for pattern in _GRPC_ERRORS:
        line = pattern.sub(r"\1: \2", line).removesuffix(": ")
    if len(line) <= length:
        return line

    starts = [separator.end() for separator in _BEFORE_CAUSE.finditer(line)]
    if not starts:
        return _cut(line, length)
    # Further causes are added while a quarter remains for the start, which says what was tried.
    start = next((start for start in starts if len(line) - start <= length * 3 // 4), starts[-1])
    causes = line[start:]
    room = length - len(causes) - len(_GAP)
    if room >= _MIN_START:
        return _whole_words(line, room) + _GAP + causes
    if start <= length // 2:
        return _cut(line, length)
    return _cut(f"… {causes}", length)


def _cut(line: str, length: int) -> str:
    if len(line) <= length:
        return line
    return line[: length - 1] + "…"


def _whole_words(line: str, length: int) -> str:
    words, _, _ = line[: length + 1].rpartition(" ")
    return words.rstrip(":") or line[:length]
