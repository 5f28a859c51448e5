import pytest
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from starlette.testclient import TestClient

from tests.query.service import running_service


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    """Run the query service. Its method `sql` sends a statement as the owner, and returns the response."""
    with open_shared_store() as store:
        access = AccessControl(store, AccessConfig())
        with running_service(store, tmp_path_factory.mktemp("sql"), access=access) as service:
            token = {"Authorization": f"Bearer {access.authentication.owner_token}"}
            owner = TestClient(service.client.app, "http://localhost", headers=token, client=("127.0.0.1", 1))
            owner.portal = service.client.portal

            def sql(statement, tenant="default", **time_range):
                body = {"statement": statement, **time_range}
                return owner.post("/api/v1/sql", json=body, headers={"X-Scope-OrgID": tenant})

            service.sql, service.owner = sql, owner
            yield service


@pytest.fixture
def select(service, tenant):
    """Return a function that returns the rows of a statement."""

    def select(statement, **time_range):
        response = service.sql(statement, tenant, **time_range)
        assert response.status_code == 200, response.text
        return response.json()["rows"]

    return select
