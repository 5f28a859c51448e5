"""A check as users write it, in the checks file or in a request to the API."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Annotated, Any, Literal, Self, TypeAlias, get_args

from pydantic import AfterValidator, ConfigDict, Field, model_validator
from spanhouse_runtime.config_file import Keys, Problem, reject

from spanhouse_monitors.checks import values
from spanhouse_monitors.checks.schedule import check_time_zone, is_cron, parse_schedule
from spanhouse_monitors.checks.targets import parse_address, parse_host, parse_topic, parse_url

CheckType: TypeAlias = Literal["http", "tcp", "tls", "ping", "kafka_producer", "kafka_consumer", "heartbeat"]
TYPES: tuple[CheckType, ...] = get_args(CheckType)

_RUN_BY_AGENTS = tuple(name for name in TYPES if name != "heartbeat")
_KAFKA = ("kafka_producer", "kafka_consumer")
_WITH_TLS = ("http", "tcp", "tls", *_KAFKA)
_BODY_CONDITIONS = ("body", "body_excludes", "body_matches", "body_json")
# The keys that only some types have.
_TYPES_BY_KEY: dict[tuple[str, ...], tuple[str, ...]] = {
    **{(key,): _RUN_BY_AGENTS for key in ("interval", "timeout", "locations", "down_when", "reference")},
    ("expect", "within"): _RUN_BY_AGENTS,
    ("time_zone",): ("heartbeat",),
    ("grace",): ("heartbeat",),
    ("method",): ("http",),
    ("headers",): ("http",),
    ("body",): ("http",),
    ("follow_redirects",): ("http",),
    ("tls",): ("tcp", "tls", *_KAFKA),
    ("verify",): _WITH_TLS,
    ("ca_file",): _WITH_TLS,
    ("writes",): ("tcp",),
    ("group",): ("kafka_consumer",),
    ("expect", "status"): ("http",),
    **{("expect", key): ("http",) for key in _BODY_CONDITIONS},
    ("expect", "reads"): ("tcp",),
    ("expect", "lag"): ("kafka_consumer",),
    ("expect", "certificate"): _WITH_TLS,
}


class _Keys(Keys):
    model_config = ConfigDict(coerce_numbers_to_str=True, hide_input_in_errors=True)

    @model_validator(mode="before")
    @classmethod
    def _omit_nulls(cls, keys: object) -> object:
        """Treat null in JSON like a key without a value in a file."""
        return {key: value for key, value in keys.items() if value is not None} if isinstance(keys, dict) else keys

    @property
    def written(self) -> dict[str, Any]:
        """The keys that were written, with their values."""
        return {key: getattr(self, key) for key in self.model_fields_set}


class Expectations(_Keys):
    """What a run must observe to succeed. `certificate` is the time before the expiry at which a warning begins."""

    status: values.Statuses = ()
    body: values.Text | None = None
    body_excludes: values.Text | None = None
    body_matches: values.Regex | None = None
    body_json: values.JsonConditions = ()
    reads: values.Text | None = None
    within: values.Timeout | None = None
    lag: int | None = Field(default=None, ge=0, lt=2**63)
    certificate: values.Notice = 14 * 86_400_000


class Defaults(_Keys):
    """The keys that checks can inherit. Durations are milliseconds."""

    interval: values.Interval = 30_000
    timeout: values.Timeout = 10_000
    locations: values.Locations = ()
    down_when: values.Quorum = "majority"
    service: values.ShortText = ""
    labels: values.AlertLabels = Field(default_factory=dict)
    paused: bool = False
    headers: values.Headers = Field(default_factory=dict)
    follow_redirects: bool | None = None
    verify: bool = True
    ca_file: values.AgentPath = ""
    expect: Expectations = Field(default_factory=Expectations)

    @classmethod
    def hint_for(cls, key: str) -> str:
        return "; write it under `expect`" if key in Expectations.model_fields else super().hint_for(key)


class Definition(Defaults):
    """A check. Exactly one key, which is named after its type, has its target or the schedule of a heartbeat."""

    http: Annotated[values.Text, AfterValidator(parse_url)] = ""
    tcp: Annotated[str, AfterValidator(parse_address)] = ""
    tls: values.Tls = False
    ping: Annotated[str, AfterValidator(parse_host)] = ""
    kafka_producer: Annotated[str, AfterValidator(parse_topic)] = ""
    kafka_consumer: Annotated[str, AfterValidator(parse_topic)] = ""
    heartbeat: Annotated[values.ShortText, AfterValidator(parse_schedule)] = ""
    time_zone: Annotated[values.ShortText, AfterValidator(check_time_zone)] = ""
    grace: values.Grace | None = None
    public: bool = False
    reference: bool = False
    method: values.Method = ""
    body: values.Text = ""
    writes: values.Text = ""
    group: values.ShortText = ""

    @model_validator(mode="after")
    def _check_keys(self) -> Self:
        if len(types := self._types()) != 1:
            problem = f"it has {' and '.join(types)}" if types else "it has none"
            raise ValueError(f"a check needs exactly one target ({', '.join(TYPES)}), but {problem}")
        reject(self._problems())
        return self

    @property
    def type(self) -> CheckType:
        return self._types()[0]

    @property
    def target(self) -> str:
        return str(getattr(self, self.type))

    def inherit(self, defaults: Defaults) -> Self:
        """Return the definition with those defaults that its type has. Labels, headers and `expect` are merged."""
        inherited = {key: value for key, value in defaults.written.items() if self._has(key)}
        expected = {key: value for key, value in defaults.expect.written.items() if self._has("expect", key)}
        own_headers = {name.lower() for name in self.headers}
        headers = {name: text for name, text in inherited.get("headers", {}).items() if name.lower() not in own_headers}
        interval = self.written.get("interval", defaults.interval)
        merged = {
            "timeout": self.written.get("timeout", min(defaults.timeout, interval)),
            "labels": defaults.labels | self.labels,
            "headers": headers | self.headers,
            "expect": self.expect.model_copy(update=expected | self.expect.written),
        }
        return self.model_copy(update=inherited | self.written | merged)

    def quorum_problems(self) -> Iterator[Problem]:
        if isinstance(self.down_when, int) and 0 < len(set(self.locations)) < self.down_when:
            yield ("down_when",), f"the check has fewer than {self.down_when} locations, so it could never be down"

    def _types(self) -> list[CheckType]:
        return [name for name in TYPES if isinstance(target := getattr(self, name), str) and target]

    def _has(self, *path: str) -> bool:
        return self.type in _TYPES_BY_KEY.get(path, TYPES)

    def _problems(self) -> Iterator[Problem]:
        paths = [*((key,) for key in self.written), *(("expect", key) for key in self.expect.written)]
        for path in sorted(paths):
            if not self._has(*path):
                yield path, f"this key is for checks of the type {', '.join(_TYPES_BY_KEY[path])}, not {self.type}"
            elif path[-1] in ("verify", "ca_file", "certificate") and not (self.http or self.tls):
                yield path, "this key has no effect without `tls: true`"
        for key in ("http", "body", "writes"):
            if "${file:" in getattr(self, key):
                yield (key,), "only headers can refer to files"
        if self.heartbeat and self.time_zone and not is_cron(self.heartbeat):
            yield ("time_zone",), "this key has no effect with a period; it is for cron expressions"
        if self.type == "kafka_consumer" and not self.group:
            yield ("group",), "name the consumer group whose lag is checked"
        for key in _BODY_CONDITIONS:
            if self.method == "HEAD" and getattr(self.expect, key):
                yield ("expect", key), "the response to HEAD has no body"
        yield from self.quorum_problems()


class StoredDefinition(Definition):
    """A check of the API. It cannot refer to files, or users of the API could read any file of an agent."""

    @model_validator(mode="after")
    def _forbid_files(self) -> Self:
        paths: list[tuple[str, ...]] = [("headers", name) for name, text in self.headers.items() if "${" in text]
        paths += [("ca_file",)] if self.ca_file else []
        reject((path, "only checks in checks_file can refer to files of agents") for path in paths)
        return self

    def to_json(self) -> str:
        return self.model_dump_json(exclude_unset=True)
