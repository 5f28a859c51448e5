"""The privacy rules that admins have saved in the table `documents`, and how a collector follows them."""

import asyncio
import json
import logging
import secrets
from pathlib import Path
from typing import Any

from spanhouse_runtime.config_file import InvalidFile
from spanhouse_runtime.durable_files import write_durably
from spanhouse_runtime.periodic import Job, OperationalError
from spanhouse_storage import Store, StoreUnavailable
from spanhouse_storage.errors import PartUnreadable
from spanhouse_storage.rows import select_rows
from spanhouse_storage.table_watch import TableWatch

from spanhouse_collector.privacy.parser import parse_rules
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.review import review_rules
from spanhouse_collector.privacy.rules import Rule

logger = logging.getLogger(__name__)

DOCUMENT_KIND = "privacy policy"
SOURCE = "saved"
_INTERVAL = 2.0
_MAX_EXPANDED_LENGTH = 100_000
_TASK = "read the saved privacy rules"
_SQL = "SELECT tenant, revision, updated, content FROM documents FINAL WHERE kind = {kind:String}"


def parse_saved_rules(text: str, key: bytes | None) -> list[Rule]:
    """Parse the rules of a tenant. Raises InvalidFile."""
    return parse_rules(text, SOURCE, key, _MAX_EXPANDED_LENGTH) if text.strip() else []


class SavedRules:
    """Gives a policy the saved rules of all tenants. copy: a file with them, in case their table is damaged."""

    def __init__(self, store: Store, policy: PrivacyPolicy, copy: Path | None) -> None:
        self._store = store
        self._policy = policy
        self._copy = copy
        self._watch = TableWatch(store, "documents")
        self._lock = asyncio.Lock()
        self._rows: dict[str, dict[str, Any]] = {}
        self._rules: dict[str, list[Rule]] = {}
        self._job = Job(_TASK, self._refresh, silent_errors=(StoreUnavailable,))  # the exporter reports outages

    @property
    def rows(self) -> dict[str, dict[str, Any]]:
        """The documents that are in force, by tenant."""
        return dict(self._rows)

    async def load(self) -> None:
        """Read the rules before any data is accepted. Raises StoreError and OperationalError."""
        is_damaged = any(damage.part.table == "documents" for damage in self._store.damage.entries)
        try:
            rows = await self._select()
        except PartUnreadable:
            rows, is_damaged = [], True
        if is_damaged and self._copy and self._copy.exists():
            rows += self._read_copy(self._copy)
        await asyncio.to_thread(self._apply, rows)

    async def follow(self) -> None:
        """Apply changes until the task is cancelled. After an error, the earlier rules stay."""
        await self._job.repeat(_INTERVAL, delay=_INTERVAL)

    async def refresh(self) -> None:
        await self._job.attempt()

    async def _refresh(self) -> None:
        async with self._lock:
            if self._watch.has_changed():
                self._watch.begin()
                await asyncio.to_thread(self._apply, await self._select())
                self._watch.confirm()

    async def _select(self) -> list[dict[str, Any]]:
        return await select_rows(self._store.queries, _SQL, {"kind": DOCUMENT_KIND})

    def _apply(self, rows: list[dict[str, Any]]) -> None:
        """Use the rows that are news. A replica that lags has older ones or none, which must not remove rules."""
        problems, has_changed = [], False
        for row in rows:
            tenant, previous = row["tenant"], self._rows.get(row["tenant"])
            if previous and row["revision"] <= previous["revision"] and row["updated"] <= previous["updated"]:
                continue
            try:
                self._rules[tenant] = self._parse(tenant, row["content"])
            except InvalidFile as error:
                problems.append(f"the saved privacy rules of the tenant {tenant} are invalid: {error}")
            else:
                self._rows[tenant], has_changed = row, True
        if has_changed:
            self._policy.set_saved_rules(self._rules)
            self._write_copy()
        if problems:
            raise OperationalError("; ".join(problems))

    def _parse(self, tenant: str, text: str) -> list[Rule]:
        rules = parse_saved_rules(text, self._policy.key or secrets.token_bytes(32))
        if self._policy.key is None and any(rule.action == "hash" for rule in rules):
            logger.warning("privacy_key_file is not set, so the rules of the tenant %s hash with a random key", tenant)
        if problem := self._policy.find_geo_problem(rules):
            logger.warning("%s; addresses are removed without a country", problem, extra={"tenant": tenant})
        for warning in review_rules(rules):
            logger.warning("%s", warning, extra={"tenant": tenant})
        return rules

    def _read_copy(self, path: Path) -> list[dict[str, Any]]:
        try:
            return list(json.loads(path.read_bytes()))
        except (OSError, ValueError) as error:
            message = f"the saved privacy rules are damaged; to accept data without them, delete {path}"
            raise OperationalError(message) from error

    def _write_copy(self) -> None:
        if self._copy is None:
            return
        try:
            write_durably(self._copy, [json.dumps(list(self._rows.values())).encode()])
        except OSError as error:
            logger.warning("cannot copy the saved privacy rules to %s: %s", self._copy, error.strerror)
