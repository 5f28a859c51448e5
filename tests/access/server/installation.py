"""A running server whose store has a token for each role, and users with a password."""

from contextlib import contextmanager
from dataclasses import dataclass

import anyio
import httpx2
import pytest
from spanhouse_access import passwords
from spanhouse_runtime.units import unix_milliseconds

from tests.access.installation import Process, roles
from tests.support.clock import Clock
from tests.support.command import RunningServer, running_server
from tests.support.polling import MAX_SECONDS
from tests.support.schema import copy_schema
from tests.support.stores import EmbeddedStores

TOKEN_ROLES = ("viewer@shop", "editor@shop", "admin@shop", "sender@shop", "viewer@_spanhouse", "viewer", "admin")
USERS = {"erin": "editor@shop", "pat": "viewer@shop"}


@dataclass
class Installation:
    """tokens: secrets by role. invitation: of the user ivy, who has no password yet."""

    server: RunningServer
    tokens: dict[str, str]
    invitation: str

    def client(self, role=None, **headers):
        """Return a client with the token of a role, if there is one. It keeps cookies."""
        credentials = {"Authorization": f"Bearer {self.tokens[role]}"} if role else {}
        return httpx2.Client(
            base_url=self.server.url, headers=credentials | headers, timeout=MAX_SECONDS, trust_env=False
        )


@contextmanager
def running_installation(data_dir, *flags, more_tokens=None):
    """Start a server. more_tokens: the roles of further tokens, by name."""
    copy_schema(data_dir / "engine", retention=True)
    with EmbeddedStores().reopen(data_dir / "engine") as store, pytest.MonkeyPatch.context() as patch:
        patch.setattr(passwords, "_COST", (16, 1, 1))
        tokens, invitation = anyio.run(_add_clients, store, more_tokens or {})
    with running_server("up", data_dir, "--jaeger-grpc=127.0.0.1:0", "--no-self-tracing", *flags) as server:
        yield Installation(server, tokens, invitation)


async def _add_clients(store, more_tokens):
    process = Process(store, Clock(unix_milliseconds()))
    for name, role in USERS.items():
        await process.add_signed_in_user(name, role)
    tokens = {role: await process.owner.add_token(role, roles(role)) for role in TOKEN_ROLES}
    tokens |= {name: await process.owner.add_token(name, roles(*texts)) for name, texts in more_tokens.items()}
    return tokens, await process.owner.add_user("ivy", roles("viewer@shop"))
