"""Each release as a server that remembers the token of an insert, but has lost some of its parts."""

import shutil
import time

import pytest
from spanhouse_storage import TRACES, migrate
from spanhouse_storage.ingest.frame import encode_frame
from spanhouse_storage.lost_parts import insert_and_compare

from tests.engines.engine_server import DATABASE, RELEASES, EngineServer
from tests.engines.traffic import SPANS_PER_ORDER, orders

LOST_PARTS = f"SELECT path FROM system.parts WHERE database = '{DATABASE}' AND table IN ('spans_v2', 'red_1m')"
TOTALS = """
SELECT (SELECT count() FROM spans_v2) AS spans, (SELECT sum(spans) FROM trace_index) AS indexed,
    (SELECT sum(spans) FROM red_1m) AS by_minute, (SELECT sum(spans) FROM red_1h) AS by_hour
"""


@pytest.mark.parametrize("release", RELEASES)
def test_restricted_user_stores_the_lost_parts_again(tmp_path, release):
    now, segment = time.time_ns(), tmp_path / "segment"
    segment.write_bytes(encode_frame("shop", now, orders(now).SerializeToString()))
    engine = EngineServer(tmp_path / "engine", release)
    with engine, engine.open() as store:
        migrate(store)
        store.insert_segment(segment, "token")
        lost_parts = store.rows(LOST_PARTS)
    for part in lost_parts:
        shutil.rmtree(part["path"])

    with engine, engine.open() as store:
        assert store.rows(TOTALS)[0]["spans"] == 0
        insert_and_compare(store, segment, "token", TRACES, now)

        assert set(store.rows(TOTALS)[0].values()) == {SPANS_PER_ORDER}
