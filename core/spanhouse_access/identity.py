"""Who sends a request."""

from dataclasses import dataclass, field
from typing import Literal

from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_access.roles import Grants

type Method = Literal["password", "provider", "token", "proxy", "certificate", "owner", "local", "anonymous"]
"""How a client was identified. owner: by its access to the data directory or to the store."""

OWNER_GRANTS = Grants.parse(["admin"])


@dataclass(frozen=True, slots=True)
class Identity:
    """A client with its roles. Names are unique only among clients with the same method.

    address: where the request came from. groups: those that a provider or proxy has named.
    token_hash: of the session or API token. why_not_local: why an anonymous client may not write.
    """

    name: str
    method: Method
    address: str = ""
    grants: Grants = field(default_factory=Grants)
    groups: tuple[str, ...] = ()
    token_hash: str = ""
    why_not_local: str = ""

    @property
    def is_known(self) -> bool:
        """Whether the client has shown who it is."""
        return self.method not in ("local", "anonymous")

    @property
    def default_tenant(self) -> str:
        """The tenant of requests that name none: the only one of the roles, otherwise `default`."""
        tenants = self.grants.tenants
        return (tenants.pop() if len(tenants) == 1 else None) or DEFAULT_TENANT
