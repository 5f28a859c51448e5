"""A check as users write it, in the checks file or in a request to the API."""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Annotated, Literal, Self

from pydantic import AfterValidator, Field, model_validator
from spanhouse_runtime.config_file import Location, Problem, reject
from spanhouse_runtime.type_aliases import literals

from spanhouse_monitors.checks import values
from spanhouse_monitors.checks.records import describe_invalid_record
from spanhouse_monitors.checks.schedule import check_time_zone, is_period, parse_schedule, split_time_zone
from spanhouse_monitors.checks.steps import BODY_CONDITIONS, CheckKeys, ResponseExpectations, Step, step_problems
from spanhouse_monitors.checks.targets import (
    is_address,
    parse_address,
    parse_dns_name,
    parse_host,
    parse_service,
    parse_topic,
    parse_url,
)

type CheckType = Literal["http", "tcp", "tls", "dns", "grpc", "ping", "kafka_producer", "kafka_consumer", "heartbeat"]
TYPES: tuple[CheckType, ...] = literals(CheckType)

_RUN_BY_AGENTS = tuple(name for name in TYPES if name != "heartbeat")
_KAFKA = ("kafka_producer", "kafka_consumer")
_WITH_TLS = ("http", "tcp", "tls", "grpc", *_KAFKA)
_TLS_KEYS = ("verify", "ca_file", "certificate", "client_certificate", "client_key", "starttls")
_STARTTLS_PORTS = {"smtp": 25, "imap": 143, "pop3": 110, "ftp": 21, "postgres": 5432}
# The keys that only some types have.
_TYPES_BY_KEY: dict[tuple[str, ...], tuple[str, ...]] = {
    **{(key,): _RUN_BY_AGENTS for key in ("interval", "timeout", "locations", "down_when", "reference")},
    ("expect", "within"): _RUN_BY_AGENTS,
    **{(key,): ("heartbeat",) for key in ("time_zone", "grace", "alert_after_failures", "post_only")},
    ("method",): ("http",),
    ("headers",): ("http", "grpc"),
    ("steps",): ("http",),
    ("body",): ("http",),
    ("follow_redirects",): ("http",),
    ("tls",): ("tcp", "tls", "grpc", *_KAFKA),
    ("verify",): _WITH_TLS,
    ("ca_file",): _WITH_TLS,
    ("client_certificate",): _WITH_TLS,
    ("client_key",): _WITH_TLS,
    ("proxy",): _WITH_TLS,
    ("starttls",): ("tcp", "tls"),
    ("record",): ("dns",),
    ("name_server",): ("dns",),
    ("writes",): ("tcp",),
    ("group",): ("kafka_consumer",),
    ("expect", "status"): ("http",),
    ("expect", "headers"): ("http",),
    **{("expect", key): ("http",) for key in BODY_CONDITIONS},
    ("expect", "records"): ("dns",),
    ("expect", "records_include"): ("dns",),
    ("expect", "reads"): ("tcp",),
    ("expect", "lag"): ("kafka_consumer",),
    ("expect", "certificate"): _WITH_TLS,
}


class Expectations(ResponseExpectations):
    """What a run must observe to succeed. `certificate` is the time before the expiry at which a warning begins."""

    records: values.Records = ()
    records_include: values.Records = ()
    reads: values.Text | None = None
    within: values.Timeout | None = None
    lag: int | None = Field(default=None, ge=0, lt=2**63)
    certificate: values.Notice = 14 * 86_400_000


class Defaults(CheckKeys):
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
    proxy: values.Proxy = ""
    expect: Expectations = Field(default_factory=Expectations)

    @classmethod
    def hint_for(cls, key: str) -> str:
        return "; write it under `expect`" if key in Expectations.model_fields else super().hint_for(key)


class Definition(Defaults):
    """A check. Exactly one key, which is named after its type, has its target or the schedule of a heartbeat."""

    http: Annotated[values.Text, AfterValidator(parse_url)] = ""
    tcp: Annotated[str, AfterValidator(parse_address)] = ""
    tls: values.Tls = False
    dns: Annotated[str, AfterValidator(parse_dns_name)] = ""
    grpc: Annotated[str, AfterValidator(parse_service)] = ""
    ping: Annotated[str, AfterValidator(parse_host)] = ""
    kafka_producer: Annotated[str, AfterValidator(parse_topic)] = ""
    kafka_consumer: Annotated[str, AfterValidator(parse_topic)] = ""
    heartbeat: Annotated[values.ShortText, AfterValidator(parse_schedule)] = ""
    time_zone: Annotated[values.ShortText, AfterValidator(check_time_zone)] = ""
    grace: values.Grace | None = None
    alert_after_failures: int = Field(default=1, ge=1, le=1000)
    post_only: bool = False
    public: bool = False
    reference: bool = False
    method: values.Method = ""
    body: values.Text = ""
    writes: values.Text = ""
    group: values.ShortText = ""
    record: values.Record | None = None
    name_server: Annotated[str, AfterValidator(partial(parse_address, default_port=53))] = ""
    starttls: Literal["smtp", "imap", "pop3", "ftp", "postgres"] | None = None
    client_certificate: values.Certificate = ""
    client_key: values.PrivateKey = ""
    steps: tuple[Step, ...] = Field(default=(), max_length=20)

    @model_validator(mode="before")
    @classmethod
    def _add_starttls_port(cls, keys: object) -> object:
        if (
            isinstance(keys, dict)
            and isinstance(target := keys.get("tls"), str)
            and target.lower() not in values.BOOLEANS
        ):
            with suppress(KeyError, ValueError):  # the validators of the keys report these
                return keys | {"tls": parse_address(target, _STARTTLS_PORTS[str(keys.get("starttls"))])}
        return keys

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

    @property
    def record_type(self) -> str:
        return self.record or ("PTR" if is_address(self.dns) else "A")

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
            elif path[-1] in _TLS_KEYS and not (self.http or self.tls):
                yield path, "this key has no effect without `tls: true`"
        for key in ("http", "body", "writes"):
            if "${file:" in getattr(self, key):
                yield (key,), "this key cannot refer to files; headers and the body of a step can"
        if self.time_zone and is_period(self.heartbeat):
            yield ("time_zone",), "this key has no effect with a period; it is for cron and calendar expressions"
        if self.time_zone and split_time_zone(self.heartbeat)[1] not in ("", self.time_zone):
            yield ("time_zone",), "the expression names another time zone"
        if self.type == "kafka_consumer" and not self.group:
            yield ("group",), "name the consumer group whose lag is checked"
        if self.client_key and not self.client_certificate:
            yield ("client_certificate",), "the key needs its certificate"
        if self.client_certificate and not (self.client_key or "${file:" in self.client_certificate):
            yield ("client_key",), "the certificate needs its private key"
        for key in ("method", "body"):
            if self.steps and getattr(self, key):
                yield (key,), "a check with steps sends only their requests; write this key in a step"
        yield from step_problems(self.steps)
        yield from self.expect.head_problems(self.method)
        yield from self._record_problems()
        yield from self.quorum_problems()

    def _record_problems(self) -> Iterator[Problem]:
        if is_address(self.dns) and self.record_type != "PTR":
            yield (
                ("dns",),
                "an address has only PTR records; write the name to look up, and its server as `name_server`",
            )
        for key in ("records", "records_include"):
            for index, text in enumerate(getattr(self.expect, key)):
                if problem := describe_invalid_record(self.record_type, text):
                    yield ("expect", key, index), problem


class StoredDefinition(Definition):
    """A check of the API. It cannot refer to files, or users of the API could read any file of an agent."""

    @model_validator(mode="after")
    def _forbid_files(self) -> Self:
        paths: list[Location] = [("headers", name) for name, text in self.headers.items() if "${" in text]
        paths += [("ca_file",)] if self.ca_file else []
        paths += [(key,) for key in ("proxy", "client_certificate", "client_key") if "${file:" in getattr(self, key)]
        for index, step in enumerate(self.steps):
            paths += [("steps", index, *path) for path, text in step.templates().items() if "${file:" in text]
        reject((path, "only checks in checks_file can refer to files of agents") for path in paths)
        return self
