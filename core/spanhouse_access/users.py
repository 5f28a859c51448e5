"""The users in the table `access_users`."""

import re
import unicodedata
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Literal

from spanhouse_storage import QueryPool, Store
from spanhouse_storage.damage.server_parts import select_intact_rows
from spanhouse_storage.rows import insert_rows, select_rows

from spanhouse_access.errors import InvalidValue
from spanhouse_access.roles import Grants

type State = Literal["active", "disabled", "deleted"]

_NAME = re.compile(r"\w[\w.@+'\u2019#\\ -]{0,253}")
_USERS = """
SELECT name, mapFromArrays(groupArray(property), groupArray(value)) AS properties,
    maxIf(version, property = 'password') AS password_version, max(version) AS changed_at
FROM access_users FINAL
{where}
GROUP BY name
ORDER BY name
"""


@dataclass(frozen=True, slots=True)
class User:
    """A user. password_version: changes with the password, which ends all sessions and invitations."""

    name: str
    state: State = "deleted"
    grants: Grants = field(default_factory=Grants)
    password_hash: str = field(default="", repr=False)
    password_version: int = 0
    changed_at: int = 0


def normalize_name(name: str) -> str:
    """Return the stored form of a name. Letter case does not matter."""
    return unicodedata.normalize("NFC", name.encode(errors="replace").decode().strip().lower())


def check_name(name: str) -> str:
    """Return the stored form of the name for a new user or token. Raises InvalidValue."""
    normalized = normalize_name(name)
    # Many scripts write vowels and accents as combining marks, which \w does not match.
    letters = normalized[:1] + "".join("a" if unicodedata.category(char)[0] == "M" else char for char in normalized[1:])
    if not _NAME.fullmatch(letters):
        raise InvalidValue(
            f"invalid name {name!r:.80}: use 1 to 254 letters, digits, spaces and . _ - @ + ' # \\, and begin with a "
            "letter or digit"
        )
    return normalized


class Users:
    """Reads and writes users. All methods raise StoreError. store: if given, reading fails while it is damaged."""

    def __init__(self, pool: QueryPool, clock: Callable[[], int], store: Store | None = None) -> None:
        self._pool = pool
        self._select = partial(select_intact_rows, store, pool) if store else partial(select_rows, pool)
        self._clock = clock

    async def get(self, name: str) -> User:
        """Return the user with a name. One that never existed counts as deleted."""
        return (await self.get_all([name]))[0]

    async def get_all(self, names: Sequence[str]) -> list[User]:
        """Return the user for each name, with one query."""
        names = [normalize_name(name) for name in names]
        rows = await self._select(_USERS.format(where="WHERE name IN {names:Array(String)}"), {"names": names})
        users = {row["name"]: _parse(row) for row in rows}
        return [users.get(name, User(name)) for name in names]

    async def all(self) -> list[User]:
        users = map(_parse, await self._select(_USERS.format(where="")))
        return [user for user in users if user.state != "deleted"]

    async def change(
        self, user: User, *, state: State | None = None, grants: Grants | None = None, password_hash: str | None = None
    ) -> int:
        """Write some properties of a user, and return their version. Concurrent changes of the others remain."""
        # The previous version may come from a process whose clock is ahead.
        version = max(self._clock(), user.changed_at + 1)
        roles = None if grants is None else " ".join(grants.texts)
        properties = {"state": state, "roles": roles, "password": password_hash}
        rows = [
            {"name": user.name, "property": name, "value": value, "version": version}
            for name, value in properties.items()
            if value is not None
        ]
        await insert_rows(self._pool, "access_users", rows, is_essential=True)
        return version


def _parse(row: Mapping[str, Any]) -> User:
    properties = row["properties"]
    return User(
        name=row["name"],
        state=properties.get("state", "deleted"),
        grants=Grants.parse(properties.get("roles", "").split()),
        password_hash=properties.get("password", ""),
        password_version=row["password_version"],
        changed_at=row["changed_at"],
    )
