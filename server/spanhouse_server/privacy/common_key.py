"""How processes without `privacy_key_file` agree on the key of masked credentials and received alerts.

Two collectors must give `mysql://al:[password]@db` the same suffix, or they would split its series. Without a key,
whoever sees the suffix could try passwords until one gives it.
"""

import asyncio
import hmac
import secrets
import time

from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.suffix_key import SuffixKey
from spanhouse_runtime.periodic import Job
from spanhouse_storage import QueryPool, Store, StoreUnavailable
from spanhouse_storage.backup.settings import KEY_DOCUMENT
from spanhouse_storage.rows import insert_rows, select_rows

_INTERVAL_SECONDS = 2.0
_SQL = "SELECT content FROM documents FINAL WHERE tenant = '' AND kind = {kind:String}"


def derive_group_key(members_key: str) -> SuffixKey:
    """Return the key of a failover group, whose members have separate stores."""
    return SuffixKey(hmac.digest(members_key.encode(), b"spanhouse privacy key", "sha256"))


class StoreKey:
    """Gives a policy the key of a ClickHouse server. The only process of an embedded engine keeps its own."""

    def __init__(self, store: Store, policy: PrivacyPolicy) -> None:
        self._store = store
        self._policy = policy
        self._job = Job("read the privacy key of the store", self._read)
        self._is_read = False

    async def load(self) -> None:
        if not self._store.is_embedded:
            self._is_read = await self._job.attempt()

    async def follow(self) -> None:
        """Load the key after a failure or a promotion. Runs until the task is cancelled."""
        while True:
            await asyncio.sleep(_INTERVAL_SECONDS)
            if not self._is_read:
                await self.load()

    async def _read(self) -> None:
        pool = self._store.queries
        self._policy.common_key = SuffixKey(await _select_key(pool) or await _create_key(pool))


async def _select_key(pool: QueryPool) -> bytes | None:
    rows = await select_rows(pool, _SQL, {"kind": KEY_DOCUMENT})
    return rows[0]["content"].encode() if rows else None


async def _create_key(pool: QueryPool) -> bytes:
    """Store a random key, and return that of the process that was first. ClickHouse drops the other inserts."""
    row = {"kind": KEY_DOCUMENT, "revision": 1, "updated": time.time_ns(), "content": secrets.token_hex(32)}
    for token in pool.layout.exclusive_tokens(KEY_DOCUMENT):
        await insert_rows(pool, "documents", [row], {"revision": "UInt64", "updated": "UInt64"}, token=token)
        if key := await _select_key(pool):
            return key
    raise StoreUnavailable("it is not visible yet; a replica may lag")
