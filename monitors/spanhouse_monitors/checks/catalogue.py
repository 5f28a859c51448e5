"""All checks of all tenants: those of the checks file and those that were stored through the API."""

import logging
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from pathlib import Path

import anyio
from anyio import to_thread
from spanhouse_alerting.standby.member import Changes, GroupConfiguration, RecordKey, Records, SharedRecord
from spanhouse_runtime.config_file import read_document
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.reloadable_file import ReloadableFile
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import Store
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.checks_file import ChecksFile, Peers
from spanhouse_monitors.checks.definition import StoredDefinition
from spanhouse_monitors.checks.masking import has_secrets
from spanhouse_monitors.checks.revision import Revision
from spanhouse_monitors.checks.stored_checks import StoredChecks

logger = logging.getLogger("spanhouse")

CHECK_KIND = "check"
MAX_STORED_CHECKS = 10_000
"""Of one tenant."""
_NO_CHECKS: Mapping[str, Check] = {}


class EditRejected(Exception):
    """Raised if the API cannot change a check. The message says what to do instead."""


class _FileChecks(ReloadableFile):
    def _load(self) -> None:
        sections = read_document(self._paths[0], ChecksFile).sections.items() if self._paths else ()
        self.checks = {tenant: section.define_checks() for tenant, section in sections}
        self.peers = {tenant: section.peers for tenant, section in sections}


class Catalogue:
    """The current checks. The constructor reads the file and raises InvalidFile; `refresh` reads the store.

    is_only_process: whether no other process uses the store, which is then read only once.
    group: set if changes must reach the other members of a group.
    is_complete: whether the store has been read.
    """

    def __init__(
        self,
        store: Store,
        file: Path | None,
        *,
        is_only_process: bool,
        group: GroupConfiguration | None = None,
        clock: Callable[[], int] = unix_milliseconds,
    ) -> None:
        self._path = file
        self._is_shared = not is_only_process
        self._group = group
        self._clock = clock
        self._revisions: dict[tuple[str, str], Revision] = {}  # also of deleted checks, whose names may return
        self._stored = StoredChecks(store.queries, store.secret_keys, clock)
        self._lock = anyio.Lock()
        self._is_stale = True
        self._store_reading = Job("read the stored checks", self._read_store)
        self._checks: dict[str, Mapping[str, Check]] = {}
        self._file = _FileChecks("checks_file", [file] if file else [])
        self._file_checks = self._file.checks
        self._combine(self._file_checks)
        self.is_complete = False

    def of(self, tenant: str) -> Mapping[str, Check]:
        """Return the checks of a tenant by name, also the paused ones. It is the same object until they change."""
        return self._checks.get(tenant, _NO_CHECKS)

    def tenants(self) -> Collection[str]:
        """Return the tenants that have checks."""
        return list(self._checks)

    def peers(self, tenant: str) -> Peers | None:
        return self._file.peers.get(tenant)

    def error_for(self, tenant: str) -> str | None:
        """Return what a tenant may know of the error in the file, which can name the checks of any tenant."""
        if not self._file.error or tenant == DEFAULT_TENANT:
            return self._file.error or None
        return "the log of the server names the error" if tenant in self._file_checks else None

    async def refresh(self) -> None:
        """Read what has changed. If the file is invalid or the store fails, log it and keep the previous checks."""
        async with self._lock:
            if self._file.has_changed():
                await to_thread.run_sync(self._file.reload)
            if self._file.checks is not self._file_checks:
                previous, self._file_checks = self._file_checks, self._file.checks
                self._combine(previous | self._file_checks)
            await self._store_reading.attempt()

    async def reread(self) -> None:
        """Read checks that this process has stored without the catalogue, as a restore does. Raises StoreError."""
        async with self._lock:
            self._is_stale = True
            await self._read_store()

    async def change(
        self, tenant: str, name: str, edit: Callable[[Check | None], StoredDefinition | None]
    ) -> Check | None:
        """Create, replace or delete a check, and return the result. Raises EditRejected, Problem and StoreError.

        edit: gets the current check, and returns the new definition, or None to delete the check.
        """
        if name in self._file_checks.get(tenant, ()):
            raise EditRejected(f"the check {name!r} is defined in {self._path} (checks_file); change it there")
        async with self._group.editing() if self._group else self._lock:
            if not self._group:
                await self._read_store()
            stored = self._stored.by_tenant.get(tenant, _NO_CHECKS)
            definition = edit(stored.get(name))
            if name not in stored and len(stored) >= MAX_STORED_CHECKS:
                raise EditRejected(f"the API stores at most {MAX_STORED_CHECKS:,} checks for a tenant; use checks_file")
            record = None
            if definition:
                record = SharedRecord(self._stored.encode(tenant, name, definition), has_secrets(definition))
            await (self._group.commit if self._group else self._write)({RecordKey(CHECK_KIND, tenant, name): record})
            return self._stored.by_tenant[tenant].get(name)

    async def export(self) -> Records:
        """Return the stored checks of all tenants. Raises StoreError."""
        async with self._lock:
            await self._read_store()
            return await to_thread.run_sync(self._encode_checks)

    async def import_checks(self, changes: Changes) -> None:
        if changes:
            async with self._lock:
                await self._read_store()
                await self._write(changes)

    def _encode_checks(self) -> Records:
        records = {}
        for (tenant, name), text in self._stored.texts().items():
            check = self._stored.by_tenant[tenant].get(name)
            may_have_secrets = check is None or has_secrets(check.definition)
            records[RecordKey(CHECK_KIND, tenant, name)] = SharedRecord(text, may_have_secrets)
        return records

    async def _write(self, changes: Changes) -> None:
        # If the insert is interrupted, only the store knows whether it took effect.
        self._is_stale = True
        await self._stored.write({(key.tenant, key.name): item.text if item else "" for key, item in changes.items()})
        self._is_stale = False
        self._combine({key.tenant for key in changes})

    async def _read_store(self) -> None:
        if self._is_shared or self._is_stale:
            self._combine(await self._stored.read())
            self._is_stale, self.is_complete = False, True

    def _combine(self, tenants: Iterable[str]) -> None:
        for tenant in tenants:
            of_file, stored = self._file_checks.get(tenant, {}), self._stored.by_tenant.get(tenant, {})
            if ignored := sorted(stored.keys() & of_file.keys()):
                logger.warning("checks_file replaces stored checks of the tenant %s: %.200s", tenant, ignored)
            checks = stored | of_file
            if not checks:
                self._checks.pop(tenant, None)
            elif checks != self._checks.get(tenant):
                self._checks[tenant] = {name: self._revise(tenant, check) for name, check in checks.items()}

    def _revise(self, tenant: str, check: Check) -> Check:
        """Return a check with a revision that continues its previous one."""
        previous = self.of(tenant).get(check.name)
        if previous and previous.effective is check.effective:
            return previous
        key = tenant, check.name
        self._revisions[key] = check.revision.after(self._revisions.get(key), self._clock())
        return replace(check, revision=self._revisions[key])
