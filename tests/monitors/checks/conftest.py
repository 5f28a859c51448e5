import pytest
import trustme

from tests.query.service import fresh_tenant


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def tenant():
    return fresh_tenant()


@pytest.fixture(scope="module")
def authority():
    return trustme.CA()


@pytest.fixture
def ca_file(authority, tmp_path):
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    return str(tmp_path / "ca.pem")
