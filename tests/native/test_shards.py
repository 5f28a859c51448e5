"""A segment can be divided by trace id, as ClickHouse divides rows among shards."""

import time

import pytest
import spanhouse_native
from spanhouse_storage.ingest.frame import encode_frame

from benchmarks.load.requests import Scenario
from tests.native.records import assert_same_rows
from tests.native.trace_tables import read_tables

SHARDS = 5
SHARD = f"jumpConsistentHash(cityHash64(trace_id), {SHARDS})"


@pytest.mark.slow
def test_shards_have_whole_traces_and_together_all_rows(embedded, tmp_path):
    requests, now = Scenario("shop", "gateway").requests(cycle=500, spans=500), time.time_ns()
    whole, sharded = (
        b"".join(encode_frame(tenant, now, item.body) for item in requests) for tenant in ("whole", "sharded")
    )
    (tmp_path / "whole").write_bytes(whole)
    embedded.insert_segment(tmp_path / "whole", "whole")
    sql = f"SELECT DISTINCT {SHARD} AS n FROM spans_v2 WHERE tenant = 'sharded'"
    for number, blocks in enumerate(spanhouse_native.convert_traces(sharded, SHARDS)):
        for table, block in blocks:
            embedded.insert_block(table, block, f"shard {number}")
        assert sorted(row["n"] for row in embedded.rows(sql)) == list(range(number + 1))
    tables = read_tables(embedded, "whole")
    assert_same_rows(tables, read_tables(embedded, "sharded"))
    assert len(tables["spans_v2"]) >= 500


def test_there_must_be_a_shard():
    with pytest.raises(ValueError, match="zero"):
        spanhouse_native.convert_traces(b"", 0)
