import pytest
from spanhouse_detection.gauge import COMPUTED_METRICS
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries

from tests.alerting.incidents.system import System
from tests.query.service import Service, fresh_tenant


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    folder = tmp_path_factory.mktemp("incidents")
    with open_shared_store() as store:
        yield Service(store, None, folder)


@pytest.fixture
def system(service):
    return System(service, TenantQueries(service.store, fresh_tenant(), QueryConfig(computed_metrics=COMPUTED_METRICS)))
