"""Configuration of access control."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Network, IPv6Network
from pathlib import Path
from urllib.parse import urlsplit

from spanhouse_runtime.units import DAY_S

from spanhouse_access.roles import Grants


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderConfig:
    """An OpenID Connect provider. Without a secret, Spanhouse is a public client."""

    issuer: str
    client_id: str
    client_secret_file: Path | None = None
    groups_claim: str = "groups"

    @property
    def name(self) -> str:
        return urlsplit(self.issuer).hostname or self.issuer


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessConfig:
    """The options of access control. is_required: whether reading needs credentials. Durations are seconds."""

    is_required: bool = False
    public_url: str | None = None
    trusted_proxies: tuple[IPv4Network | IPv6Network, ...] = ()
    proxy_user_header: str | None = None
    proxy_groups_header: str | None = None
    group_roles: Mapping[str, Grants] = field(default_factory=dict)
    provider: ProviderConfig | None = None
    session_lifetime: float = 30 * DAY_S
    retention_audit: int = 365 * DAY_S
    store_flag: tuple[str, str] | None = None
    """The flag and value with which `spanhouse users` finds the store, unless it is the default one."""

    @property
    def path_prefix(self) -> str:
        """The path of `public_url`, such as `/spanhouse`, or an empty text."""
        return urlsplit(self.public_url or "").path.rstrip("/")
