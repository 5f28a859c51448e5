import json

import pytest
from spanhouse_demo.topology import Edge

from tests.demo.calls import calls_between_services
from tests.demo.node_service import FAILS_EVERY, SOURCE

pytestmark = pytest.mark.timeout(600)

TRACES = 20
CALL = Edge("node-web", "node-api")


@pytest.mark.slow
def test_each_trace_has_a_call_between_two_services(node_services, sink):
    node_services.send(sink.http_url, TRACES)
    calls, failures = calls_between_services(sink.spans)

    assert calls == {CALL: TRACES}
    assert failures == {CALL: TRACES // FAILS_EVERY}
    assert len({record.span.trace_id for record in sink.spans}) == TRACES
    assert len(sink.spans) == 2 * TRACES
    assert {"nodejs"} == {record.resource["telemetry.sdk.language"] for record in sink.spans}


def test_lock_file_contains_no_registry():
    lock = json.loads((SOURCE / "package-lock.json").read_text())
    packages = [package for path, package in lock["packages"].items() if path]

    assert packages
    assert all("resolved" not in package for package in packages)
    assert all(package["integrity"].startswith("sha512-") for package in packages)
