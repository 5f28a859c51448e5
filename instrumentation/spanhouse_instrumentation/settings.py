"""Options of the instrumentation, in addition to OpenTelemetry's OTEL_ variables.

Each field of `Settings` is the environment variable SPANHOUSE_OTEL_<NAME>. An invalid value is logged once and
ignored: a program never fails because of its telemetry.
"""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from functools import partial
from typing import Any, NamedTuple

from spanhouse_instrumentation.durations import parse_duration_s
from spanhouse_instrumentation.errors import warn_once
from spanhouse_instrumentation.otel_variables import EXPORTER_VARIABLE, read_variable

PREFIX = "SPANHOUSE_OTEL_"
# Variables with this prefix that are not options: a process sets them for its children, and tests for a process.
_INTERNAL_VARIABLES = frozenset({f"{PREFIX}BEGINNING", f"{PREFIX}CONTAIN", f"{PREFIX}PARENT_SERVICE"})
_BOOLEANS = {"true": True, "1": True, "on": True, "false": False, "0": False, "off": False}
_SIZE_UNITS = {"": 1, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}
_TRUST = {name: name for name in ("trust", "link", "ignore")}


def split_list(value: str) -> tuple[str, ...]:
    """Split a string at its commas; return the parts without surrounding spaces and without empty parts."""
    return tuple(part.strip() for part in value.split(",") if part.strip())


def _parse_positive(value: str) -> float:
    if (number := float(value)) > 0:
        return number
    raise ValueError(value)


def _parse_choice(choices: Mapping[str, Any], value: str) -> Any:
    return choices[value.strip().lower()]


def _parse_size(value: str) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*([a-z]*)", value.strip().lower())
    if match is None:
        raise ValueError(value)
    return float(match[1]) * _SIZE_UNITS[match[2]]


class OptionType(NamedTuple):
    """The type of an option in an environment variable."""

    parse: Callable[[str], Any]  # raises ValueError or KeyError for an invalid text
    allowed: str  # description of valid values


TEXT = OptionType(str, "any text")
LIST = OptionType(split_list, "values separated by commas")
BOOLEAN = OptionType(partial(_parse_choice, _BOOLEANS), "`true` or `false`")
SWITCH = OptionType(partial(_parse_choice, _BOOLEANS | {"auto": None}), "`true`, `false` or `auto`")
SIZE = OptionType(_parse_size, "a size, such as `64MiB`")
DURATION = OptionType(parse_duration_s, "a duration, such as `2s` or `1d`")
POSITIVE = OptionType(_parse_positive, "a number above 0")
TRUST = OptionType(partial(_parse_choice, _TRUST), "`trust`, `link` or `ignore`")


def _default_spool_directory() -> str:
    try:
        directory = tempfile.gettempdir()
    except OSError:  # no directory is writable, which matters only when spans have to be spooled
        directory = "/tmp"  # noqa: S108
    return f"{directory}/spanhouse-spool-{os.getuid() if hasattr(os, 'getuid') else 0}"


def _is_other_variable(name: str) -> bool:
    return name in _INTERNAL_VARIABLES or bool(EXPORTER_VARIABLE.fullmatch(name.removeprefix("SPANHOUSE_")))


def _option(default: str, option_type: OptionType, description: str) -> Any:
    metadata = {"type": option_type, "default": default, "description": description}
    return field(default=option_type.parse(default), metadata=metadata)


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """The options of the instrumentation in this process."""

    enabled: bool = _option(
        "false", BOOLEAN, "Instrument programs that are started without `spanhouse-run`; needs `--install-pth`."
    )
    asgi_message_spans: bool = _option(
        "false", BOOLEAN, "Create a span for each `send` and `receive` of an ASGI application."
    )
    command_spans: bool = _option(
        "false", BOOLEAN, "Create spans for click commands. A server's requests all join the trace of its command."
    )
    node_id: str = _option("", TEXT, "Resource attribute `spanhouse.node.id`; detected if not set.")
    region: str = _option("", TEXT, "Resource attribute `cloud.region`.")
    zone: str = _option("", TEXT, "Resource attribute `cloud.availability_zone`.")
    fallback_endpoints: tuple[str, ...] = _option(
        "", LIST, "Base URLs to use while the main endpoint is unavailable, in order of preference."
    )
    spool: bool = _option("true", BOOLEAN, "Store spans, metrics and logs on disk while no endpoint is available.")
    spool_dir: str = _option(
        _default_spool_directory(), TEXT, "Directory for this data. Several processes can share it."
    )
    spool_bytes: float = _option(
        "64MiB",
        SIZE,
        "Maximum size of the spans on disk. Metrics and logs each get another quarter. The oldest are dropped first.",
    )
    spool_age: float = _option("1d", DURATION, "Maximum age of data on disk.")
    spans_file: str = _option(
        "", TEXT, "File to which all spans are appended as OTLP's JSON lines; `--spans-file` empties it first."
    )
    exit_timeout: float = _option(
        "2s", DURATION, "Maximum time that a program waits for its last telemetry when it exits."
    )
    privacy_rules: str = _option("", TEXT, "YAML file with rules for attributes, or the rules themselves.")
    privacy_defaults: bool = _option(
        "true", BOOLEAN, "Never send user ids, client addresses, credentials and SQL literals, and scrub log messages."
    )
    privacy_key: str = _option("", TEXT, "File with the key for hashes; created for this user if not set.")
    private_hosts: tuple[str, ...] = _option(
        "", LIST, "Domains and networks that count as private, and so get the baggage that privacy rules remove."
    )
    noise: str = _option("", TEXT, "YAML file with the counters that get noise, or these rules themselves.")
    sampling_target: float = _option("10", POSITIVE, "Traces per second and route that the adaptive sampler keeps.")
    sampling_outcomes: bool = _option(
        "true", BOOLEAN, "Keep additional traces of errors and slow requests, at most as many again."
    )
    sampling_url: str = _option("", TEXT, "URL of the sampling strategies; `/sampling` of the endpoint if not set.")
    profile_after: float = _option(
        "0", DURATION, "Sample the stacks of spans that run longer than this. `0` is off; `--profile` sets `100ms`."
    )
    packages: tuple[str, ...] = _option(
        "", LIST, "Import names of installed packages that count as the program's own code, for jobs and stacks."
    )
    find_jobs: bool | None = _option(
        "auto", SWITCH, "Trace the functions that any library calls as jobs. `auto` does so only for workers."
    )
    peer_trust: str = _option("link", TRUST, "How to use the trace context of unknown peers.")

    @classmethod
    def read(cls, environment: Mapping[str, str]) -> Settings:
        """Read the options of the instrumentation from environment variables; an empty variable counts as not set."""
        options = {PREFIX + option.name.upper(): option for option in fields(cls)}
        for name in environment:
            if name.startswith(PREFIX) and name not in options and not _is_other_variable(name):
                from difflib import get_close_matches  # rarely needed, and slow to import

                suggestions = "".join(f"; did you mean {option}?" for option in get_close_matches(name, options, 1))
                warn_once(f"{name} is ignored: there is no such option{suggestions}")
        values: dict[str, Any] = {
            option.name: read_variable(environment, name, option.default, *option.metadata["type"])
            for name, option in options.items()
        }
        return cls(**values)
