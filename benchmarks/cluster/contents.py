"""What the servers of a cluster have stored."""

from __future__ import annotations

from contextlib import suppress

import httpx2

from benchmarks.load.templates import Fingerprint
from benchmarks.store_contents import read_fingerprint
from tests.cluster.cluster import DATABASE, SHARD_DATABASE, Cluster
from tests.cluster.nodes import QueryError, Server

_IDS_PER_QUERY = 4_000_000
_LAG = f"SELECT now64(3)::Float64 - max(arrived)::Float64 FROM {SHARD_DATABASE}.arrivals HAVING count() > 0"
_DOUBLED_SPANS = f"SELECT count() - uniqExact(span_id) FROM {DATABASE}.spans_v2 WHERE {{slice}}"
_SPLIT_TRACES = f"""
SELECT count(), countIf(is_split) FROM
(SELECT min(_shard_num) != max(_shard_num) AS is_split FROM {DATABASE}.trace_index WHERE {{slice}} GROUP BY trace_id)
"""
_DIFFERENCES = f"""
SELECT sumIf(-excess, excess < 0), sumIf(excess, excess > 0) FROM
(
    SELECT sum(spans) AS excess FROM
    (
        SELECT service, intDiv(toUnixTimestamp({{column}}), {{seconds}}) AS period, toInt64(sum(r.spans)) AS spans
        FROM {DATABASE}.{{table}} AS r GROUP BY ALL
        UNION ALL
        SELECT service, intDiv(toUnixTimestamp(ts), {{seconds}}) AS period, -toInt64(count())
        FROM {DATABASE}.spans_v2 GROUP BY ALL
    )
    GROUP BY service, period
)
"""
_RED_TABLES = {"red_1m": ("minute", 60), "red_1h": ("hour", 3600), "red_1d": ("day", 86_400)}


def measure_lag(cluster: Cluster) -> dict[int, float]:
    """Return the age in seconds of the newest segment of each shard that responds and has one."""
    lags: dict[int, float] = {}
    for server in list(cluster.servers.values()):
        with suppress(QueryError, httpx2.TransportError):
            for (lag,) in server.query(_LAG):
                lags[server.shard] = min(round(float(lag), 1), lags.get(server.shard, float("inf")))
    return lags


def count_by_server(cluster: Cluster) -> dict[str, int]:
    sql = f"SELECT count() FROM {SHARD_DATABASE}.spans_v2"
    return {name: server.number(sql) for name, server in cluster.servers.items()}


def replicas_agree(cluster: Cluster) -> bool:
    counts = {(cluster.servers[name].shard, count) for name, count in count_by_server(cluster).items()}
    return len(counts) == len(dict(counts))


def compare_with_sent(cluster: Cluster, sent: Fingerprint) -> dict[str, dict[str, int]]:
    """Return the missing and doubled spans of each table. RED is compared with the spans, by service and period."""
    server = cluster.shard(1)[0]
    with cluster.open(server) as store:
        stored = read_fingerprint(store)
    doubled = 0 if stored == sent else _sum_slices(server, _DOUBLED_SPANS, "span_id", stored.spans)[0]
    excess = server.number(f"SELECT sum(spans) FROM {DATABASE}.trace_index") - sent.spans
    tables = {
        "spans": {"missing": sent.spans - stored.spans + doubled, "doubled": doubled, "other_ids": int(stored != sent)},
        "trace_index": {"missing": max(0, -excess), "doubled": max(0, excess)},
    }
    for table, (column, seconds) in _RED_TABLES.items():
        (row,) = server.query(_DIFFERENCES.format(table=table, column=column, seconds=seconds))
        tables[table] = {"missing": int(row[0]), "doubled": int(row[1])}
    return tables


def count_split_traces(cluster: Cluster) -> tuple[int, int]:
    """Return the number of all traces, and of those that have spans on several shards."""
    server = cluster.shard(1)[0]
    rows = server.number(f"SELECT count() FROM {DATABASE}.trace_index")
    traces, split = _sum_slices(server, _SPLIT_TRACES, "trace_id", rows)
    return traces, split


def _sum_slices(server: Server, sql: str, key: str, rows: int) -> list[int]:
    """Run a query on slices of the ids that fit into memory, and return the sum of each column."""
    slices = rows // _IDS_PER_QUERY + 1
    results = [server.query(sql.format(slice=f"sipHash64({key}) % {slices} = {index}"))[0] for index in range(slices)]
    return [sum(map(int, column)) for column in zip(*results, strict=True)]
