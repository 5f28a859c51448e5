import asyncio
import random
import socket
from contextlib import asynccontextmanager

import numpy as np
import pytest
import uvicorn
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig
from spanhouse_collector.admission.api_keys import ApiKeyFile, add_key
from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.received import ReceivedSource
from spanhouse_query import create_app
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_storage import DataDirectory
from starlette.testclient import TestClient

from tests.monitors.upstream.tiers import CPU, HOUR, MINUTE, START, Tier, cpu, repeating_to

pytestmark = [pytest.mark.anyio, pytest.mark.slow]


@asynccontextmanager
async def running_collector(store, folder, *tiers):
    """Run a collector with a key for each tier. Yields its URL, and a function that waits until its data is stored."""
    for tier in tiers:
        tier.key_file = folder / tier.tenant
        tier.key_file.write_text(add_key(folder / "keys", tier.tenant, tier.tenant) + "\n")
    data = DataDirectory(folder / "data")
    data.lock()
    config = CollectorConfig(otlp_grpc="127.0.0.1:0", metrics_segment_age=0.2)
    collector = Collector(config, store, data, CollectorRegistry(), keys=ApiKeyFile(folder / "keys"))
    await collector.start()
    server = uvicorn.Server(uvicorn.Config(collector.http_app, log_level="warning", lifespan="off"))

    async def wait_until_stored():
        while collector.status()["log"]["bytes"]:
            await asyncio.sleep(0.02)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        task = asyncio.create_task(server.serve(sockets=[listener]))
        try:
            yield f"http://127.0.0.1:{listener.getsockname()[1]}", wait_until_stored
        finally:
            server.should_exit = True
            await task
            await collector.stop(60)
            data.unlock()


async def test_top_has_the_values_of_the_bottom_despite_late_and_repeated_data(store, server_store, tmp_path):
    rng = random.Random(20)
    # Both senders have nodes in the same zones.
    bottoms, middle, top = [Tier(server_store), Tier(store)], Tier(store), Tier(store)
    rounds = [START + minutes * MINUTE + 10_000 for minutes in (0, 9, 10, 70, 131)]
    values, arrivals = [], {(now, bottom.tenant): [] for now in rounds for bottom in bottoms}
    for node in range(24):
        place, tenant = {"region": rng.choice(["eu", "us"]), "zone": rng.choice("ab")}, rng.choice(bottoms).tenant
        for at in range(START - rng.choice([0, rng.randrange(30_000)]), START + 10 * MINUTE, 30_000):
            # Sums of these values are exact in any order.
            values.append(round(rng.lognormvariate(0, 1) * 1024) / 1024)
            for _ in range(2):
                now = rng.choice([now for now in rounds if at < now])
                arrivals[now, tenant].append(cpu(f"node-{node}", at, values[-1], **place))

    async with running_collector(store, tmp_path, middle, top) as (url, wait_until_stored):
        with repeating_to(url) as proxy:
            for now in rounds:
                # Each round has new leaders. In some, the responses are lost.
                proxy.status = 502 if now in rounds[1:3] else 200
                for bottom in bottoms:
                    bottom.insert(*arrivals[now, bottom.tenant])
                    await bottom.start(proxy.url, key_file=middle.key_file, min_nodes=3).step(now)
                await wait_until_stored()
                await middle.start(proxy.url, key_file=top.key_file).step(now)
        await wait_until_stored()

    def query(client, aggregate):
        end = (START + HOUR) * 1_000_000
        parameters = {
            "metric": f"rollup.{CPU}",
            "aggregation": aggregate,
            "from": end - 2 * HOUR * 1_000_000,
            "to": end,
        }
        response = client.get("/api/v1/metrics/query", params=parameters, headers={"X-Scope-OrgID": top.tenant})
        assert response.status_code == 200, response.text
        (group,) = response.json()["groups"]
        return group["value"]

    with TestClient(create_app(store, registry=CollectorRegistry()), "http://localhost") as client:
        assert (query(client, "count"), query(client, "sum")) == (len(values), sum(values))
    merged = Histogram()
    with TenantQueries(store, top.tenant).context(START) as context:
        readings = await ReceivedSource(CPU).read(context.reader, range(START, START + HOUR, MINUTE))
    for reading in readings.values():
        for histogram in reading.histograms[None].values():
            merged.add(histogram)
    for q in (0, 0.5, 0.9, 0.99, 1):
        assert merged.quantile(q) == pytest.approx(np.quantile(values, q), rel=0.011)
