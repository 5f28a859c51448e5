"""Parts that a ClickHouse server has set aside."""

import pytest
from spanhouse_access.config import AccessConfig
from spanhouse_access.directory import Directory
from spanhouse_access.tokens import Token, hash_secret
from spanhouse_server.maintenance.deletion.damaged_parts import find_damaged_parts
from spanhouse_server.maintenance.verification import VerificationRequest, verify
from spanhouse_storage.errors import AccessDamaged

pytestmark = [pytest.mark.anyio, pytest.mark.parametrize("store_config", ["server"], indirect=True)]


@pytest.fixture
def anyio_backend():
    return "asyncio"


def detach_newest_part(store, table):
    sql = (
        "SELECT argMax(name, max_block_number) AS name FROM system.parts WHERE database = currentDatabase() AND active"
    )
    (row,) = store.rows(f"{sql} AND table = '{table}'")
    store.command(f"ALTER TABLE {table} DETACH PART '{row['name']}'")
    store.damage.read_at = 0.0  # as after a restart of the server
    return row["name"]


async def test_token_whose_revocation_is_lost_never_works_again(store):
    tokens = Directory(store, AccessConfig()).tokens
    store.command("SYSTEM STOP MERGES access_tokens")
    token_hash = hash_secret(await tokens.issue(Token(kind="api", name="old")))
    await tokens.revoke([await tokens.get(token_hash)])
    detach_newest_part(store, "access_tokens")
    store.command("SYSTEM START MERGES access_tokens")

    with pytest.raises(AccessDamaged):
        await tokens.get(token_hash)

    result = await verify(VerificationRequest(action="repair"), store, print)
    assert result.damaged_parts == []
    assert (await tokens.get(token_hash)).revoked_at


async def test_deletion_names_a_detached_part_and_only_discarding_removes_it(store):
    store.command("INSERT INTO logs (ts, body) VALUES (now(), 'text')")
    name = detach_newest_part(store, "logs")

    removable, (note,) = await find_damaged_parts(store, store.queries, may_remove=True)
    assert (removable, name in note) == ([], True)

    (part,) = (await verify(VerificationRequest(action="repair"), store, print)).damaged_parts
    assert (part.table, part.part, part.state) == ("logs", name, "set_aside")
    await verify(VerificationRequest(action="discard"), store, print)
    assert (await verify(VerificationRequest(), store, print)).damaged_parts == []
