"""Corrections of spans on the oldest engine, as a restricted user."""

import random
import time

import anyio
from spanhouse_storage import migrate

from tests.collector.test_corrections import Tenants, create_job
from tests.engines.engine_server import OLD_RELEASES, EngineServer
from tests.support import related_spans as shapes


async def correct(store):
    await create_job(store).step()


def test_shuffled_and_repeated_spans_give_the_rows_of_one_segment(tmp_path):
    generator = random.Random(0)
    with EngineServer(tmp_path / "server", OLD_RELEASES[0]) as engine, engine.open() as store:
        migrate(store)
        tenants, spans = Tenants(store, tmp_path), shapes.all_shapes(generator, time.time_ns(), has_flags=False)
        tenants.send("whole", spans)
        tenants.send("parts", *shapes.shuffled_batches(generator, spans, 6))

        anyio.run(correct, store)

        tenants.assert_equal()
