import pytest

from tests.storage.tenant_queries import TABLES, assert_only_own_rows_are_read, insert_rows

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

WITHOUT_TENANT = {
    "schema_migrations",
    "edge_progress",
    "size_cutoffs",
    "deletions",
    "leases",
    "access_users",
    "access_tokens",
}


async def test_queries_without_a_condition_see_only_their_tenant(store):
    database = store.layout.database
    tables = store.rows(TABLES, {"database": database})
    assert {table["name"] for table in tables if not table["column"]} == WITHOUT_TENANT
    insert_rows(database, tables, store.command)

    await assert_only_own_rows_are_read(store)
