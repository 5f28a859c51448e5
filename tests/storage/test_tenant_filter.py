import pytest
from spanhouse_storage.tables import DELETIONS, Deletion

from tests.storage.tenant_queries import TABLES, assert_only_own_rows_are_read, insert_rows

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.enumerates]


async def test_queries_without_a_condition_see_only_their_tenant(store):
    database = store.layout.database
    tables = store.rows(TABLES, {"database": database})
    without_tenant = {table["name"] for table in tables if not table["column"]}
    assert without_tenant <= set(DELETIONS[Deletion.NOTHING]), "a table with telemetry needs the column `tenant`"
    insert_rows(database, tables, store.command)

    await assert_only_own_rows_are_read(store)
