import pytest

from tests.monitors.agreement.checked_site import Site


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def site(shared_store, tmp_path):
    return Site(shared_store, tmp_path / "checks.yaml")
