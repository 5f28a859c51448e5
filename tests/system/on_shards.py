"""Run the command `spanhouse` on `ShardServers`, and pass its mutations of spans on, as a Replicated database does."""

import os

import httpx2
from spanhouse_cli.main import main
from spanhouse_storage.pool import QueryPool

_execute = QueryPool.execute


async def execute_on_both_shards(pool, sql, *arguments, **options):
    if sql.startswith(("ALTER TABLE", "DELETE FROM")) and ".spans_v2 " in sql:
        async with httpx2.AsyncClient(trust_env=False, timeout=None) as client:
            response = await client.post(os.environ["OTHER_SHARD"], content=sql, params={"mutations_sync": 1})
        response.raise_for_status()
    await _execute(pool, sql, *arguments, **options)


if __name__ == "__main__":
    QueryPool.execute = execute_on_both_shards
    main()
