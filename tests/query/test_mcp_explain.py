"""The start, the triggers and the link in the result of the tool `explain`."""

from urllib.parse import parse_qsl, urlsplit

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_access.config import AccessConfig
from spanhouse_access.control import AccessControl
from spanhouse_query.app import assemble_app
from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.endpoint import bind
from spanhouse_query.http_api.operations import Operations
from spanhouse_query.internal_telemetry.endpoints import Process
from spanhouse_query.mcp.endpoints import ENDPOINTS
from spanhouse_query.mcp.text import instant
from starlette.testclient import TestClient

from tests.query.service import Service, fresh_tenant
from tests.support.clock import NOW, current_time, simulated_clock, using_clock
from tests.support.spans import MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = NOW // MINUTE * MINUTE - 25 * MINUTE


@pytest.fixture(scope="module")
def explain(tmp_path_factory, open_shared_store):
    """Return a function that calls the tool. With a release 25 minutes ago, cart became ten times slower."""
    registry, tenant = CollectorRegistry(), fresh_tenant()
    with open_shared_store() as store, using_clock(simulated_clock()):
        operations = Operations(
            store, QueryConfig(), AccessControl(store, AccessConfig(), registry), clock=current_time
        )
        with TestClient(assemble_app(operations, Process(registry), bind(ENDPOINTS, operations))) as client:
            releases = [_traffic("1.0", START - 25 * MINUTE, 30), _traffic("2.0", START, 300)]
            Service(store, client, tmp_path_factory.mktemp("mcp")).feed(releases, tenant=tenant)

            def call(arguments, tool="explain"):
                parameters = {"name": tool, "arguments": arguments}
                message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": parameters}
                response = client.post("/mcp", json=message, headers={"X-Scope-OrgID": tenant})
                return response.json()["result"]["content"][0]["text"]

            yield call


def _traffic(version, start, milliseconds):
    starts = range(start, start + 25 * MINUTE, 10 * SECOND)
    spans = [span("GET /cart", kind=SERVER, start=time, duration=milliseconds * MILLISECOND) for time in starts]
    export = request({"cart": spans}, version=version)
    export.resource_spans[0].resource.attributes.extend(key_values({"deployment.environment.name": "production"}))
    return export


def link_parameters(text):
    return dict(parse_qsl(urlsplit(text.rpartition("Web UI: ")[2]).query))


def test_start_is_found_without_from(explain):
    text = explain({})

    assert text.splitlines()[1] == f"The change began at {instant(START)}."
    assert 'Possible triggers:\n"cart runs the new version 2.0 in production' in text
    assert "score" not in text
    link = link_parameters(text)
    assert [int(link[name]) for name in ("baseline_from", "baseline_to", "from")] == [START - 60 * MINUTE, START, START]


def test_overview_names_the_environment_of_a_release(explain):
    assert '"cart" in "production" from "1.0" to "2.0"' in explain({}, "overview")


def test_given_start_is_kept(explain):
    text = explain({"from": START + MINUTE})

    assert "began" not in text
    link = link_parameters(text)
    assert [int(link[name]) for name in ("baseline_to", "from")] == [START - 4 * MINUTE, START + MINUTE]


def test_link_has_no_empty_range(explain):
    link = link_parameters(explain({"from": "now-2s"}))
    assert float(link["from"]) < float(link["to"])
