"""Types of the values in a definition. Files have only strings, while JSON also has numbers and booleans."""

import re
from collections.abc import Callable
from pathlib import PurePosixPath, PureWindowsPath
from typing import Annotated, Literal

from pydantic import AfterValidator, BeforeValidator, Field, PlainValidator, WithJsonSchema
from spanhouse_runtime.config_file import Duration
from spanhouse_runtime.durations import parse_duration_ms

from spanhouse_monitors.checks.http_conditions import HEADER_NAME, check_regex, parse_header_condition, parse_source
from spanhouse_monitors.checks.json_condition import parse_json_condition
from spanhouse_monitors.checks.records import RecordType
from spanhouse_monitors.checks.targets import parse_address, parse_proxy

FILE_REFERENCE = re.compile(r"\$\{file:([^}]*)\}")
VALUE_REFERENCE = re.compile(r"\$\{(\w+)\}", re.ASCII)
MASK = "***"
type DownWhen = Literal["majority", "any", "all"] | int

BOOLEANS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}


def _check_name(name: str) -> str:
    """Return the name of a check if it can be a segment of a URL."""
    if not 0 < len(name) <= 200 or not name.isprintable() or "/" in name or name != name.strip() or not name.strip("."):
        raise ValueError("a name has 1 to 200 printable characters other than /, and no space at its start or end")
    return name


def _check_location(name: str) -> str:
    if not 0 < len(name) <= 255 or not name.isprintable():
        raise ValueError("expected 1 to 255 printable characters")
    return name


def status_range(text: str) -> tuple[int, int]:
    """Return the lowest and the highest status code that `200`, `2xx` or `200-299` stands for."""
    if re.fullmatch("[1-9][xX]{2}", text):
        return int(text[0]) * 100, int(text[0]) * 100 + 99
    match = re.fullmatch("([1-9][0-9]{2})(?: ?- ?([1-9][0-9]{2}))?", text)
    if match is None or match[1] > (match[2] or match[1]):
        raise ValueError(f"{text!r:.40} is not a status such as 200, 2xx or 200-299")
    return int(match[1]), int(match[2] or match[1])


def _as_list(value: object) -> object:
    """Accept a single item, and items that are separated by commas."""
    items = value if isinstance(value, list) else [value]
    if not all(isinstance(item, str | int) for item in items):
        return value
    return [part.strip() for item in items for part in str(item).split(",")]


def _check_status(text: str) -> str:
    status_range(text)
    return text


def _between(shortest: str, longest: str) -> AfterValidator:
    allowed = range(parse_duration_ms(shortest), parse_duration_ms(longest) + 1)

    def check(milliseconds: int) -> int:
        if milliseconds not in allowed:
            raise ValueError(f"it must be from {shortest} to {longest}")
        return milliseconds

    return AfterValidator(check)


def _parse_down_when(value: object) -> object:
    if value in ("majority", "any", "all"):
        return value
    if not re.fullmatch("[1-9][0-9]{0,3}", str(value)):
        raise ValueError("expected majority, any, all or a number of locations")
    return int(str(value))


def _parse_tls(value: object) -> bool | str:
    if not isinstance(value, str | bool):
        raise ValueError("expected true, false or HOST:PORT")
    text = str(value)
    return BOOLEANS[text.lower()] if text.lower() in BOOLEANS else parse_address(text, default_port=443)


def _check_token(text: str) -> str:
    if not HEADER_NAME.fullmatch(text):
        raise ValueError("expected one word of letters, digits and hyphens")
    return text


def _check_header_value(text: str) -> str:
    text = text.strip()
    if not text.replace("\t", " ").isprintable():
        raise ValueError("a header cannot contain line breaks or other control characters")
    if "${" in FILE_REFERENCE.sub("", text):
        raise ValueError("the only supported reference is ${file:/path/on/the/agent}")
    return _check_files(text)


def _check_step_header_value(text: str) -> str:
    _check_header_value(VALUE_REFERENCE.sub("value", text))
    return text.strip()


def _check_files(text: str) -> str:
    for path in FILE_REFERENCE.findall(text):
        _check_path(path)
    return text


def _check_path(path: str) -> str:
    if not path.isprintable() or not (PurePosixPath(path).is_absolute() or PureWindowsPath(path).is_absolute()):
        raise ValueError("the path must be absolute, because agents read the file on their own machines")
    return path


def _check_label_name(name: str) -> str:
    if not re.fullmatch("[a-zA-Z_][a-zA-Z0-9_]{0,199}", name) or name.startswith("__"):
        raise ValueError("the name of a label has letters, digits and _, and begins with a letter")
    if name in ("alertname", "check_name", "check_type"):
        raise ValueError("Spanhouse sets this label")
    return name


def _accepted_by(parse: Callable[[str], object]) -> AfterValidator:
    """Return a validator that keeps a text as it was written."""

    def check(text: str) -> str:
        parse(text)
        return text

    return AfterValidator(check)


def _or_file(parse: Callable[[str], str]) -> AfterValidator:
    """Return a validator that also accepts nothing, or a reference to a file that has the value."""

    def check(text: str) -> str:
        text = text.strip()
        return _check_files(text) if not text or FILE_REFERENCE.fullmatch(text) else parse(text)

    return AfterValidator(check)


def _check_pem(label: str, text: str) -> str:
    if "ENCRYPTED" in text:
        raise ValueError("a key with a password is not supported; `openssl pkey` removes the password")
    if not re.search(f"-----BEGIN [A-Z ]*{label}-----\r?\n", text) or "${" in text:
        raise ValueError(f"expected a {label.lower()} in PEM format, or ${{file:/path/on/the/agent}}")
    return text


def _check_certificate(text: str) -> str:
    if "PRIVATE KEY" in text:  # this key is not masked
        raise ValueError("write the private key under `client_key`")
    return _check_pem("CERTIFICATE", text)


def _check_key(text: str) -> str:
    return text if text == MASK else _check_pem("PRIVATE KEY", text)


def _check_value_name(name: str) -> str:
    if not VALUE_REFERENCE.fullmatch(f"${{{name}}}"):
        raise ValueError("the name of a value has letters, digits and _")
    return name


Name = Annotated[str, AfterValidator(_check_name)]
Text = Annotated[str, Field(max_length=65_536)]
ShortText = Annotated[str, Field(max_length=1000)]
Regex = Annotated[ShortText, AfterValidator(check_regex)]
JsonConditions = Annotated[tuple[Annotated[ShortText, _accepted_by(parse_json_condition)], ...], Field(max_length=100)]
HeaderConditions = Annotated[
    tuple[Annotated[ShortText, _accepted_by(parse_header_condition)], ...], Field(max_length=100)
]
Records = Annotated[tuple[Annotated[Text, AfterValidator(str.strip)], ...], Field(max_length=100)]
Record = Annotated[RecordType, BeforeValidator(lambda value: str(value).upper())]
Interval = Annotated[Duration, _between("1s", "1d")]
Timeout = Annotated[Duration, _between("1ms", "10m")]
Grace = Annotated[Duration, _between("1s", "366d")]
Notice = Annotated[Duration, _between("0s", "10y")]
Locations = Annotated[
    tuple[Annotated[str, AfterValidator(_check_location)], ...],
    Field(max_length=1000),
    BeforeValidator(_as_list, json_schema_input_type=str | list[str]),
]
Statuses = Annotated[
    tuple[Annotated[str, AfterValidator(_check_status)], ...],
    Field(max_length=1000),
    BeforeValidator(_as_list, json_schema_input_type=int | str | list[int | str]),
]
Quorum = Annotated[DownWhen, BeforeValidator(_parse_down_when)]
Tls = Annotated[bool | str, PlainValidator(_parse_tls), WithJsonSchema({"type": ["boolean", "string"]})]
Method = Annotated[str, AfterValidator(_check_token), AfterValidator(str.upper)]
Headers = Annotated[
    dict[Annotated[str, AfterValidator(_check_token)], Annotated[Text, AfterValidator(_check_header_value)]],
    Field(max_length=100),
]
StepHeaders = Annotated[
    dict[Annotated[str, AfterValidator(_check_token)], Annotated[Text, AfterValidator(_check_step_header_value)]],
    Field(max_length=100),
]
StepBody = Annotated[Text, AfterValidator(_check_files)]
Sources = Annotated[
    dict[Annotated[ShortText, AfterValidator(_check_value_name)], Annotated[ShortText, _accepted_by(parse_source)]],
    Field(max_length=100),
]
Proxy = Annotated[ShortText, _or_file(parse_proxy)]
Certificate = Annotated[Text, _or_file(_check_certificate)]
PrivateKey = Annotated[Text, _or_file(_check_key)]
AgentPath = Annotated[ShortText, AfterValidator(_check_path)]
AlertLabels = Annotated[dict[Annotated[str, AfterValidator(_check_label_name)], ShortText], Field(max_length=100)]
