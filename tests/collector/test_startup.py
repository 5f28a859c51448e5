import threading

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig

from tests.collector.wal_files import open_files_in

pytestmark = pytest.mark.anyio


@pytest.mark.parametrize("name", ["metrics", "metrics.state"])
async def test_failed_startup_closes_the_log_and_can_be_repeated(data, store, name):
    obstacle = data.log / name
    data.log.mkdir(parents=True)
    obstacle.touch()
    config = CollectorConfig(otlp_grpc="127.0.0.1:0")
    collector = Collector(config, store, data, CollectorRegistry())

    with pytest.raises(FileExistsError):
        await collector.start()
    await collector.stop(5)

    assert open_files_in(data.log) == []
    assert "segment-writer" not in {thread.name for thread in threading.enumerate()}
    obstacle.unlink()
    collector = Collector(config, store, data, CollectorRegistry())
    await collector.start()
    assert collector.status()["state"] == "ready"
    await collector.stop(5)
