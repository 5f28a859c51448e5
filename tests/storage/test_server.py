import secrets
from contextlib import closing
from socket import create_server
from urllib.parse import quote

import pytest
from spanhouse_storage import (
    QueryLimits,
    SchemaError,
    ServerConfig,
    StoreConfig,
    StoreError,
    StoreUnavailable,
    migrate,
    open_store,
)
from spanhouse_storage.engine import server
from spanhouse_storage.engine.server import ServerEngine, receive_timeout

from tests.clickhouse_front.process import running_front
from tests.support.clickhouse import ClickHouse
from tests.support.ports import free_port

USER, PASSWORD = "reader", "p@ss:w/rd"


@pytest.fixture(scope="module")
def protected_url(tmp_path_factory):
    """Return the URL of a server that requires a password."""
    with running_front(tmp_path_factory.mktemp("protected"), user=USER, password=PASSWORD) as url:
        yield url


def config(url, *, password=PASSWORD, database="default"):
    return StoreConfig(engine=ServerConfig(url=url, user=USER, password=password, database=database))


@pytest.mark.slow
def test_wrong_password_is_not_retryable(protected_url):
    with pytest.raises(StoreError, match=r"cannot open the store at .*Authentication failed") as error:
        open_store(config(protected_url, password="wrong"))
    assert not isinstance(error.value, StoreUnavailable)


@pytest.mark.slow
def test_url_for_tests_can_contain_credentials(protected_url):
    clickhouse = ClickHouse.parse(protected_url.replace("://", f"://{USER}:{quote(PASSWORD, safe='')}@"))
    assert clickhouse == ClickHouse(protected_url, USER, PASSWORD)
    with closing(open_store(StoreConfig(engine=clickhouse.config()))) as store:
        assert store.rows("SELECT currentDatabase() AS name") == [{"name": "default"}]


@pytest.mark.slow
def test_old_server_is_rejected(protected_url, monkeypatch):
    monkeypatch.setattr(server, "MIN_VERSION", (99, 4))
    with pytest.raises(
        StoreError, match=r"ClickHouse \d+\.\d+\.\S+ at http\S+ is too old: .* needs 99\.4 or later"
    ) as error:
        open_store(config(protected_url), create_database=True)
    assert not isinstance(error.value, StoreUnavailable)


def test_unavailable_server_is_retryable():
    url = f"http://127.0.0.1:{free_port()}"
    with pytest.raises(StoreUnavailable, match="cannot open the store at"):
        open_store(config(url))


@pytest.mark.slow
def test_missing_database_is_only_created_on_request(protected_url):
    store_config = config(protected_url, database=f"test_{secrets.token_hex(6)}")
    for _ in range(2):
        with pytest.raises(SchemaError, match=r"has no database 'test_.*run `spanhouse migrate`"):
            open_store(store_config)
    with closing(open_store(store_config, create_database=True)) as store:
        assert migrate(store) == 0
    with closing(open_store(store_config)) as store:
        assert store.rows("SELECT count() AS n FROM all_spans") == [{"n": 0}]


@pytest.mark.parametrize("url", ["http://user:secret@host:8123", "https://user@host", "http://:secret@host"])
def test_url_with_password_is_rejected_without_repeating_it(url):
    with pytest.raises(ValueError, match="must be set separately") as error:
        open_store(StoreConfig(engine=ServerConfig(url=url)))
    assert "secret" not in str(error.value)


@pytest.mark.slow
def test_silent_server_causes_a_timeout():
    with closing(create_server(("127.0.0.1", 0))) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        with pytest.raises(StoreUnavailable, match="timed out"):
            ServerEngine(ServerConfig(url=url), receive_timeout=1).client()


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.001, 10, 300, 3600])
def test_receive_timeout_is_longer_than_the_query_timeout(seconds):
    assert receive_timeout(QueryLimits(seconds=seconds)) > seconds + 30
