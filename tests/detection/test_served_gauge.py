"""The server adds the gauge to PromQL, which does not know it by itself."""

import json
from urllib.parse import quote

import pytest

from tests.support.command import running_server

pytestmark = pytest.mark.slow


def test_server_computes_the_gauge_for_queries(tmp_path):
    query = quote('spanhouse_service_unusual{measure="traffic", above="2"}')

    with running_server("up", tmp_path / "data", "--no-self-tracing", "--no-alerting") as server:
        status, body = server.get(f"/prometheus/api/v1/query?query={query}")

    assert status == 400
    assert "the measure traffic takes only below" in json.loads(body)["error"]
