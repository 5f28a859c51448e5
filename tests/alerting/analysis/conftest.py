import pytest

from tests.alerting.analysis.tenant import Tenant


@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def tenant(store, tmp_path):
    return Tenant(store, tmp_path)
