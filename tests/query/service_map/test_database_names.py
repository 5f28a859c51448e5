import pytest
from spanhouse_query.service_map.node_names import display_names


@pytest.mark.parametrize(
    ("stored", "expected"),
    [
        (["redis@cache"], ["redis"]),
        (["redis@cache", "redis@sessions"], ["redis@cache", "redis@sessions"]),
        (["postgresql:shop@db1", "postgresql:crm@db2"], ["postgresql:shop", "postgresql:crm"]),
        (["mysql:a@10.0.0.4", "mysql:a@10.0.0.5"], ["mysql:a@10.0.0.4", "mysql:a@10.0.0.5"]),
        (["oracle:me@sales@"], ["oracle:me@sales"]),
        (["redis@cache.shop.svc.cluster.local", "redis@cache.shop"], ["redis", "redis"]),
        (["redis@redis-0.redis-headless", "redis@redis-1.redis-headless"], ["redis", "redis"]),
        (["redis@db-1.internal", "redis@db-2.internal"], ["redis@db-1.internal", "redis@db-2.internal"]),
        (["mongodb:shop@m-00.example.net", "mongodb:shop@m-01.example.net"], ["mongodb:shop", "mongodb:shop"]),
        (["cassandra@10.0.0.4", "cassandra@10.0.1.17"], ["cassandra", "cassandra"]),
        (
            ["mongodb:shop@eu-1", "mongodb:shop@eu-2", "mongodb:shop@us-1"],
            ["mongodb:shop@eu-1", "mongodb:shop@eu-1", "mongodb:shop@us-1"],
        ),
        (["db2:a@host", "ibm.db2:a@host", "ibm.db2:b@host"], ["db2:a", "db2:a", "ibm.db2:b"]),
        (["spanner", "gcp.spanner"], ["spanner", "spanner"]),
        (["oracle:a", "oracle.db:a@host"], ["oracle:a", "oracle:a"]),
        (["oracle:a@host", "oracle.db:a"], ["oracle:a", "oracle:a"]),
        (["oracle:a@eu", "oracle.db:a@us"], ["oracle:a", "oracle.db:a"]),
        (["oracle:a@eu", "oracle.db:a@us", "oracle:a@us"], ["oracle:a@eu", "oracle:a@us", "oracle:a@us"]),
        (["mssql:a@host", "microsoft.sql_server:express|a@host"], ["mssql:a", "mssql:a"]),
        (["redis:0@cache", "redis:1@cache"], ["redis:0", "redis:1"]),
        (["redis:0@cache", "redis:1@cache", "redis@cache.svc", "redis:1@jobs"], ["redis", "redis", "redis", "redis:1"]),
        (["postgresql:a|x@db", "postgresql:a|y@db"], ["postgresql:a|x", "postgresql:a|y"]),
        (["postgresql:a|x@db", "postgresql:a@db"], ["postgresql:a", "postgresql:a"]),
        (["mysql@db", "mysql:a@db", "mysql@other"], ["mysql:a", "mysql:a", "mysql"]),
        (["mysql@db", "mysql:a@db", "mysql:b@db"], ["mysql", "mysql:a", "mysql:b"]),
        (["mysql@eu", "mysql:a@eu", "mysql:a@us"], ["mysql:a@eu", "mysql:a@eu", "mysql:a@us"]),
        (["microsoft.sql_server@db", "mssql:a@db", "redis@db"], ["mssql:a", "mssql:a", "redis"]),
        (["mysql@", "mysql:a@"], ["mysql:a", "mysql:a"]),
        (["sqlite", "sqlite:a"], ["sqlite", "sqlite:a"]),
    ],
)
def test_display_names_have_an_address_only_if_ambiguous(stored, expected):
    names = display_names(stored)

    assert [names[name] for name in stored] == expected
