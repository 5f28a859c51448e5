"""Parts that a ClickHouse server has set aside."""

import json
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from spanhouse_access.config import AccessConfig
from spanhouse_access.directory import Directory
from spanhouse_access.tokens import Token, hash_secret
from spanhouse_server.maintenance.deletion.damaged_parts import find_damaged_parts
from spanhouse_server.maintenance.verification import VerificationRequest, verify
from spanhouse_storage import ServerConfig, StoreConfig, open_store
from spanhouse_storage.damage.parts import Damage, Part
from spanhouse_storage.damage.register import DamageRegister
from spanhouse_storage.deletion.mutations import Mutations
from spanhouse_storage.deletion.selection import Selection
from spanhouse_storage.errors import AccessDamaged

from tests.clickhouse_front.process import running_front
from tests.support.command import invoke_command
from tests.support.damage import damage, largest_file

pytestmark = pytest.mark.anyio
on_server = pytest.mark.parametrize("store_config", ["server"], indirect=True)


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


@pytest.mark.slow
@on_server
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


@pytest.mark.slow
@on_server
async def test_deletion_names_a_detached_part_and_only_discarding_removes_it(store):
    store.command("INSERT INTO logs (ts, body) VALUES (now(), 'text')")
    name = detach_newest_part(store, "logs")

    removable, (note,) = await find_damaged_parts(
        store, Mutations(store.queries, Selection.of_tenant("shop")), may_remove=True
    )
    assert (removable, name in note) == ([], True)

    (part,) = (await verify(VerificationRequest(action="repair"), store, print)).damaged_parts
    assert (part.table, part.part, part.state) == ("logs", name, "set_aside")
    await verify(VerificationRequest(action="discard"), store, print)
    assert (await verify(VerificationRequest(), store, print)).damaged_parts == []


@pytest.mark.parametrize(
    ("selection", "tables"),
    [
        (Selection.of_traces("shop", ["ab" * 16]), ["logs"]),
        (Selection(tenant="shop", addresses="true"), ["logs", "metric_series"]),
        (Selection.of_service("shop", "cart"), ["logs", "red_1d", "metric_series", "metric_numbers_1d"]),
        (Selection.of_tenant("shop"), ["logs", "red_1d", "metric_series", "metric_numbers_1d", "long_spans"]),
    ],
    ids=["trace", "address", "service", "tenant"],
)
async def test_deletion_removes_only_parts_that_can_have_its_data(selection, tables):
    register = DamageRegister()
    names = ("logs", "red_1d", "metric_series", "metric_numbers_1d", "long_spans", "documents")
    register.replace(Damage(Part(table, "all_1_1_0"), "set_aside", "all_1_1_0") for table in names)
    store = SimpleNamespace(is_embedded=True, damage=register)

    removable, _ = await find_damaged_parts(store, SimpleNamespace(selection=selection), may_remove=True)

    assert [each.part.table for each in removable] == tables


@pytest.mark.slow
def test_command_sets_an_unreadable_part_of_a_server_aside(tmp_path):
    engine = tmp_path / "server"
    with running_front(engine) as url, closing(open_store(StoreConfig(engine=ServerConfig(url=url)))) as store:
        store.command("CREATE TABLE schema_migrations (version UInt32) ENGINE = MergeTree ORDER BY version")
        store.command("INSERT INTO schema_migrations SELECT number FROM numbers(1000)")
        (row,) = store.rows("SELECT path FROM system.parts WHERE database = currentDatabase()")
        damage(largest_file(Path(row["path"])), "zeroed")

        result = invoke_command("verify", "--repair", "--json", f"--store={url}", "--store-database=default")

        assert [part["state"] for part in json.loads(result.stdout)["damaged_parts"]] == ["set_aside"]
        assert store.rows("SELECT count() AS count FROM schema_migrations") == [{"count": 0}]
