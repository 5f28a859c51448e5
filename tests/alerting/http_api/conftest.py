import socket
from dataclasses import replace

import pytest

from tests.alerting.http_api.api import running_api
from tests.query.service import fresh_tenant


@pytest.fixture(scope="module")
def shared_api(request, tmp_path_factory, open_shared_store):
    """Run the API with the keys in a module's SETTINGS. The receiver `hook` refuses connections."""
    folder = tmp_path_factory.mktemp("alerting")
    with socket.socket() as not_listening, open_shared_store() as store:
        not_listening.bind(("127.0.0.1", 0))
        settings = getattr(request.module, "SETTINGS", "")
        with running_api(store, folder, settings=settings, hook_port=not_listening.getsockname()[1]) as api:
            yield api


@pytest.fixture
def api(shared_api):
    return replace(shared_api, tenant=fresh_tenant())
