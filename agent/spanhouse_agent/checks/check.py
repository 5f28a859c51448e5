"""A check as a collector assigns it. Collectors validate checks and fill in their defaults."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields
from typing import Any, Self
from urllib.parse import urlsplit

_SUCCESS = ((200, 399),)


@dataclass(frozen=True, slots=True, kw_only=True)
class Expectations:
    """What a response must have for a check to pass.

    status: ranges that include both ends.
    body: a part of the response.
    reads: the start of the response.
    """

    status: Sequence[Sequence[int]] = _SUCCESS
    body: str = ""
    body_excludes: str = ""
    body_matches: str = ""
    body_json: Sequence[Mapping[str, Any]] = ()
    headers: Sequence[Mapping[str, str]] = ()
    records: Sequence[str] | None = None
    records_include: Sequence[str] = ()
    reads: str = ""
    within_ms: float | None = None
    lag: int | None = None

    @property
    def needs_body(self) -> bool:
        return bool(self.body or self.body_excludes or self.body_matches or self.body_json)


@dataclass(frozen=True, slots=True, kw_only=True)
class Check:
    """A check as the agent runs it.

    offset_ms: of the runs within the interval.
    peer: the id of the agent that this check watches.
    steps: requests whose targets are relative to that of the check.
    extract: the values that a step passes on.
    """

    name: str
    type: str = ""
    target: str = ""
    interval_ms: int = 30_000
    timeout_ms: int = 10_000
    offset_ms: int = 0
    service: str = ""
    reference: bool = False
    peer: str = ""
    fingerprint: int = 0  # tells the collector which definition a result is about
    digest: int = 0  # of all other fields, which tells the collector whether the agent is synchronized
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    body: str = ""
    follow_redirects: bool = True
    tls: bool = False
    verify: bool = True
    ca_file: str = ""
    writes: str = ""
    group: str = ""
    record: str = "A"
    name_server: str = ""
    starttls: str = ""
    proxy: str = ""
    client_certificate: str = ""
    client_key: str = field(default="", repr=False)
    steps: Sequence[Check] = ()
    extract: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    expect: Expectations = Expectations()

    @classmethod
    def parse(cls, document: Mapping[str, Any]) -> Self:
        """Read a check, without the fields that only newer agents know. Raise ValueError if it cannot be scheduled."""
        try:
            expect = Expectations(**_known_fields(Expectations, document.get("expect") or {}))
            steps = tuple(map(cls.parse, document.get("steps") or ()))
            values: dict[str, Any] = _known_fields(cls, document) | {"expect": expect, "steps": steps}
            check = cls(**values)
            if not min(check.interval_ms, check.timeout_ms, check.offset_ms + 1) > 0:
                raise ValueError("its interval and timeout must be above 0")
        except (TypeError, AttributeError) as error:
            raise ValueError(str(error)) from None
        return check

    @property
    def public_target(self) -> str:
        """The target without the parts of a URL that may contain secrets."""
        try:
            url = urlsplit(self.target)
        except ValueError:
            return ""
        return f"{url.scheme}://{url.netloc.rpartition('@')[2]}{url.path}" if url.netloc else self.target

    def next_due(self, now: int) -> int:
        """Return the time of the first run after `now`, both in unix nanoseconds."""
        interval, offset = int(self.interval_ms * 1_000_000), int(self.offset_ms * 1_000_000)
        return now - (now - offset) % interval + interval


def _known_fields(model: Any, document: Mapping[str, Any]) -> dict[str, Any]:
    return {each.name: value for each in fields(model) if (value := document.get(each.name)) is not None}
