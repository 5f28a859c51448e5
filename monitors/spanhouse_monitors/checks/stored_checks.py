"""The checks of the API, in the table `check_definitions` and in memory."""

import logging
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

import orjson
from anyio import to_thread
from spanhouse_storage import QueryPool
from spanhouse_storage.rows import insert_rows, select_row, select_rows
from spanhouse_storage.secret_keys import CHECKS, SecretKeys

from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.definition import StoredDefinition

logger = logging.getLogger("spanhouse")

_DIGEST = "SELECT sum(cityHash64(tenant, name, version, definition)) AS digest FROM check_definitions FINAL"
_DEFINITIONS = "SELECT tenant, name, version, definition FROM check_definitions FINAL"


class StoredChecks:
    """The stored checks of all tenants. Calls must not overlap, and raise StoreError.

    by_tenant: the checks by tenant and name.
    """

    def __init__(self, pool: QueryPool, keys: SecretKeys, clock: Callable[[], int]) -> None:
        self._pool = pool
        self._keys = keys
        self._clock = clock
        self._digest: int | None = None
        self._versions: dict[tuple[str, str], tuple[int, str]] = {}
        self.by_tenant: dict[str, dict[str, Check]] = {}

    async def read(self) -> set[str]:
        """Read what other processes have written, and return the tenants whose checks have changed."""
        row = await select_row(self._pool, _DIGEST)
        if row["digest"] == self._digest:
            return set()
        rows = await select_rows(self._pool, _DEFINITIONS, may_be_large=True) if row["digest"] else []
        tenants = self._apply(await to_thread.run_sync(self._parse_updates, rows))
        self._digest = row["digest"]
        return tenants

    async def write(self, texts: Mapping[tuple[str, str], str]) -> None:
        """Store definitions as JSON by tenant and name. An empty text deletes a check."""
        rows = []
        for (tenant, name), text in texts.items():
            # The previous version may come from a process whose clock is ahead.
            version = max(self._clock(), self._versions.get((tenant, name), (0,))[0] + 1)
            row = {"tenant": tenant, "name": name, "definition": text, "version": version}
            rows.append(self._keys.encrypt(CHECKS, row))
        await insert_rows(self._pool, "check_definitions", rows, {"version": "UInt64"})
        self._apply(await to_thread.run_sync(self._parse_updates, rows))

    def encode(self, tenant: str, name: str, definition: StoredDefinition) -> str:
        """Return the JSON to store. If the name was that of a deleted check, the history of the new one begins now."""
        check = self.by_tenant.get(tenant, {}).get(name)
        start = check.history_from if check else self._clock() if (tenant, name) in self._versions else 0
        keys = definition.model_dump(mode="json", exclude_unset=True)
        return orjson.dumps(keys | {"history_from": start} if start else keys).decode()

    def texts(self) -> dict[tuple[str, str], str]:
        """Return the definitions as JSON by tenant and name, also those that this release cannot read."""
        texts = {}
        for (tenant, name), (version, content) in self._versions.items():
            row = {"tenant": tenant, "name": name, "definition": content, "version": version}
            if content:
                texts[tenant, name] = self._keys.decrypt(CHECKS, row)
        return texts

    def _parse_updates(self, rows: Iterable[Mapping[str, Any]]) -> list[tuple[Mapping[str, Any], Check | None]]:
        """Return the rows that are new, each with its check. A replica that lags behind may still have older ones."""
        updates = []
        for row in rows:
            known = self._versions.get((row["tenant"], row["name"]), (0, ""))
            if row["version"] >= known[0] and (row["version"], row["definition"]) != known:
                updates.append((row, _parse(row["tenant"], row["name"], self._keys.decrypt(CHECKS, row))))
        return updates

    def _apply(self, updates: list[tuple[Mapping[str, Any], Check | None]]) -> set[str]:
        for row, check in updates:
            self._versions[row["tenant"], row["name"]] = row["version"], row["definition"]
            checks = self.by_tenant.setdefault(row["tenant"], {})
            if check:
                checks[check.name] = check
            else:
                checks.pop(row["name"], None)
        return {row["tenant"] for row, _ in updates}


def _parse(tenant: str, name: str, text: str) -> Check | None:
    if not text:
        return None
    try:
        keys = orjson.loads(text)
        start = keys.pop("history_from", 0)
        return replace(Check.define(name, StoredDefinition.model_validate(keys), "api"), history_from=start)
    except ValueError as error:  # a newer version of Spanhouse has written it
        logger.error("cannot read the stored check %r of the tenant %s, so it does not run: %s", name, tenant, error)
        return None
