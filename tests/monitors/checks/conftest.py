import pytest

from tests.query.service import fresh_tenant


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def shared_store(tmp_path_factory, embedded_stores):
    with embedded_stores.open(tmp_path_factory.mktemp("checks") / "engine") as store:
        yield store


@pytest.fixture
def tenant():
    return fresh_tenant()
