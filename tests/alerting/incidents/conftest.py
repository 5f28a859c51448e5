import pytest
from spanhouse_alerting.queries import TenantQueries

from tests.alerting.incidents.system import System
from tests.query.service import Service, fresh_tenant


@pytest.fixture(scope="module")
def service(tmp_path_factory, embedded_stores):
    folder = tmp_path_factory.mktemp("incidents")
    with embedded_stores.open(folder / "engine") as store:
        yield Service(store, None, folder)


@pytest.fixture
def system(service):
    return System(service, TenantQueries(service.store, fresh_tenant()))
