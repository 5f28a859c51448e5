"""Start and end of the access control in a server process."""

import asyncio
import logging
import os
import shlex
from contextlib import AsyncExitStack, suppress
from pathlib import Path

from spanhouse_access.control import AccessControl
from spanhouse_access.senders import Senders
from spanhouse_runtime.background import BackgroundTasks, start_task
from spanhouse_storage import Store, StoreError

from spanhouse_server.shutdown import Shutdown

logger = logging.getLogger("spanhouse")


def run_audit_log(access: AccessControl, shutdown: Shutdown, stack: AsyncExitStack) -> None:
    """Write the audit log in the background. Its last records are written when `stack` closes."""
    task = start_task(access.directory.audit.run(), "audit-log")

    async def close() -> None:
        task.cancel()
        closing = start_task(access.directory.audit.close(), "audit-log")
        await asyncio.wait([task, closing], timeout=shutdown.remaining(share=0.3))
        if closing.cancel():
            logger.error("cannot write the audit log: the store does not answer; its last records are lost")

    stack.push_async_callback(close)


def follow_senders(access: AccessControl, store: Store, tasks: BackgroundTasks, *, are_required: bool) -> Senders:
    """Return the API tokens for a collector, and keep them current in the background."""
    senders = Senders(store, access.directory, are_required=are_required)
    tasks.start(senders.run(), "senders")
    return senders


def report_missing_users(access: AccessControl, tasks: BackgroundTasks) -> None:
    """Log how to create the first admin if nobody can sign in. A slow store does not delay the start."""

    async def report() -> None:
        with suppress(StoreError):
            if not await access.directory.users.all():
                command = shlex.join(
                    ["spanhouse", "users", "add", "NAME", "--role", "admin", *(config.store_flag or ())]
                )
                logger.warning(
                    "a login is required, and there is no user yet; `%s` creates one, and prints a link to sign in. "
                    "With `access: open`, everybody who can connect reads all data",
                    command,
                )

    config = access.directory.config
    if config.is_required and not (config.provider or config.proxy_groups_header):
        tasks.start(report(), "missing-users")


def write_owner_token(access: AccessControl, path: Path) -> None:
    """Write the token with which commands manage access, readable only by this user. An error is only logged."""
    try:
        path.unlink(missing_ok=True)  # an existing file would keep its mode
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="utf-8") as file:
            file.write(f"{access.authentication.owner_token}\n")
    except OSError as error:
        logger.warning("cannot write %s, so `spanhouse users` works only after a stop: %s", path, error.strerror)
