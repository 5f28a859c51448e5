"""The items about tokens and the audit log."""

import asyncio
import time

from spanhouse_access.administration import verify_retained_records
from spanhouse_access.directory import Directory
from spanhouse_access.roles import Grants
from spanhouse_access.tokens import NEVER
from spanhouse_runtime.background import stop_tasks

from spanhouse_server.compliance.models import Result

_WAIT_SECONDS = 5.0
_PAUSE_FACTOR = 100  # so that verifications take 1 % of the time, however long the log is


async def check_tokens(directory: Directory, tenant: str, client_grants: Grants) -> Result:
    """Find the tokens with a role in a tenant that never expire. Name those that the client may manage."""
    tokens = await directory.tokens.find(["api", "enrolment", "agent"])
    permanent = [token for token in tokens if token.expires_at >= NEVER and token.grants.tenants & {tenant, None}]
    # The tokens of agents cannot have an expiry.
    violations = [token for token in permanent if token.kind != "agent"]
    details = sorted(token.name for token in violations if client_grants.may_manage(token.grants))
    if agent_count := len(permanent) - len(violations):
        details.append(f"Tokens of enrolled agents, which last until their host is removed: {agent_count:,}")
    summary = f"Tokens without expiry: {len(violations):,}."
    return Result("failed" if violations else "passed", summary, tuple(details))


class AuditCheck:
    """Verifies the audit log for all tenants. A long verification continues after the request that has started it."""

    def __init__(self, directory: Directory) -> None:
        self._directory = directory
        self._task: asyncio.Task[None] | None = None
        self._result = Result("unknown", "The first verification is still running.")
        self._next_start = 0.0
        self._had_records = False

    async def check(self) -> Result:
        """Return the latest result. Raises StoreError."""
        if self._task is None or (self._task.done() and time.monotonic() >= self._next_start):
            self._task = asyncio.create_task(self._verify())
        finished, _ = await asyncio.wait([self._task], timeout=_WAIT_SECONDS)
        await asyncio.gather(*finished)
        return self._result

    async def stop(self) -> None:
        if self._task and not self._task.done():
            await stop_tasks(self._task)

    async def _verify(self) -> None:
        start = time.monotonic()
        try:
            verification = await verify_retained_records(self._directory)
        except Exception:
            self._result = Result("unknown", "The last verification could not read the log.")
            raise
        self._next_start = start + _PAUSE_FACTOR * (time.monotonic() - start)
        # Checkpoints add records while a process runs, so the retention cannot have emptied the log.
        is_emptied = self._had_records and not verification.records
        self._had_records |= bool(verification.records)
        if verification.faults or is_emptied:
            self._result = Result("failed", "Records were edited or deleted. Run spanhouse audit verify.")
        elif verification.records:
            self._result = Result("passed", "Each record follows from the one before it.")
        else:
            self._result = Result("unknown", "The audit log has no records yet.")
