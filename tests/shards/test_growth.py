"""`spanhouse shards`, and the sharding keys while shards are added."""

import json
import time

import pytest
from spanhouse_storage import METRICS, StoreUnavailable
from spanhouse_storage.cluster.placement import sharding_key
from spanhouse_storage.cluster_admin import growth

from tests.support.command import invoke_command
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.shard_servers import ShardServers
from tests.support.spans import request, segment, span

pytestmark = pytest.mark.slow

SERIES = 40
WINDOWS = f"""
INSERT INTO metric_numbers_5m (tenant, metric, series, until, version)
SELECT 't', 'm', number, toDateTime({{until:UInt32}}), now64(3) FROM numbers({SERIES})
"""
WINDOW_SHARDS = """
SELECT count() AS rows, uniqExact(_shard_num) AS shards FROM metric_numbers_5m FINAL WHERE until = {until:UInt32}
"""


def test_sharding_keys_equal_the_split_of_the_native_module(shards, store, tmp_path):
    path = tmp_path / "segment"
    path.write_bytes(segment([request({"web": [span() for _ in range(SERIES)]}).SerializeToString()]))
    store.insert_segment(path, path.parent.name)
    path.write_bytes(metrics_segment([metrics_request({"web": [gauge(f"g{n}", number(1)) for n in range(SERIES)]})]))
    store.insert_segment(path, path.parent.name, METRICS)
    for table in ("spans_v2", "trace_index", "metric_series", "metric_numbers"):
        for shard in shards.numbers:
            keys = shards.query(shard, f"SELECT DISTINCT {sharding_key(table, 2)} FROM spanhouse_shard.{table}")
            assert keys == [[str(shard)]]


def test_shards_are_listed_with_their_state(shards, store):
    store.command("INSERT INTO spans_v2 (trace_id, ts) SELECT toFixedString('', 16), now64(9) FROM numbers(3)")
    listed = json.loads(invoke_command("shards", *shards.flags, "--json").stdout)
    assert [(shard["name"], shard["in_use"]) for shard in listed] == [("01", True), ("02", True)]
    replicas = [replica for shard in listed for replica in shard["replicas"]]
    assert sorted((each["state"], each["spans"]) for each in replicas) == [("up", 0), ("up", 3)]
    for count, message in (("1", "cannot shrink"), ("3", "has no shard number 3")):
        refused = invoke_command("shards", *shards.flags, "--use", count)
        assert (refused.returncode, message in refused.stderr) == (1, True)


def test_server_without_the_macros_of_a_cluster_is_named(shards):
    result = invoke_command("migrate", "--store-replicated", f"--store={shards.url}", "--store-database=other")
    assert result.stderr == f"Error: the configuration of {shards.url} lacks these macros: cluster\n"
    result = invoke_command("migrate", "--store-replicated", *shards.flags)
    assert (result.returncode, "is not replicated" in result.stderr) == (1, True)


def test_windows_keep_their_shard_if_the_change_is_interrupted(tmp_path, monkeypatch):
    with ShardServers(tmp_path, count=2, used=1) as servers, servers.open() as store:

        def compute(until):
            store.command(WINDOWS, {"until": until})
            return store.rows(WINDOW_SHARDS, {"until": until})[0]

        def fail(*_):
            raise StoreUnavailable("interrupted")

        servers.kill(1)
        refused = invoke_command("shards", *servers.flags, "--use=2")
        assert "no server of the shard 02 responds" in refused.stderr
        listed = invoke_command("shards", *servers.flags)
        assert (listed.returncode, listed.stdout.splitlines()[2].split()[-1]) == (1, "down")
        servers.start(1)
        with monkeypatch.context() as patch, pytest.raises(StoreUnavailable):  # noqa: PT012
            patch.setattr(growth, "change_schema", fail)
            growth.use_shards(store, 2)
        meanwhile = int(time.time()) + 1
        assert compute(meanwhile) == {"rows": SERIES, "shards": 1}
        assert invoke_command("shards", *servers.flags, "--use=2").returncode == 0
        assert compute(meanwhile) == {"rows": SERIES, "shards": 1}
        assert compute(meanwhile + 86_400) == {"rows": SERIES, "shards": 2}
        assert len(store.shards.current(2)) == 2
