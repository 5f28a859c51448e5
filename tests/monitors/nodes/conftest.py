import pytest

from tests.monitors.nodes.reports import Network


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def network(shared_store):
    return Network(shared_store)
