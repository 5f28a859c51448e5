import pytest

from tests.alerting.analysis.tenant import Tenant


@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def store(embedded_stores, tmp_path_factory):
    with embedded_stores.open(tmp_path_factory.mktemp("store") / "engine") as store:
        yield store


@pytest.fixture
def tenant(store, tmp_path):
    return Tenant(store, tmp_path)
