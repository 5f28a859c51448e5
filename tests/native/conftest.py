import pytest

from tests.support.native import require_native


@pytest.fixture(autouse=True, scope="session")
def native_module():
    require_native()


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store
