"""Fixtures for tests that run the service of alerting."""

import pytest
from spanhouse_alerting.delivery import exchange

from tests.alerting.delivery.recipients import http_recipient
from tests.support.polling import MAX_SECONDS


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
def webhook(monkeypatch):
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", MAX_SECONDS)
    with http_recipient() as recipient:
        yield recipient


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def store(shared_store):
    for table in ("leases", "alert_changes", "alert_acts"):
        shared_store.command(f"TRUNCATE TABLE {table}")
    return shared_store
