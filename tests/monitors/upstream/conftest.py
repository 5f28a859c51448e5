import pytest
from spanhouse_alerting.delivery import exchange

from tests.monitors.upstream.tiers import Tier, storing_in


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(autouse=True)
def patient_delivery(monkeypatch):
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", 300)


@pytest.fixture(scope="module")
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def region(store):
    return Tier(store)


@pytest.fixture
def top(store):
    return Tier(store)


@pytest.fixture
def to_top(top):
    with storing_in(top) as recipient:
        yield recipient
