"""API tokens, tokens of agents, sessions and invitations in the table `access_tokens`, which has only their hashes."""

import hashlib
import json
import re
import secrets
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from functools import partial
from typing import Any, Literal

from anyio import to_thread
from spanhouse_storage import QueryPool, Store
from spanhouse_storage.damage.server_parts import select_intact_rows
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_access.roles import Grants

type Kind = Literal["api", "session", "provider_session", "invitation", "enrolment", "agent"]

NEVER = 4_000_000_000_000
"""The expiry of tokens that do not expire."""
PREFIX = "spanhouse_"
_SECRET = re.compile(rf"{PREFIX}[\w-]{{43}}", re.ASCII)
_AGENT_SECRET = re.compile(rf"{PREFIX}agent_[\w-]{{43}}", re.ASCII)
_NEVER_IDLE = ("api", "enrolment", "agent")
_MAX_IDLE = 7 * 86_400_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Token:
    """What is stored about a secret. Times are unix milliseconds, and 0 if there is none.

    name: of an API token, or of the user. grants: of an API token. subject, groups: the account at a provider.
    password_version: that of the user when the session or invitation was created.
    The subject of an enrolment token or of an agent's token is its `Permit`.
    """

    hash: str = ""
    kind: Kind
    name: str
    grants: Grants = field(default_factory=Grants)
    subject: str = ""
    groups: tuple[str, ...] = ()
    password_version: int = 0
    created_by: str = ""
    created_at: int = 0
    expires_at: int = NEVER
    last_used: int = 0
    revoked_at: int = 0

    @classmethod
    def from_row(cls, row: Mapping[str, Any]) -> Token:
        parsed = {"grants": Grants.parse(row["grants"].split()), "groups": tuple(json.loads(row["groups"]))}
        return cls(**{**row, **parsed})

    @property
    def row(self) -> dict[str, Any]:
        values = {column.name: getattr(self, column.name) for column in fields(self)}
        return values | {"grants": " ".join(self.grants.texts), "groups": json.dumps(self.groups)}

    def is_valid(self, now: int) -> bool:
        is_idle = self.kind not in _NEVER_IDLE and now >= max(self.created_at, self.last_used) + _MAX_IDLE
        return not self.revoked_at and now < self.expires_at and not is_idle


_COLUMNS = ", ".join(f"max(t.{column.name}) AS {column.name}" for column in fields(Token)[1:])
# A replica may have the row of a revocation or use before the token's own.
_TOKENS = f"""
SELECT hash, {_COLUMNS} FROM access_tokens AS t {{where}} GROUP BY hash HAVING kind != '' {{having}}
ORDER BY name, created_at
"""
_BY_HASH = _TOKENS.format(where="WHERE hash IN {hashes:Array(String)}", having="")
_BY_KIND = _TOKENS.format(
    where="",
    having="""AND kind IN {kinds:Array(String)} AND ({with_revoked:Bool} OR revoked_at = 0)
    AND ({is_all:Bool} OR name = {name:String})""",
)
_REVISION = """
SELECT sumIf(created_at, kind IN ('api', 'agent')) AS created, sum(revoked_at) AS revoked FROM access_tokens
"""


def create_secret() -> str:
    return PREFIX + secrets.token_urlsafe(32)


def is_secret(text: str) -> bool:
    """Return whether a string has the form of the secrets of Spanhouse."""
    return _SECRET.fullmatch(text) is not None


def is_agent_secret(text: str) -> bool:
    """Return whether a string has the form of an agent's token, which nothing but a collector accepts."""
    return _AGENT_SECRET.fullmatch(text) is not None


def hash_secret(secret: str) -> str:
    """Return the stored form of a secret. It has 256 random bits, so a slow hash would not protect it better."""
    return hashlib.sha256(secret.encode(errors="replace")).hexdigest()


class Tokens:
    """Reads and writes tokens. All methods raise StoreError. store: if given, reading fails while it is damaged."""

    def __init__(self, pool: QueryPool, clock: Callable[[], int], store: Store | None = None) -> None:
        self._pool = pool
        self._select = partial(select_intact_rows, store, pool) if store else partial(select_rows, pool)
        self._clock = clock
        self.changes = 0  # how often this object has stored or revoked tokens

    async def issue(self, token: Token) -> str:
        """Store a token, and return its new secret."""
        secret = create_secret()
        await self.store([replace(token, hash=hash_secret(secret), created_at=self._clock())])
        return secret

    async def store(self, tokens: Collection[Token]) -> None:
        await insert_rows(self._pool, "access_tokens", [token.row for token in tokens], is_essential=True)
        self.changes += 1

    async def get(self, token_hash: str) -> Token | None:
        """Return the token with a hash, also if it is not valid any more."""
        return (await self.get_all([token_hash]))[0]

    async def get_all(self, hashes: Sequence[str]) -> list[Token | None]:
        """Return the token for each hash, with one query."""
        tokens = {row["hash"]: Token.from_row(row) for row in await self._select(_BY_HASH, {"hashes": list(hashes)})}
        return [tokens.get(token_hash) for token_hash in hashes]

    async def find(
        self, kinds: Collection[Kind], name: str | None = None, *, with_revoked: bool = False
    ) -> list[Token]:
        """Return the tokens of some kinds, all or those with a name. They may have expired."""
        parameters = {"kinds": list(kinds), "is_all": name is None, "name": name or "", "with_revoked": with_revoked}
        rows = await self._select(_BY_KIND, parameters)
        # With thousands of agents, this would hold up the event loop.
        return await to_thread.run_sync(lambda: [Token.from_row(row) for row in rows])

    async def revision(self) -> object:
        """Return a value that changes whenever a sender's token is created or revoked. It costs less than `find`."""
        return await self._select(_REVISION)

    async def revoke(self, tokens: Collection[Token]) -> None:
        await self._set_time("revoked_at", tokens)
        self.changes += 1

    async def record_use(self, tokens: Collection[Token]) -> None:
        await self._set_time("last_used", tokens)

    async def _set_time(self, column: str, tokens: Collection[Token]) -> None:
        # With the same expiry, the TTL of the table deletes this row no earlier than the token's own.
        rows = [{"hash": token.hash, "expires_at": token.expires_at, column: self._clock()} for token in tokens]
        if rows:
            await insert_rows(self._pool, "access_tokens", rows, is_essential=column == "revoked_at")
