"""A shared server and clients for the tests that need no server of their own."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from clickhouse_connect.driver.client import Client

from tests.clickhouse_front.clients import connect
from tests.clickhouse_front.process import running_front


@pytest.fixture(scope="session")
def front(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start the server and return its URL."""
    path: Path = tmp_path_factory.mktemp("front")
    with running_front(path) as url:
        yield url


@pytest.fixture(scope="session")
def shared_client(front: str) -> Iterator[Client]:
    """Return a client for the session, because the driver needs 0.1 s to connect."""
    with connect(front) as client:
        yield client


@pytest.fixture
def client(shared_client: Client, request: pytest.FixtureRequest) -> Iterator[Client]:
    """Create a database for the test."""
    database = f"d{request.session.items.index(request.node)}"
    shared_client.command(f"CREATE DATABASE {database}", use_database=False)
    shared_client.database = database
    yield shared_client
    shared_client.database = None
