from contextlib import ExitStack

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.manual.reader import SERVER_OPTIONS, Reader
from tests.support.command import running_server
from tests.web_page.conftest import browser, session

__all__ = ["browser", "session"]


@pytest.fixture(scope="package")
def server(tmp_path_factory):
    """Run the server that examples share. They name no tenant, so each test needs services of its own."""
    with running_server("up", tmp_path_factory.mktemp("manual") / "data", *SERVER_OPTIONS) as server:
        yield server


@pytest.fixture
def new_reader(tmp_path):
    """Return a reader who has not started Spanhouse yet."""
    with ExitStack() as cleanup:
        yield Reader(tmp_path, cleanup)


@pytest.fixture
def reader(server, new_reader):
    new_reader.connect(server)
    return new_reader


@pytest.fixture
def website():
    """Run an HTTP server that takes the place of the reader's site, webhook or exporter."""
    with http_recipient() as website:
        yield website
