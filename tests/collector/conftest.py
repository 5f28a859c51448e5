"""A collector with its real transports on free ports, and an embedded store."""

import asyncio
import socket
from contextlib import asynccontextmanager
from dataclasses import dataclass

import grpc
import httpx2
import pytest
import uvicorn
from anyio import to_thread
from grpc import aio
from prometheus_client import CollectorRegistry
from spanhouse_collector import Collector, CollectorConfig
from spanhouse_collector.corrections.job import Corrections
from spanhouse_storage import DataDirectory, Store

from tests.collector.event_loop_monitor import assert_responsive

EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"


@dataclass
class RunningCollector:
    """A running collector, and a client for each transport."""

    collector: Collector
    store: Store
    data: DataDirectory
    http: httpx2.AsyncClient
    channel: aio.Channel
    initial_spans: int

    async def post(self, body, *, path="/v1/traces", **headers):
        """POST a request. Header names have underscores instead of dashes."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return await self.http.post(path, content=body, headers={"content-type": "application/x-protobuf", **headers})

    async def export(self, body, *, metadata=(), gzip=False):
        """Call TraceService/Export with a serialized request."""
        compression = grpc.Compression.Gzip if gzip else grpc.Compression.NoCompression
        return await self.channel.unary_unary(EXPORT)(body, metadata=metadata, compression=compression)

    @property
    def address(self):
        """HOST:PORT of OTLP/HTTP."""
        return self.http.base_url.netloc.decode()

    @property
    def status(self):
        return self.collector.status()

    def count_new_spans(self):
        return count_spans(self.store) - self.initial_spans

    async def wait_for_spans(self, count):
        """Wait until this number of new spans can be queried."""
        while await to_thread.run_sync(self.count_new_spans) != count:
            await asyncio.sleep(0.05)

    async def wait_for_empty_log(self):
        await wait_until(lambda: not self.status["log"]["bytes"])


async def wait_until(condition):
    while not condition():
        await asyncio.sleep(0.02)


def count_spans(store):
    return int(store.rows("SELECT count() AS n FROM all_spans")[0]["n"])


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def store(open_shared_store):
    """One embedded store for all tests of a module, which see each other's data."""
    with open_shared_store() as store:
        yield store


@pytest.fixture
def data(tmp_path):
    return DataDirectory(tmp_path / "data")


@pytest.fixture
def start(data, store, monkeypatch):
    """Return a function that starts a collector on the test's data directory: `async with start(max_body=...)`.

    By default segments are sealed after 0.2 s, because tests wait for stored data. Corrections are off, because they
    would delete the copies of an earlier test while a later one counts rows.
    """
    monkeypatch.setattr(Corrections, "is_due", lambda _: False)

    @asynccontextmanager
    async def start_collector(privacy=None, **config):
        data.lock()
        try:
            config = CollectorConfig(**{"otlp_grpc": "127.0.0.1:0", "segment_age": 0.2, **config})
            async with _serve(
                Collector(config, store, data, CollectorRegistry(), privacy=privacy), store, data
            ) as running:
                yield running
        finally:
            data.unlock()

    return start_collector


@asynccontextmanager
async def _serve(collector, store, data):
    initial_spans = count_spans(store)
    await collector.start()
    listener = socket.create_server(("127.0.0.1", 0))
    server = uvicorn.Server(uvicorn.Config(collector.http_app, log_level="warning", lifespan="off"))
    server_task = asyncio.create_task(server.serve(sockets=[listener]))
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    async with (
        httpx2.AsyncClient(base_url=url, timeout=None) as http,
        aio.insecure_channel(collector.grpc_address) as channel,
        assert_responsive(),
    ):
        try:
            yield RunningCollector(collector, store, data, http, channel, initial_spans)
        finally:
            server.should_exit = True
            await server_task
            await collector.stop(5)
            listener.close()
