"""Statements through nginx, which sends them to both servers in turn and has the default limits for URLs."""

import asyncio
import signal
from contextlib import closing
from dataclasses import replace

import anyio
import pytest
from spanhouse_storage import StoreConfig, StoreUnavailable, open_store

from tests.access.guide import listening
from tests.support.polling import eventually
from tests.support.ports import free_ports
from tests.support.programs import require_program

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

NGINX = """daemon off; master_process off; pid nginx.pid; events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    upstream clickhouse {{ {servers} }}
    server {{
        listen 127.0.0.1:{port};
        client_max_body_size 64m;
        location / {{ proxy_pass http://clickhouse; proxy_read_timeout 330s; }}
    }}
}}"""
ENDLESS = "SELECT sum(sleepEachRow(0.05)) FROM clusterAllReplicas(spanhouse, system.numbers)"
RUNNING = "SELECT count() FROM system.processes WHERE query ILIKE '%sleepEachRow%' AND query_id != queryID()"


@pytest.fixture
def pool(shards, tmp_path):
    (port,), urls = free_ports(1), [shards.config_of(number).url for number in shards.numbers]
    servers = "".join(f"server {url.removeprefix('http://')};" for url in urls)
    (tmp_path / "nginx.conf").write_text(NGINX.format(servers=servers, port=port))
    config = StoreConfig(engine=replace(shards.config, url=f"http://127.0.0.1:{port}"))
    command = [require_program("nginx"), "-p", tmp_path, "-c", "nginx.conf", "-e", "stderr"]
    with listening(command, port), closing(open_store(config)) as store:
        yield store.open_pool(1, replace(config.limits, seconds=3600))


@pytest.mark.parametrize("output", [None, "TSV"])
async def test_cancelled_query_ends_on_all_servers(shards, pool, output):
    def count_running():
        return [int(shards.query(number, RUNNING)[0][0]) for number in shards.numbers]

    async def query():
        settings = {"max_block_size": 1}
        await (pool.raw(ENDLESS, output=output, settings=settings) if output else pool.rows(ENDLESS, settings=settings))

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(query)
        await anyio.to_thread.run_sync(eventually, lambda: all(count_running()))
        tasks.cancel_scope.cancel()

    eventually(lambda: not any(count_running()))
    assert (await pool.rows("SELECT 1 AS one")).rows == [{"one": 1}]


async def test_long_values_reach_the_server_also_with_a_long_statement(pool):
    values, padding = {"texts": ["ü +&%\n\\'"] * 5000, "empty": ""}, "é" * 100_000
    select = f"SELECT concat({{texts:Array(String)}}[5000], {{empty:String}}) AS text, length('{padding}') AS size"

    await pool.execute(f"INSERT INTO rollups_accepted {select}", values)

    expected = [{"text": values["texts"][0], "size": 200_000}]
    assert (await pool.rows(select, values)).rows == expected
    assert (await pool.rows("SELECT tenant AS text, batch AS size FROM rollups_accepted")).rows == expected


async def test_statements_avoid_a_server_that_hangs_and_errors_name_its_shard(shards, pool):
    await pool.rows("SELECT 1")
    shards.send_signal(1, signal.SIGSTOP)
    try:
        for _ in range(2):
            assert (await pool.rows("SELECT count() AS users FROM access_users")).rows == [{"users": 0}]
        queries = (pool.rows(f"SELECT count() FROM {table}") for table in ("spans_v2", "logs", "access_users"))
        first, waiting, unsharded = await asyncio.gather(*queries, return_exceptions=True)
        assert [str(error).partition(":")[0] for error in (first, waiting)] == ["the shard 02 is down"] * 2
        assert (first.__cause__ is not None, waiting.__cause__) == (True, None)  # only the first has tried it
        assert unsharded.rows
        with pytest.raises(StoreUnavailable, match="does not respond"):  # noqa: PT012 - any of them may reach it
            while True:  # such a statement must not run twice
                await pool.execute("INSERT INTO rollups_accepted SELECT 'shop', 1")
    finally:
        shards.kill(1)
