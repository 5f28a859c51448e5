import secrets
from contextlib import closing

import pytest
from spanhouse_storage import EmbeddedConfig, QueryLimits, StoreConfig, open_store

from tests.alerting.commits.processes import Cluster
from tests.support.replicas import create_alerting_tables


@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module", params=["embedded", pytest.param("server", marks=pytest.mark.slow)])
def store(request, tmp_path_factory):
    if request.param == "embedded":
        engine = EmbeddedConfig(path=tmp_path_factory.mktemp("store"))
    else:
        engine = request.getfixturevalue("clickhouse").config(f"test_{secrets.token_hex(6)}")
    with closing(open_store(StoreConfig(engine=engine), create_database=True)) as store:
        create_alerting_tables(store)
        yield store
        if request.param == "server":
            store.command(f"DROP DATABASE {engine.database}")


@pytest.fixture(scope="module")
def pool(store):
    return store.open_pool(4, QueryLimits(seconds=600))


@pytest.fixture
def cluster(store, pool):
    """Return processes on empty tables. Tests cannot share them, because all tenants have the same lease."""
    for table in ("leases", "alert_changes", "alert_acts"):
        store.command(f"TRUNCATE TABLE {table}")
    return Cluster(store, pool)
