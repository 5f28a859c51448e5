import pytest

from tests.demo.finished_run import finish_run
from tests.demo.node_service import installed_services
from tests.demo.otlp_sink import otlp_sink


@pytest.fixture
def sink():
    with otlp_sink() as sink:
        yield sink


@pytest.fixture(scope="session")
def finished_run(tmp_path_factory):
    return finish_run(tmp_path_factory.mktemp("shop"))


@pytest.fixture(scope="session")
def node_services(pytestconfig):
    return installed_services(pytestconfig)
