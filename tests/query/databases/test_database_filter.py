from spanhouse_query.databases.statement_query import DATABASE_KEYS
from spanhouse_query.databases.trace_filter import database_filter

UNNAMED = {"db.system": "postgresql", "server.address": "db1"}
NAMED = UNNAMED | {"db.name": "shop"}


def filter_for(*clients):
    return database_filter("postgresql:shop", [[client.get(key, "") for key in DATABASE_KEYS] for client in clients])


def test_filter_has_the_address_only_if_a_client_reports_no_namespace():
    assert filter_for(NAMED) == 'db.system = "postgresql" and db.name = "shop"'
    assert filter_for(NAMED, UNNAMED).count('server.address = "db1"') == 2
