"""CPU time of building histograms for the next tier: python -m benchmarks.monitors.upstream --agents 5000 --minutes 60

Each agent has 100 series with a point every 30 s. The rows are created in the store, without a collector.
"""

from __future__ import annotations

import argparse
import asyncio
import gzip
import json
import tempfile
import time
from contextlib import closing
from pathlib import Path

from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.points import PointSource
from spanhouse_monitors.upstream.revisions import revise
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_runtime.units import MINUTE_MS
from spanhouse_storage import EmbeddedConfig, QueryLimits, Store, StoreConfig, migrate, open_store

_HOUR = 60 * MINUTE_MS
_METRIC = "concat('system.metric', toString(series % 20))"
_RESOURCES = """
INSERT INTO resources (tenant, id, service, attributes, first_seen, last_seen)
SELECT 'default', number, 'spanhouse-agent',
    map('host.name', toString(number), 'cloud.region', 'eu', 'cloud.availability_zone', toString(number % 20)),
    now64(3), now64(3)
FROM numbers({agents:UInt32})
"""
_SERIES = f"""
INSERT INTO metric_series (tenant, metric, series, type, resource_id, attributes, first_seen, last_seen)
SELECT 'default', {_METRIC}, number AS series, 'gauge', intDiv(series, 100),
    map('state', toString(series % 100 % 3), 'device', toString(series % 100)), now64(3), now64(3)
FROM numbers({{agents:UInt32}} * 100)
"""
_POINTS = f"""
INSERT INTO metric_numbers (tenant, metric, series, ts, value)
SELECT 'default', {_METRIC}, intDiv(number, 2) AS series,
    fromUnixTimestamp64Milli(toInt64({{until:Int64}} - number % 2 * 30000 - intDiv(series, 100) % 30 * 1000), 'UTC'),
    cityHash64(number, {{until:Int64}}) % 1000 / 1000
FROM numbers({{agents:UInt32}} * 200)
"""
_ARRIVAL = "INSERT INTO metric_arrivals (tenant, until) SELECT 'default', intDiv({until:Int64}, 1000)"


async def _measure(store: Store, agents: int, minutes: int) -> dict[str, float]:
    until = time.time_ns() // 1_000_000 // _HOUR * _HOUR
    for sql in (_RESOURCES, _SERIES, _ARRIVAL):
        store.command(sql, {"agents": agents, "until": until})
    for minute in range(minutes):
        store.command(_POINTS, {"agents": agents, "until": until - minute * MINUTE_MS})
    store.command("SYSTEM STOP MERGES")
    options = UpstreamOptions(collectors=(), metrics=["system.*"], min_nodes=5)
    source, pool = PointSource(options.metrics), store.open_pool(1, QueryLimits(seconds=120, threads=1))
    with TenantQueries(store, options.tenant, pool=pool).context(until) as context:
        start = time.process_time()
        counts = await source.count(context.reader, until - _HOUR, until, 0)
        counted = time.process_time()
        readings = await source.read(context.reader, [until])
        first = revise(source.name, until, readings[until], [], "benchmark", options)
        built = time.process_time()
        late_minutes = sorted(counts)[-15:]
        await source.list_resources(context.reader, late_minutes[0])
        for minute, reading in (await source.read(context.reader, late_minutes, [agents // 2])).items():
            revise(source.name, minute, reading, [first], "benchmark", options)
        corrected = time.process_time()
    return {
        "counted_points": sum(counts.values()),
        "count_cpu_seconds": round(counted - start, 2),
        "points_of_minute": readings[until].inputs,
        "minute_cpu_seconds": round(built - counted, 2),
        "minute_compressed_bytes": len(gzip.compress(first.body)),
        "late_agent_minutes": len(late_minutes),
        "late_agent_cpu_seconds": round(corrected - built, 2),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, default=5000)
    parser.add_argument("--minutes", type=int, default=60, choices=range(1, 61), metavar="1..60")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="spanhouse-bench-") as directory:
        config = StoreConfig(engine=EmbeddedConfig(path=Path(directory)))
        with closing(open_store(config)) as store:
            migrate(store)
            print(json.dumps(asyncio.run(_measure(store, arguments.agents, arguments.minutes))))


if __name__ == "__main__":
    main()
