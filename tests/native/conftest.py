import pytest

from tests.support.native import require_native


@pytest.fixture(autouse=True, scope="session")
def native_module():
    require_native()


@pytest.fixture(scope="module")
def embedded(embedded_stores, tmp_path_factory):
    with embedded_stores.open(tmp_path_factory.mktemp("engine")) as store:
        yield store
