import pytest

from tests.monitors.agreement.checked_site import Site


@pytest.fixture(scope="module")
def shared_store(tmp_path_factory, embedded_stores):
    with embedded_stores.open(tmp_path_factory.mktemp("agreement") / "engine") as store:
        yield store


@pytest.fixture
def site(shared_store, tmp_path):
    return Site(shared_store, tmp_path / "checks.yaml")
