"""Types of configuration options, which parse, check and format their values."""

import re
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import SplitResult, urlsplit

from spanhouse_runtime.durations import parse_duration_s
from spanhouse_runtime.tenant import tenant_of
from spanhouse_runtime.units import format_duration_s, format_size, parse_size

from spanhouse_server.configuration.address import Address, Addresses


@dataclass(frozen=True, slots=True)
class OptionType:
    """The type of a configuration option.

    metavar: placeholder in the help, such as `SIZE`. syntax: description of valid values, for error messages and
    documentation. parse: converts text to a value, and raises ValueError for invalid text. format: converts a value to
    text that `parse` accepts.
    """

    metavar: str
    syntax: str
    parse: Callable[[str], Any]
    format: Callable[[Any], str] = lambda value: "" if value is None else str(value)


# Text and words

_TRUE = ("true", "yes", "on", "1")
_NO_VARIABLES = "variables such as ${HOME} are not replaced"


def _parse_secret(text: str) -> str:
    if text.startswith("${") and text.endswith("}"):
        raise ValueError("a variable")
    return text


def _parse_text(text: str) -> str:
    if not text.strip():
        raise ValueError("empty")
    return _parse_secret(text.strip())


def _parse_word(words: Collection[str], text: str) -> str:
    word = text.strip().lower()
    if word not in words:
        raise ValueError("not one of the words")
    return word


def choice(*words: str) -> OptionType:
    syntax = f"{', '.join(words[:-1])} or {words[-1]}"
    return OptionType("|".join(words), syntax, partial(_parse_word, words))


TEXT = OptionType("NAME", f"text that is not empty; {_NO_VARIABLES}", _parse_text)
# It is never printed. Spaces at the beginning and end belong to the value.
TENANT = OptionType("TENANT", "the name of a tenant: up to 64 letters, digits, '_', '.' and '-'", tenant_of)
SECRET = OptionType("SECRET", f"text; {_NO_VARIABLES}", _parse_secret, lambda value: "********" if value else "")
SWITCH = OptionType(
    "BOOLEAN",
    "true or false (or yes, no, on, off, 1, 0)",
    lambda text: _parse_word((*_TRUE, "false", "no", "off", "0"), text) in _TRUE,
    lambda value: str(value).lower(),
)

# Paths

# A reference to a variable: `$NAME` as a whole part of a path, or `${NAME}` anywhere.
_VARIABLE = re.compile(r"(^|/)\$\w+(/|$)|\$\{")
_PATH_NOTES = f"~ is the home directory, {_NO_VARIABLES}"


def _parse_path(text: str) -> Path:
    if not text.strip():
        raise ValueError("empty")
    path = Path(text.strip()).expanduser().absolute()
    if _VARIABLE.search(text) and not path.exists():
        raise ValueError("a path with a variable")
    return path


def _require_access(path: Path) -> None:
    """Raise OSError if a path cannot be examined. From Python 3.14, `exists` and `is_dir` hide such errors."""
    with suppress(FileNotFoundError, NotADirectoryError):
        path.stat()


def _parse_directory(text: str) -> Path:
    path = _parse_path(text)
    _require_access(path)
    if path.exists() and not path.is_dir():
        raise ValueError("not a directory")
    return path


def _parse_file(text: str) -> Path:
    path = _parse_path(text)
    _require_access(path)
    if path.is_dir():
        raise ValueError("a directory")
    return path


def _parse_readable_file(text: str) -> Path:
    path = _parse_path(text)
    try:
        path.open("rb").close()
    except OSError as error:
        raise ValueError("not a readable file") from error
    return path


DIRECTORY = OptionType("DIR", f"the path of a directory that exists or can be created; {_PATH_NOTES}", _parse_directory)
FILE = OptionType("FILE", f"the path of a file that exists or can be created; {_PATH_NOTES}", _parse_file)
READABLE_FILE = OptionType("FILE", f"the path of a file that this user can read; {_PATH_NOTES}", _parse_readable_file)

# Numbers

_DIGITS = re.compile("[0-9]{1,18}")
_FOREVER = "forever"


def _require_range[Number: (int, float)](value: Number, minimum: Number, maximum: Number | None) -> Number:
    if value < minimum or (maximum is not None and value > maximum):
        raise ValueError("out of range")
    return value


def count(minimum: int, maximum: int | None = None) -> OptionType:
    def parse(text: str) -> int:
        if not _DIGITS.fullmatch(text.strip()):  # int() also accepts 1_000, +5 and the digits of other scripts
            raise ValueError("not a number")
        return _require_range(int(text), minimum, maximum)

    limits = f"{minimum} {'upwards' if maximum is None else f'to {maximum}'}"
    return OptionType("NUMBER", f"a whole number from {limits}", parse)


def size(minimum: int, maximum: int = 1 << 50) -> OptionType:
    """Return the type of options for a size such as `64MiB`. Values and limits are in bytes."""
    limits = f"{format_size(minimum)} to {format_size(maximum)}"
    syntax = f"a size from {limits}, such as 64MiB, 1.5GB or 1048576 (bytes)"
    return OptionType("SIZE", syntax, lambda text: _require_range(parse_size(text), minimum, maximum), format_size)


def size_or_off(minimum: int) -> OptionType:
    """Return the type of options for a size in bytes, or None for `off`, which YAML reads as `false`."""
    limited = size(minimum)
    return OptionType(
        "SIZE",
        f"off, or {limited.syntax}",
        lambda text: None if text.strip().lower() in ("off", "false", "0") else limited.parse(text),
        lambda value: "off" if value is None else format_size(value),
    )


def size_or_share(minimum: int) -> OptionType:
    """Return the type of options for a size as in `size_or_off`, or for a share of a disk, which is a float."""
    absolute = size_or_off(minimum)

    def parse(text: str) -> Any:
        percent = text.strip()
        return count(1, 100).parse(percent[:-1]) / 100 if percent.endswith("%") else absolute.parse(text)

    return OptionType(
        "SIZE",
        f"1% to 100% of the disk, {absolute.syntax}",
        parse,
        lambda value: f"{value:.0%}" if isinstance(value, float) else absolute.format(value),
    )


def duration(
    minimum: float,
    maximum: float,
    *,
    allow_forever: bool = False,
    metavar: str = "DURATION",
    examples: str = "500ms, 1.5s or 1m30s",
    parse_seconds: Callable[[str], float] = parse_duration_s,
) -> OptionType:
    """Return the type of options for a duration such as `500ms`. The value is in seconds, or None for `forever`."""

    def parse(text: str) -> float | None:
        if allow_forever and text.strip().lower() == _FOREVER:
            return None
        return _require_range(parse_seconds(text), minimum, maximum)

    limits = f"{format_duration_s(minimum)} to {format_duration_s(maximum)}"
    syntax = f"a time from {limits} with its unit, such as {examples}{f', or {_FOREVER}' if allow_forever else ''}"
    no_value = _FOREVER if allow_forever else ""
    return OptionType(metavar, syntax, parse, lambda value: no_value if value is None else format_duration_s(value))


# For the age of data, such as `30d`. The value is a whole number of seconds.
age = partial(
    duration,
    metavar="AGE",
    examples="36h, 30d or 2w",
    parse_seconds=lambda text: round(parse_duration_s(text)),
)


# Addresses and names

_ORIGIN = re.compile(r"https?://(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(:[0-9]{1,5})?")
_HOST_NAME = re.compile(r"(\*\.)?[a-z0-9_]([a-z0-9._-]{0,251}[a-z0-9])?", re.IGNORECASE)
_TCP_SYNTAX = "HOST:PORT, such as 127.0.0.1:4318 or [::1]:4318; 0.0.0.0 is every interface, port 0 any free port"


def _parse_list(item: re.Pattern[str], text: str) -> tuple[str, ...]:
    items = tuple(part.strip() for part in text.split(","))
    if not all(item.fullmatch(part) for part in items):
        raise ValueError("not a valid list")
    return items


def _split_url(text: str) -> SplitResult:
    url = urlsplit(text)
    if url.scheme not in ("http", "https") or not url.hostname:
        raise ValueError("not an HTTP URL")
    if url.username or url.password or url.query or url.fragment:
        raise ValueError("a URL with credentials, a query or a fragment")
    _ = url.port  # raises ValueError for an invalid port
    return url


def _parse_url(text: str) -> str:
    _split_url(text.strip())
    return text.strip().rstrip("/")


def _parse_store(text: str) -> str:
    if text != "embedded" and _split_url(text).path.strip("/"):
        raise ValueError("a URL with a path")
    return text.rstrip("/")


# The state of the fleet reveals some of these metrics, and the others are not points.
_UNPROTECTABLE = re.compile(r"system\.(cpu|memory|filesystem)\..*|(check|fleet|rollup)\..*|service\.(duration|errors)")


def _parse_noise(text: str) -> tuple[tuple[str, float, float], ...]:
    rules = {}
    for rule in text.replace(",", " ").split():
        metric, _, numbers = rule.partition("=")
        epsilon, bound = map(float, numbers.split(":"))
        if not metric or "*" in metric or metric in rules or _UNPROTECTABLE.fullmatch(metric):
            raise ValueError("not a metric that noise can protect")
        if not (0.001 <= epsilon <= 100 and 0 < bound <= 1e18):
            raise ValueError("out of range")
        rules[metric] = metric, epsilon, bound
    return tuple(rules.values())


def _parse_period(text: str) -> float:
    if (seconds := parse_duration_s(text)) / 60 not in (1, 2, 3, 4, 5, 6, 10, 12, 15):
        raise ValueError("not a period")
    return seconds


def _parse_grouping(text: str) -> tuple[str, ...]:
    names = tuple(text.replace(",", " ").split())
    if not names or "*" in text or "service" in names:
        raise ValueError("not names of attributes")
    return names


PERIOD = OptionType(
    "DURATION",
    "1m, 2m, 3m, 4m, 5m, 6m, 10m, 12m or 15m, because periods are whole minutes that divide an hour",
    _parse_period,
    format_duration_s,
)
GROUPING = OptionType(
    "NAMES",
    "exact names of attributes separated by commas or spaces, such as default,queue.name; default stands for the"
    " built-in list, and the service is service.name",
    _parse_grouping,
    ",".join,
)
NOISE = OptionType(
    "RULES",
    "METRIC=EPSILON:MAX separated by commas, such as orders.placed=1:20. EPSILON is from 0.001 to 100, and MAX above 0."
    " METRIC is an exact name, and none of system.cpu.*, system.memory.*, system.filesystem.*, check.*, fleet.*,"
    " rollup.*, service.duration and service.errors",
    _parse_noise,
    lambda rules: ",".join(f"{metric}={epsilon}:{bound}" for metric, epsilon, bound in rules),
)
TCP_ADDRESS = OptionType("HOST:PORT", _TCP_SYNTAX, Address.parse)
ADDRESSES = OptionType(
    "HOST:PORT|unix:PATH",
    f"{_TCP_SYNTAX}; or unix:PATH with at most 107 bytes of path; commas separate several",
    Addresses.parse,
)
ORIGINS = OptionType(
    "ORIGINS",
    "origins separated by commas, such as https://shop.example,http://localhost:3000, or *",
    lambda text: ("*",) if text.strip() == "*" else _parse_list(_ORIGIN, text),
    ",".join,
)
HOST_NAMES = OptionType(
    "NAMES",
    "host names separated by commas, such as traces.example.com,*.shop.example",
    partial(_parse_list, _HOST_NAME),
    ",".join,
)
HTTP_URL = OptionType("URL", "http[s]://HOST[:PORT][/PATH], such as http://127.0.0.1:4318", _parse_url)
HTTP_URLS = OptionType(
    "URLS",
    "URLs separated by commas or spaces, such as https://a.example:4318,https://b.example:4318",
    lambda text: tuple(map(_parse_url, text.replace(",", " ").split())),
    ",".join,
)
METRIC_PATTERNS = OptionType(
    "NAMES",
    "names of metrics separated by commas or spaces, in which * stands for any text",
    lambda text: tuple(text.replace(",", " ").split()),
    ",".join,
)
CLICKHOUSE_STORE = OptionType(
    "embedded|URL",
    "embedded, or http[s]://HOST[:PORT] of a ClickHouse server (user and database are separate options)",
    _parse_store,
)
