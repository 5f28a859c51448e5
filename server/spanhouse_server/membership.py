"""Composition of the election of a primary with a server process or a witness."""

import asyncio
import ssl
from contextlib import AsyncExitStack, suppress
from functools import cache
from pathlib import Path

from prometheus_client import CollectorRegistry
from spanhouse_monitors.primary.group import Group
from spanhouse_runtime.background import start_task, stop_tasks

from spanhouse_server.configuration.settings import Settings
from spanhouse_server.errors import ConfigurationError
from spanhouse_server.shutdown import Shutdown
from spanhouse_server.tls import Tls

_MIN_KEY_LENGTH = 16


class Membership:
    """This process as a member of a group. Raises ConfigurationError.

    Create it before whatever acts as the primary: it returns its votes when `stack` has ended those parts.
    """

    def __init__(
        self,
        settings: Settings,
        tls: Tls | None,
        registry: CollectorRegistry,
        shutdown: Shutdown,
        stack: AsyncExitStack,
        *,
        is_witness: bool = False,
    ) -> None:
        if settings.member is None or settings.members_key_file is None:
            raise ConfigurationError("set member, members and members_key_file")
        self.key = _read_key(settings.members_key_file)
        self.group = Group(
            settings.member,
            dict(settings.members),
            self.key,
            settings.data_dir,
            registry,
            is_witness=is_witness,
            encrypts=settings.secrets_key_file is not None,
            tls=tls.client_context if tls else cache(ssl.create_default_context),
        )
        self._shutdown = shutdown
        self._task: asyncio.Task[None] | None = None
        stack.push_async_callback(self._stop)

    def start(self) -> None:
        self._task = start_task(self.group.run(), "election")

    async def _stop(self) -> None:
        if self._task is not None:
            await stop_tasks(self._task)
            with suppress(TimeoutError):  # then the votes expire
                await asyncio.wait_for(self.group.leave(), self._shutdown.remaining(share=0.3))


def _read_key(path: Path) -> str:
    key = path.read_text("utf-8-sig", "replace").strip()
    if len(key) < _MIN_KEY_LENGTH or not (key.isascii() and key.isprintable()):
        raise ConfigurationError(
            f"members_key_file: {path} must contain one line of at least {_MIN_KEY_LENGTH} ASCII characters; "
            "`openssl rand -hex 32` prints such a key"
        )
    return key
