"""API tokens, sessions and invitations in the table `access_tokens`, which has only their hashes."""

from __future__ import annotations

import hashlib
import json
import re
import secrets
from collections.abc import Callable, Collection, Mapping
from dataclasses import asdict, dataclass, field, fields, replace
from functools import partial
from typing import Any, Literal, TypeAlias

from spanhouse_storage import QueryPool, Store
from spanhouse_storage.damage.server_parts import select_intact_rows
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_access.roles import Grants

Kind: TypeAlias = Literal["api", "session", "provider_session", "invitation"]

NEVER = 4_000_000_000_000
"""The expiry of tokens that do not expire."""
PREFIX = "spanhouse_"
_SECRET = re.compile(rf"{PREFIX}[\w-]{{43}}", re.ASCII)
_MAX_IDLE = 7 * 86_400_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Token:
    """What is stored about a secret. Times are unix milliseconds, and 0 if there is none.

    name: of an API token, or of the user. grants: of an API token. subject, groups: the account at a provider.
    password_version: that of the user when the session or invitation was created.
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

    def is_valid(self, now: int) -> bool:
        is_idle = self.kind != "api" and now >= max(self.created_at, self.last_used) + _MAX_IDLE
        return not self.revoked_at and now < self.expires_at and not is_idle


_COLUMNS = ", ".join(f"max(t.{column.name}) AS {column.name}" for column in fields(Token)[1:])
# A replica may have the row of a revocation or use before the token's own.
_TOKENS = f"""
SELECT hash, {_COLUMNS} FROM access_tokens AS t {{where}} GROUP BY hash HAVING kind != '' {{having}}
ORDER BY name, created_at
"""
_BY_HASH = _TOKENS.format(where="WHERE hash = {hash:String}", having="")
_BY_KIND = _TOKENS.format(
    where="", having="AND kind IN {kinds:Array(String)} AND revoked_at = 0 AND ({is_all:Bool} OR name = {name:String})"
)
_REVISION = "SELECT sumIf(created_at, kind = 'api') AS created, sum(revoked_at) AS revoked FROM access_tokens"


def create_secret() -> str:
    return PREFIX + secrets.token_urlsafe(32)


def is_secret(text: str) -> bool:
    """Return whether a string has the form of the secrets of Spanhouse."""
    return _SECRET.fullmatch(text) is not None


def hash_secret(secret: str) -> str:
    """Return the stored form of a secret. It has 256 random bits, so a slow hash would not protect it better."""
    return hashlib.sha256(secret.encode(errors="replace")).hexdigest()


class Tokens:
    """Reads and writes tokens. All methods raise StoreError. store: if given, reading fails while it is damaged."""

    def __init__(self, pool: QueryPool, clock: Callable[[], int], store: Store | None = None) -> None:
        self._pool = pool
        self._select = partial(select_intact_rows, store, pool) if store else partial(select_rows, pool)
        self._clock = clock

    async def issue(self, token: Token) -> str:
        """Store a token, and return its new secret."""
        secret = create_secret()
        row = asdict(replace(token, hash=hash_secret(secret), created_at=self._clock()))
        row |= {"grants": " ".join(token.grants.texts), "groups": json.dumps(token.groups)}
        await insert_rows(self._pool, "access_tokens", [row], is_essential=True)
        return secret

    async def get(self, token_hash: str) -> Token | None:
        """Return the token with a hash, also if it is not valid any more."""
        rows = await self._select(_BY_HASH, {"hash": token_hash})
        return _parse(rows[0]) if rows else None

    async def find(self, kinds: Collection[Kind], name: str | None = None) -> list[Token]:
        """Return the tokens of some kinds that are not revoked, all or those with a name. They may have expired."""
        parameters = {"kinds": list(kinds), "is_all": name is None, "name": name or ""}
        return list(map(_parse, await self._select(_BY_KIND, parameters)))

    async def revision(self) -> object:
        """Return a value that changes whenever an API token is created or revoked. It costs less than `find`."""
        return await self._select(_REVISION)

    async def revoke(self, tokens: Collection[Token]) -> None:
        await self._set_time("revoked_at", tokens)

    async def record_use(self, tokens: Collection[Token]) -> None:
        await self._set_time("last_used", tokens)

    async def _set_time(self, column: str, tokens: Collection[Token]) -> None:
        # With the same expiry, the TTL of the table deletes this row no earlier than the token's own.
        rows = [{"hash": token.hash, "expires_at": token.expires_at, column: self._clock()} for token in tokens]
        if rows:
            await insert_rows(self._pool, "access_tokens", rows, is_essential=column == "revoked_at")


def _parse(row: Mapping[str, Any]) -> Token:
    parsed = {"grants": Grants.parse(row["grants"].split()), "groups": tuple(json.loads(row["groups"]))}
    return Token(**{**row, **parsed})
