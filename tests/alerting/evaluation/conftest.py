import secrets

import pytest
from spanhouse_storage import QueryLimits

from tests.alerting.evaluation.scenario import Scenario


@pytest.fixture(scope="module")
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def store(open_shared_store):
    # A shared query that times out on a busy machine would be split, which changes the number of queries.
    with open_shared_store(limits=QueryLimits(seconds=600)) as store:
        yield store


@pytest.fixture
def tenant():
    return secrets.token_hex(6)


@pytest.fixture
def scenario(store, tenant):
    return Scenario(store, tenant)
