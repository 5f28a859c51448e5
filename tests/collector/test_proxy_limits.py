import json
from contextlib import closing

import pytest
from spanhouse_storage import ServerConfig, StoreConfig, migrate, open_store

from tests.clickhouse_front.process import running_front
from tests.support.spans import request, span

pytestmark = pytest.mark.anyio

MAX_URL, MAX_BODY = 4096, 128 << 10  # a half and an eighth of nginx's default limits


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """Start a ClickHouse server behind a proxy with size limits."""
    directory = tmp_path_factory.mktemp("clickhouse")
    with (
        running_front(directory, max_url=MAX_URL, max_body=MAX_BODY) as url,
        closing(open_store(StoreConfig(engine=ServerConfig(url=url)))) as store,
    ):
        migrate(store)
        yield store


@pytest.mark.slow
async def test_segments_too_large_for_the_proxy_are_split(start, data):
    async with start(segment_age=2) as running:
        for size in (60_000, 60_000, 60_000, 200_000, 60_000, 10):
            large_span = span()
            large_span.status.message = "x" * size
            body = request({"web": [large_span]}).SerializeToString()
            assert (await running.post(body)).status_code == 200
        await running.wait_for_empty_log()
        status = running.status
        assert (running.count_new_spans(), status["quarantined"], status["log"]["trouble"]) == (5, 1, None)
    (path,) = (data.quarantine / "traces").glob("*.frame")
    assert path.stat().st_size > 200_000
    assert "client_max_body_size" in json.loads(path.with_suffix(".json").read_text())["reason"]
