"""A server that has moved old spans to a real S3 server."""

import time
from contextlib import ExitStack, closing

import pytest
from spanhouse_storage import ServerConfig, StoreConfig, migrate, open_store

from tests.migrations.earlier_stores import insert_spans, use_former_key, write_earlier_store
from tests.support.polling import eventually
from tests.support.programs import require_program
from tests.support.s3_server import S3Server, tiered_server
from tests.support.spans import SECOND, request, span

DAY = 86_400 * SECOND
COLD_ROWS = "SELECT sum(rows) AS count FROM system.parts WHERE table = '{}' AND active AND disk_name != 'default'"


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.parametrize("tables", [("spans",), ("spans", "spans_v2")], ids="+".join)
def test_cold_spans_return_to_the_cold_volume(tmp_path, last_release, tables):
    s3 = S3Server(require_program("weed"), tmp_path / "s3")
    spans = [span(start=time.time_ns() - age * DAY) for age in (4, 0)]
    with ExitStack() as stack:
        stack.callback(s3.kill)
        s3.start()
        server = stack.enter_context(tiered_server(tmp_path / "server", s3))
        write_earlier_store(last_release, server.url, request({"cart": spans}))
        store = stack.enter_context(closing(open_store(StoreConfig(engine=ServerConfig(url=server.url)))))
        if "spans_v2" in tables:
            use_former_key(store)
            insert_spans(store, 4, days=4)
        for table in tables:
            store.command(f"ALTER TABLE {table} MODIFY SETTING storage_policy = 'tiered'")
            store.command(f"ALTER TABLE {table} MODIFY TTL toDateTime(ts) + toIntervalHour(60) TO VOLUME 'cold'")
            eventually(lambda table=table: store.rows(COLD_ROWS.format(table)) == [{"count": 1}])

        migrate(store)

        eventually(lambda: store.rows(COLD_ROWS.format("spans_v2")) == [{"count": len(tables)}])
        assert len(store.rows("SELECT span_id FROM spans_v2")) == (6 if "spans_v2" in tables else 2)
