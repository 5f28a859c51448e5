import pytest

from tests.monitors.nodes.reports import Network


@pytest.fixture(scope="module")
def shared_store(tmp_path_factory, embedded_stores):
    with embedded_stores.open(tmp_path_factory.mktemp("nodes") / "engine") as store:
        yield store


@pytest.fixture
def network(shared_store):
    return Network(shared_store)
