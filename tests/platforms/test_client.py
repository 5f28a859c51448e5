"""The client alone on its oldest and newest Python, with a server from another environment."""

import subprocess
import sys

import pytest

from tests.packaging.conftest import ROOT
from tests.packaging.programs import create_program, list_versions, uv
from tests.platforms.test_pythons import install_python

pytestmark = [pytest.mark.packaging, pytest.mark.slow]

PROGRAM = """
import json, sys, time, urllib.request
from spanhouse_client import expect_trace, temporary_spanhouse

trace_id, start = "5b" * 16, time.time_ns() - 10**9
span = {"traceId": trace_id, "spanId": "e1" * 8, "name": "GET /", "kind": 2}
span |= {"startTimeUnixNano": str(start), "endTimeUnixNano": str(start + 10**6)}
span["attributes"] = [{"key": "items", "value": {"intValue": "3"}}]
resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "web"}}]}
body = json.dumps({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]}).encode()

with temporary_spanhouse(python=sys.argv[1]) as server:
    request = urllib.request.Request(f"{server.otlp}/v1/traces", body, {"Content-Type": "application/json"})
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
    assert expect_trace(server.spanhouse, trace_id, "web: GET /", within=300).roots[0].attributes == {"items": 3}
    frame = server.spanhouse.traces(columns="items").frame()
    assert (frame["start"][0].value, frame["items"].sum()) == (start, 3)
    assert str(server.spanhouse.services().frame()["rate_until"].dtype) == "datetime64[ns, UTC]"
"""
WITHOUT_SERVER = "from spanhouse_client import temporary_spanhouse; temporary_spanhouse().__enter__()"


@pytest.mark.parametrize("version", ["3.10", "3.15"])
def test_client_needs_no_other_package_and_reads_a_server(version, tmp_path):
    uv("build", "--quiet", f"--out-dir={tmp_path}", ROOT / "client")  # the wheel from the source distribution
    python = create_program(tmp_path / "venv", *tmp_path.glob("*.whl"), python=install_python(version))

    assert len(list_versions(python)) == 1
    result = subprocess.run([python, "-I", "-c", WITHOUT_SERVER], capture_output=True, text=True)
    assert "This Python does not have the server" in result.stderr

    uv("pip", "install", "--quiet", f"--python={python}", "--only-binary=pandas,numpy", f"{ROOT / 'client'}[pandas]")
    subprocess.run([python, "-I", "-W", "error::FutureWarning", "-c", PROGRAM, sys.executable], check=True)
