"""What the target needs before it can replace the embedded engine."""

import secrets

from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.errors import StoreUnavailable
from spanhouse_storage.pool import QueryPool
from spanhouse_storage.promotion.blocks import BlockReader, insert_block
from spanhouse_storage.promotion.comparison import compare
from spanhouse_storage.promotion.plan import Step
from spanhouse_storage.promotion.tables import read_tables
from spanhouse_storage.tables import STATE


async def copy_state(source: QueryPool, target: QueryPool) -> None:
    """Copy the tables of `STATE`, while nothing writes to them. They must be empty in the target."""
    tables = await read_tables(source)
    steps = [Step(name, tables[name].rows) for name in STATE if tables[name].rows]
    for step in steps:
        reader, after = BlockReader(source, tables[step.table], step, 1), None
        while True:
            block = await reader.read(after)
            await insert_block(target, block, f"promote-{secrets.token_hex(8)}", [Shard()])
            if (after := block.last) is None:
                break
    if differences := await compare(source, target, steps):
        raise StoreUnavailable(f"the target lacks copied rows: {'; '.join(differences)}")
