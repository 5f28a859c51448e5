"""Recovery from the loss of rows in the tables of users and tokens. Any lost row may have taken access away."""

from collections.abc import Collection

from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryPool

from spanhouse_access.tokens import Kind, Tokens
from spanhouse_access.users import Users

CONSEQUENCES = {
    "access_tokens": "revokes all API tokens, agents' tokens, sessions and invitations, and deletes damaged parts",
    "access_users": "disables all users, removes their passwords, and deletes their damaged parts",
}


async def withdraw_access(pool: QueryPool, tables: Collection[str]) -> None:
    """Carry out the CONSEQUENCES for the tables that have lost rows. Raises StoreError."""
    tokens, users = Tokens(pool, unix_milliseconds), Users(pool, unix_milliseconds)
    if "access_tokens" in tables:
        await tokens.revoke(await tokens.find(literals(Kind)))
    if "access_users" in tables:
        for user in await users.all():
            await users.change(user, state="disabled", password_hash="")
