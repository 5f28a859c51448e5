"""The file of the option `checks_file`."""

from __future__ import annotations

from typing import Annotated, Any, Self

from pydantic import AfterValidator, Field, field_validator, model_validator
from spanhouse_alerting.files.alerting_file import TenantName
from spanhouse_alerting.files.documents import Section, reject
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.definition import Defaults, Definition
from spanhouse_monitors.checks.targets import join_address, parse_host, parse_port
from spanhouse_monitors.checks.values import Interval, Name, Timeout


def _parse_method(text: str) -> str:
    kind, _, port = text.partition(":")
    if text != "ping" and (kind != "tcp" or not port):
        raise ValueError("expected ping or tcp:PORT")
    return f"tcp:{parse_port(port.strip())}" if port else text


class Peers(Section):
    """How agents watch one another. watchers: of each agent."""

    watchers: int = Field(3, ge=0, le=20)
    by: Annotated[str, AfterValidator(_parse_method)] = "ping"
    interval: Interval = 30_000
    timeout: Timeout = 5000

    def for_agent(self, peer: str, host: str) -> dict[str, Any]:
        """Return the check with which an agent watches a peer. Raises ValueError if the host is invalid."""
        kind, _, port = self.by.partition(":")
        target = join_address(parse_host(host), int(port)) if port else host
        defaults = Defaults.model_construct(interval=self.interval, timeout=self.timeout)
        # Other names have no slash.
        check = Check.define(f"peer/{peer}", Definition.model_validate({kind: target}), defaults=defaults)
        return check.for_agent() | {"peer": peer}


class TenantSection(Section):
    """The checks of one tenant. Without `peers`, its agents do not watch one another."""

    defaults: Defaults = Field(default_factory=Defaults)
    checks: dict[Name, Definition] = Field(default_factory=dict)
    peers: Peers | None = None

    @field_validator("checks", mode="before")
    @classmethod
    def _explain_lists(cls, checks: object) -> object:
        if isinstance(checks, list) and checks:
            raise ValueError("write each check under its name, not in a list: `shop: {http: https://shop.example}`")
        return checks or {}

    @model_validator(mode="after")
    def _check_inherited_keys(self) -> Self:
        reject(
            (("checks", name, *path), reason)
            for name, definition in self.checks.items()
            for path, reason in definition.inherit(self.defaults).quorum_problems()
        )
        return self

    def define_checks(self) -> dict[str, Check]:
        return {name: Check.define(name, keys, "file", self.defaults) for name, keys in self.checks.items()}


class ChecksFile(TenantSection):
    """The checks of all tenants. The keys at the top level apply only to the tenant `default`."""

    tenants: dict[TenantName, TenantSection] = Field(default_factory=dict)

    @model_validator(mode="after")
    def _check_default_tenant(self) -> Self:
        if DEFAULT_TENANT in self.tenants:
            reject([(("tenants", DEFAULT_TENANT), "write the checks of this tenant at the top level")])
        return self

    @property
    def sections(self) -> dict[str, TenantSection]:
        return {DEFAULT_TENANT: self, **self.tenants}
