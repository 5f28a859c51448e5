"""A member's copy of the group's configuration. The records are in their usual tables, and so is their encryption."""

import json
from dataclasses import astuple

from spanhouse_alerting.service import Alerting
from spanhouse_alerting.standby.member import Changes, Records
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import Store
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_monitors.checks.catalogue import CHECK_KIND, Catalogue
from spanhouse_monitors.primary.replication import Version

# It belongs to no tenant.
_DOCUMENT = {"tenant": "", "kind": "group", "id": "version"}
_SQL = "SELECT revision, content FROM documents FINAL WHERE tenant = '' AND kind = 'group' AND id = 'version'"


class StoredConfiguration:
    """Calls must not overlap, and raise StoreError."""

    def __init__(self, store: Store, catalogue: Catalogue, alerting: Alerting) -> None:
        self._pool = store.queries
        self._catalogue = catalogue
        self._alerting = alerting
        self._revision = 0

    async def read(self) -> tuple[Version | None, Records, int]:
        """Return the version, unless this store has never had one, the records, and how many the version had."""
        rows = await select_rows(self._pool, _SQL)
        self._revision = max([self._revision, *(row["revision"] for row in rows)])
        records = await self._catalogue.export() | await self._alerting.export_configuration()
        if not rows:
            return None, records, 0
        epoch, number, *count = json.loads(rows[0]["content"])  # earlier releases have stored no count
        return Version(epoch, number), records, sum(count)

    async def write(self, version: Version, changes: Changes, count: int) -> None:
        """Store changes, and then their version with its number of records. So it never promises more than there is."""
        checks = {key: record for key, record in changes.items() if key.kind == CHECK_KIND}
        await self._alerting.import_configuration({key: changes[key] for key in changes.keys() - checks.keys()})
        await self._catalogue.import_checks(checks)
        self._revision += 1
        content = json.dumps([*astuple(version), count])
        values = {"revision": self._revision, "updated": unix_milliseconds(), "content": content}
        await insert_rows(self._pool, "documents", [_DOCUMENT | values], {"revision": "UInt64", "updated": "UInt64"})
