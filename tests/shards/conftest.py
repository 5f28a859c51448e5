import pytest

from tests.collector.conftest import anyio_backend, data, start  # noqa: F401


@pytest.fixture
def store(shards):
    with shards.open() as store:
        yield store
