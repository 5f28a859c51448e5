"""Authentication, disconnecting clients, shutdown and restart."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from clickhouse_connect.driver.exceptions import DatabaseError, OperationalError

from tests.clickhouse_front.clients import ENDLESS_QUERY, connect, count_running, get
from tests.clickhouse_front.process import running_front
from tests.support.polling import eventually
from tests.support.ports import free_port

pytestmark = pytest.mark.slow


def test_data_survives_restart_on_same_port(tmp_path: Path) -> None:
    port = free_port()
    with running_front(tmp_path, port=port) as url, connect(url) as client:
        client.command("CREATE TABLE t (id UInt64) ORDER BY id")
        client.insert("t", [[7]], column_names=["id"])
    with running_front(tmp_path, port=port) as new_url, connect(new_url) as client:
        assert new_url == url
        assert client.query("SELECT id FROM t").result_rows == [(7,)]


def test_only_configured_user_is_accepted(tmp_path: Path) -> None:
    with running_front(tmp_path, user="ann", password="s:cret") as url:
        with connect(url, username="ann", password="s:cret") as client:
            assert client.command("SELECT 1") == 1
        for user, password in (("ann", "wrong"), ("bob", "s:cret"), ("default", "")):
            with pytest.raises(DatabaseError) as error_info:
                connect(url, username=user, password=password)
            assert error_info.value.code == 516
        keys = {"X-ClickHouse-User": "ann", "X-ClickHouse-Key": "s:cret"}
        assert get(f"{url}/?query=SELECT+1", keys)[:2] == (200, "1\n")
        assert get(f"{url}/?query=SELECT+1")[0] == 403
        assert get(f"{url}/ping")[:2] == (200, "Ok.\n")


def test_disconnect_kills_query(front: str) -> None:
    # The driver sets cancel_http_readonly_queries_on_client_close by default.
    with connect(front, send_receive_timeout=1) as client, connect(front) as other:
        with pytest.raises(OperationalError):
            client.query(ENDLESS_QUERY + " /* gone */")
        eventually(lambda: count_running(other, "/* gone */") == 0)


def test_shutdown_kills_running_queries(tmp_path: Path) -> None:
    with ThreadPoolExecutor(1) as threads:
        with running_front(tmp_path) as url, connect(url) as client, connect(url) as other:
            future = threads.submit(client.query, ENDLESS_QUERY + " /* last */")
            eventually(lambda: count_running(other, "/* last */") == 1)
        assert isinstance(future.exception(), DatabaseError)


def test_second_server_on_same_directory_does_not_start(tmp_path: Path) -> None:
    with running_front(tmp_path), pytest.raises(RuntimeError, match="before it was ready"), running_front(tmp_path):
        pytest.fail("a second front started")
