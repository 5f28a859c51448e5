"""The file of the option `checks_file`."""

from functools import cached_property
from typing import Annotated, Any, Self

from pydantic import AfterValidator, Field, field_validator, model_validator
from spanhouse_alerting.configuration.alerting_file import TenantName
from spanhouse_runtime.config_file import Keys, reject
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.checks.check import Check, offset_of
from spanhouse_monitors.checks.definition import Defaults, Definition
from spanhouse_monitors.checks.targets import join_address, parse_port
from spanhouse_monitors.checks.values import Interval, Name, Timeout


def _parse_method(text: str) -> str:
    kind, _, port = text.partition(":")
    if text != "ping" and (kind != "tcp" or not port):
        raise ValueError("expected ping or tcp:PORT")
    return f"tcp:{parse_port(port.strip())}" if port else text


class Peers(Keys):
    """How agents watch one another. watchers: of each agent."""

    watchers: int = Field(3, ge=0, le=20)
    by: Annotated[str, AfterValidator(_parse_method)] = "ping"
    interval: Interval = 30_000
    timeout: Timeout = 5000

    @property
    def needs(self) -> frozenset[str]:
        """The capabilities that an agent needs to watch others."""
        return frozenset([self._template["type"]])

    def for_agent(self, peer: str, host: str) -> dict[str, Any]:
        """Return the check with which an agent watches a peer. host: a result of `parse_host`."""
        port = self.by.partition(":")[2]
        name = f"peer/{peer}"  # other names have no slash
        target = join_address(host, int(port)) if port else host
        return self._template | {
            "name": name,
            "peer": peer,
            "target": target,
            "offset_ms": offset_of(name, self.interval),
        }

    @cached_property
    def _template(self) -> dict[str, Any]:
        definition = Definition(ping="peer") if self.by == "ping" else Definition(tcp="peer:1")
        defaults = Defaults.model_construct(interval=self.interval, timeout=self.timeout)
        return Check.define("peer", definition, defaults=defaults).for_agent()


class TenantSection(Keys):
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
