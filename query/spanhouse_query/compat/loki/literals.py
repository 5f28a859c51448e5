"""The small languages within LogQL's strings. Each function raises ValueError with a message for users."""

import ipaddress
import re

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.regex import compile_regex

from spanhouse_query.compat.loki.differences import warn_of_extension
from spanhouse_query.compat.loki.syntax import Captures, IpRange, JsonPath, Unit
from spanhouse_query.compat.loki.template_functions import BYTE_UNITS

_MAX_CAPTURES = 100
_MAX_PATH_LENGTH = 20
_CAPTURE = re.compile(r"<([a-zA-Z_]\w*)>", re.ASCII)
_PATH_STEP = re.compile(r'(?:^|\.)([^.\[\]"]+)|\.?\[\s*(?:(\d{1,9})|"([^"]*)")\s*\]')
# An expression that names the stream or the tag after another field, or that only skips three fields.
_RUNTIME_PREFIX = re.compile(
    r"(?: |\\s).*(?:std(?:out|err|\()|<stream>|<logtag>)"
    r"|^<(?:_|ts|time\w*)> <_> (?:F |<(?:_|flags?)> <\w+>$)"
    r"|^\^?(?:\\S\+(?: |\\s)){3}\(\?P?<\w+>\.[*+]\)\$?$"
)
_QUANTITY = re.compile(r"([\d.]+(?:[eE][+-]?\d+)?)([a-zA-Z]*)")


def parse_regex(text: str) -> str:
    compile_regex(text)
    return text


def parse_regexp_stage(text: str) -> Captures:
    groups = tuple((name.decode(), number) for name, number in compile_regex(text).groupindex.items())
    if not 0 < len(groups) <= compile_regex(text).groups <= _MAX_CAPTURES:
        raise ValueError(rf"it needs a named group such as (?P<status>\d+), and can have {_MAX_CAPTURES} groups")
    regex = f"(?-s){text}"
    return Captures(regex, groups, regex, bool(_RUNTIME_PREFIX.search(text)))


def parse_pattern_stage(text: str) -> Captures:
    """Translate a pattern. A capture ends at the next literal, or takes the rest of a line that lacks this literal."""
    literals, names = _split_pattern(text)
    labels = [name for name in names if name != "_"]
    if not labels:
        raise ValueError("it needs a named capture such as <status>")
    rest = ""
    for name, literal in reversed(list(zip(names, literals[1:], strict=True))):
        capture = ".*" if not literal else f"[^{re.escape(literal)}]*" if len(literal) == 1 else ".*?"
        ending = f"(?:{re.escape(literal)}{rest}|$)" if literal else ""
        rest = (capture if name == "_" else f"({capture})") + ending
    regex = parse_regex(f"(?s)^{re.escape(literals[0])}{rest}")
    groups = tuple((name, number) for number, name in enumerate(labels, 1))
    fit = "(?s)^" + ".*".join(map(re.escape, literals))
    return Captures(regex, groups, fit, bool(_RUNTIME_PREFIX.search(text)))


def parse_pattern_filter(text: str) -> str:
    """Return the regular expression for the lines that a pattern matches as a whole."""
    literals, names = _split_pattern(text)
    if set(names) - {"_"}:
        warn_of_extension("a named capture in a line filter")
    return parse_regex("(?s)^" + ".*".join(map(re.escape, literals)) + "$")


def _split_pattern(text: str) -> tuple[list[str], list[str]]:
    parts = _CAPTURE.split(text)
    literals, names = parts[::2], parts[1::2]
    if not all(literals[1:-1]) or len(names) > _MAX_CAPTURES:
        raise ValueError(f"it needs text between two captures, and can have {_MAX_CAPTURES} captures")
    return literals, names


def parse_json_path(text: str) -> JsonPath:
    steps = list(_PATH_STEP.finditer(text))
    if "".join(step[0] for step in steps) != text or not 0 < len(steps) <= _MAX_PATH_LENGTH:
        raise ValueError(f'write up to {_MAX_PATH_LENGTH} steps, as in request.headers["User-Agent"] or servers[0]')
    return tuple(int(step[2]) if step[2] else step[1] or step[3] for step in steps)


def parse_ip_range(text: str) -> IpRange:
    if "%" in text:
        raise ValueError("an address cannot have a zone")
    if "/" in text:
        network = ipaddress.ip_network(text, strict=False)
        return IpRange(str(network[0]), str(network[-1]))
    first, _, last = text.partition("-")
    return IpRange(str(ipaddress.ip_address(first.strip())), str(ipaddress.ip_address((last or first).strip())))


def parse_quantity(text: str) -> tuple[str, Unit]:
    """Read a number such as `1.5`, `2h45m` or `20KB`."""
    match = _QUANTITY.fullmatch(text)
    if match and (not match[2] or (match[2].lower() in BYTE_UNITS and match[2] != "m")):
        float(match[1])
        if match[2].startswith("m"):
            warn_of_extension("m for megabytes")
        return text, "bytes" if match[2] else "number"
    return str(parse_duration_ns(text)), "duration"


def parse_milliseconds(text: str) -> int:
    milliseconds, rest = divmod(parse_duration_ns(text), 10**6)
    if rest:
        raise ValueError("use whole milliseconds")
    return milliseconds
