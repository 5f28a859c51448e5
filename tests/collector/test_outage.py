"""After an outage of ClickHouse, new data and the backlog both become queryable."""

import asyncio
import time
from contextlib import ExitStack

import pytest
from anyio import to_thread
from spanhouse_storage import ServerConfig, StoreConfig, open_store

from tests.clickhouse_front.process import running_front
from tests.support.ports import free_port
from tests.support.schema import copy_schema
from tests.support.spans import request, span

pytestmark = pytest.mark.anyio

SPANS = 200
BACKLOG = 24


class Server:
    """A ClickHouse server that can be restarted under the same URL."""

    def __init__(self, directory):
        copy_schema(directory / "engine")
        self._directory = directory
        self._port = free_port()
        self._process = ExitStack()

    def start(self):
        return self._process.enter_context(running_front(self._directory, port=self._port))

    def stop(self):
        self._process.close()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("clickhouse"))
    yield server
    server.stop()


@pytest.fixture(scope="module")
def store(server):
    store = open_store(StoreConfig(engine=ServerConfig(url=server.start())))
    yield store
    store.close()


def body_with(name, spans=SPANS):
    return request({"web": [span(name) for _ in range(spans)]}).SerializeToString()


async def post_until_accepted(running, body):
    """Retry without waiting for the delay."""
    while (response := await running.post(body)).status_code != 200:
        assert (response.status_code, b"log_quota" in response.content) == (503, True)
        await asyncio.sleep(0.1)


async def retry_after(running, body):
    """Return the delay if a request is refused, and 0 if it is accepted."""
    response = await running.post(body)
    return int(response.headers["retry-after"]) if response.status_code == 503 else 0


async def count_attempts(running, body):
    """Retry after the delay, and return the number of attempts."""
    attempts = 1
    while delay := await retry_after(running, body):
        await asyncio.sleep(delay)
        attempts += 1
    return attempts


async def wait_for_name(store, name):
    sql, parameters = "SELECT count() AS n FROM all_spans WHERE name = {name:String}", {"name": name}
    while not (await to_thread.run_sync(store.rows, sql, parameters))[0]["n"]:
        await asyncio.sleep(0.02)


@pytest.mark.slow
async def test_new_data_is_queryable_before_the_backlog_is_stored(start, store, server):
    bodies = {f"before {number:02}": body_with(f"before {number:02}") for number in range(BACKLOG)}
    large_body = body_with("large", 6 * SPANS)
    async with start(segment_bytes=1, log_quota=sum(map(len, bodies.values())) + len(large_body) // 2) as running:
        await to_thread.run_sync(server.stop)
        start_time = time.monotonic()
        for body in bodies.values():
            assert await retry_after(running, body) == 0
        duration = time.monotonic() - start_time
        assert 1 <= await retry_after(running, large_body) <= 1.5 * duration + 2
        await asyncio.sleep(max(0.0, 4 - duration))
        assert await retry_after(running, large_body) >= 4

        await to_thread.run_sync(server.start)
        attempts = asyncio.create_task(count_attempts(running, large_body))
        await post_until_accepted(running, body_with("after"))
        await wait_for_name(store, "after")
        assert running.status["log"]["segments"] > BACKLOG / 4
        assert await attempts <= 5

        await running.wait_for_empty_log()
        rows = store.rows("SELECT name, count() AS n, uniq(span_id) AS ids FROM all_spans GROUP BY name")
        expected = dict.fromkeys([*bodies, "after"], (SPANS, SPANS)) | {"large": (6 * SPANS, 6 * SPANS)}
        assert {row["name"]: (row["n"], row["ids"]) for row in rows} == expected
        assert running.status["quarantined"] == 0
