"""The tables of access control in a store."""

from collections.abc import Callable

from prometheus_client import CollectorRegistry
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryLimits, Store

from spanhouse_access.audit.log import AuditLog
from spanhouse_access.config import AccessConfig
from spanhouse_access.credential_cache import CredentialCache
from spanhouse_access.metrics import AccessMetrics
from spanhouse_access.tokens import Tokens
from spanhouse_access.users import Users

_CLIENTS = 2


class Directory:
    """Users, tokens and the audit log. They have a pool of their own, so that no sign-in waits for slow queries."""

    def __init__(
        self,
        store: Store,
        config: AccessConfig,
        clock: Callable[[], int] = unix_milliseconds,
        registry: CollectorRegistry | None = None,
    ) -> None:
        self.config = config
        self.clock = clock
        self.metrics = AccessMetrics(registry or CollectorRegistry())
        self.pool = store.open_pool(_CLIENTS, QueryLimits(threads=1))
        self.users = Users(self.pool, clock, store)
        self.tokens = Tokens(self.pool, clock, store)
        self.audit = AuditLog(self.pool, clock)
        self.cache = CredentialCache(self.users, self.tokens, clock)
