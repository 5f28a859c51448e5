from __future__ import annotations

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from starlette.testclient import TestClient

from tests.query.service import Service, fresh_tenant
from tests.support.clock import current_time


@pytest.fixture(scope="module")
def service(tmp_path_factory, open_shared_store):
    """Run the query service on an embedded store. Tests of a module share it, each with its own tenant."""
    folder = tmp_path_factory.mktemp("query")
    with (
        open_shared_store() as store,
        TestClient(create_app(store, registry=CollectorRegistry(), clock=current_time)) as client,
    ):
        yield Service(store, client, folder)


@pytest.fixture(scope="module")
def shared_tenant():
    """Return a tenant for data that several tests only read."""
    return fresh_tenant()


@pytest.fixture
def tenant():
    return fresh_tenant()
