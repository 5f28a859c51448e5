"""The saved privacy rules in a failover group. They need no primary, because every member receives data."""

import logging
from typing import Any

from spanhouse_alerting.standby.member import Entry, GroupMember
from spanhouse_collector.privacy.saved_rules import DOCUMENT_KIND, SavedRules
from spanhouse_runtime.periodic import Job
from spanhouse_storage import Store
from spanhouse_storage.rows import insert_rows

from spanhouse_server.privacy.endpoints import DOCUMENT_ID

logger = logging.getLogger("spanhouse")

_TOPIC = "privacy rules"
_NEVER = 2**63 - 1
_SECONDS = 1.0


class SharedRules:
    """Gives all members the rules of each tenant that were saved last."""

    def __init__(self, store: Store, saved_rules: SavedRules, group: GroupMember) -> None:
        self._pool = store.queries
        self._saved_rules = saved_rules
        self._group = group
        self._revisions = {tenant: row["revision"] for tenant, row in saved_rules.rows.items()}

    async def run(self) -> None:
        for tenant, row in self._saved_rules.rows.items():
            self._group.share(Entry(_TOPIC, tenant, row["updated"], _NEVER, row["content"]))
        await Job("share the saved privacy rules", self._exchange).repeat(_SECONDS)

    async def _exchange(self) -> None:
        await self._saved_rules.refresh()
        rows = self._saved_rules.rows
        for tenant, row in rows.items():
            if row["revision"] != self._revisions.get(tenant):
                self._share_edit(tenant, row)
        for tenant, entry in list(self._group.entries(_TOPIC).items()):
            if tenant not in rows or rows[tenant]["content"] != entry.value:
                await self._store(entry)

    def _share_edit(self, tenant: str, row: dict[str, Any]) -> None:
        known = self._group.entries(_TOPIC).get(tenant)
        version = max(row["updated"], known.version + 1 if known else 0)  # the clock of another member may be ahead
        self._group.share(Entry(_TOPIC, tenant, version, _NEVER, row["content"]))
        self._revisions[tenant] = row["revision"]

    async def _store(self, entry: Entry) -> None:
        revision = self._revisions.get(entry.key, 0) + 1
        row = {"tenant": entry.key, "kind": DOCUMENT_KIND, "id": DOCUMENT_ID, "content": entry.value}
        versions = {"revision": revision, "updated": entry.version}
        await insert_rows(self._pool, "documents", [row | versions], dict.fromkeys(versions, "UInt64"))
        await self._saved_rules.refresh()
        if self._saved_rules.rows.get(entry.key, {}).get("content") == entry.value:  # else a user was faster
            self._revisions[entry.key] = revision
            logger.info("another member has changed the saved privacy rules", extra={"tenant": entry.key})
