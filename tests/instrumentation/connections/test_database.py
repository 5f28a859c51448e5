import pytest
from spanhouse_instrumentation.connections.database import Database, parse_arguments

SHOP = {"db.system.name": "postgresql", "db.namespace": "shop", "server.address": "db", "server.port": 5433}


@pytest.fixture(autouse=True)
def _clear_variables(monkeypatch):
    for name in ("PGDATABASE", "PGHOST", "PGPORT", "PGUSER"):
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize(
    ("args", "kwargs"),
    [
        (["postgresql://ada:secret@db:5433/shop?sslmode=require"], {}),
        (["postgres://db:5433,standby:5434/sh%6Fp?user=ada@example"], {}),
        (["postgresql:///shop?host=db&port=5433"], {}),
        (["host=db port=5433 password='a b' dbname=shop"], {}),
        (["host=other dbname=shop"], {"host": "db", "port": 5433}),
        ([], {"dsn": "host=db,standby port=5433,5434 user=shop"}),
        ([None], {"database": "shop", "host": ["db", "standby"], "port": [5433, 5434], "user": "ada"}),
    ],
)
def test_arguments_of_postgresql_name_the_database(args, kwargs):
    assert parse_arguments("postgresql", args, kwargs).attributes() == SHOP


def test_variables_of_postgresql_are_defaults(monkeypatch):
    monkeypatch.setenv("PGHOST", "db")
    monkeypatch.setenv("PGPORT", "5433")
    monkeypatch.setenv("PGDATABASE", "other")

    assert parse_arguments("postgresql", [], {"dbname": "shop", "host": ""}).attributes() == SHOP


@pytest.mark.parametrize(
    "dsn", ["secret", "password='secret", *(f"postgresql://ada:12{mark}secret@db/shop" for mark in "/?#")]
)
def test_invalid_connection_string_reveals_nothing(dsn):
    assert parse_arguments("postgresql", [dsn], {}).attributes() == {"db.system.name": "postgresql"}


@pytest.mark.parametrize("key", ["database", "db"])
def test_arguments_of_mysql_name_the_database(key):
    assert parse_arguments("mysql", [], {key: "shop", "host": "db"}) == Database("mysql", "shop", "db")
