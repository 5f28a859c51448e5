from spanhouse_storage.cluster.placement import is_sharded
from spanhouse_storage.tables import PLACEMENTS

from tests.cluster.cluster import DATABASE, SHARD_DATABASE

IN_DATABASES = f"WHERE database IN {DATABASE, SHARD_DATABASE}"
TABLES = f"SELECT database, name, create_table_query FROM system.tables {IN_DATABASES} ORDER BY ALL"


def test_all_servers_have_the_same_tables(cluster):
    cluster.sync()
    first, *others = (server.query(TABLES) for server in cluster.servers.values())
    assert all(tables == first for tables in others)
    assert {name for database, name, _ in first if database == DATABASE} == PLACEMENTS.keys()
    assert not [name for _, name, statement in first if "MergeTree" in statement and "Replicated" not in statement]


def test_shared_tables_have_all_servers_as_replicas_and_others_those_of_their_shard(cluster):
    for server in cluster.servers.values():
        tables = server.query(f"SELECT database, table, total_replicas FROM system.replicas {IN_DATABASES}")
        assert {(database, is_sharded(table), int(replicas)) for database, table, replicas in tables} == {
            (DATABASE, False, 4),
            (SHARD_DATABASE, True, 2),
        }


def test_repeated_migration_changes_nothing(cluster):
    assert cluster.migrate().startswith("The schema is up to date")
