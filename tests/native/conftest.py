"""These tests need spanhouse-native, which `make install` builds if cargo is installed."""

import os

import pytest
from spanhouse_storage import native


@pytest.fixture(autouse=True, scope="session")
def require_module():
    if problem := native.find_problem():
        if os.environ.get("NATIVE_BUILD") == "required":
            pytest.fail(problem)
        pytest.skip(problem)


@pytest.fixture(scope="module")
def embedded(embedded_stores, tmp_path_factory):
    with embedded_stores.open(tmp_path_factory.mktemp("engine")) as store:
        yield store
