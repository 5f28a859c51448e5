"""Installs the wheels into an empty environment, sends a span, and reads it, the map and the page."""

import json
import re
import shutil
import subprocess
import time
import urllib.error
import urllib.request

import pytest

from tests.packaging.environments import install
from tests.support.children import Child
from tests.support.command import FREE_PORTS
from tests.support.polling import eventually

pytestmark = pytest.mark.packaging

TRACE_ID = "5b8efff798038103d269b633813fc60c"
SPAN_ID = "eee19b7ec3c1b174"

# Ignores proxies in the environment.
open_url = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


def fetch(url):
    """Return the body of a response with the status 200, otherwise None."""
    try:
        with open_url(url) as response:
            return response.read()
    except urllib.error.HTTPError as error:
        error.close()
        return None
    except (urllib.error.URLError, ConnectionError):
        return None


@pytest.fixture(scope="module")
def commands(wheel, native_wheel, tmp_path_factory):
    environment = tmp_path_factory.mktemp("venv")
    yield install([wheel, native_wheel], "constraints.txt", environment)
    shutil.rmtree(environment)


def read_addresses(process, data):
    """Return the addresses from `spanhouse.json`, or None if the server is not ready."""
    assert process.poll() is None, f"spanhouse up ended with {process.returncode} before it was ready"
    report = data / "spanhouse.json"
    return json.loads(report.read_bytes()) if report.exists() else None


def export_request(now):
    """Return an OTLP/JSON request with a span that ended at `now`, in nanoseconds."""
    service = {"key": "service.name", "value": {"stringValue": "first-service"}}
    span = {
        "traceId": TRACE_ID,
        "spanId": SPAN_ID,
        "name": "first operation",
        "kind": 2,
        "startTimeUnixNano": str(now - 12_000_000),
        "endTimeUnixNano": str(now),
    }
    return {"resourceSpans": [{"resource": {"attributes": [service]}, "scopeSpans": [{"spans": [span]}]}]}


def check_server(commands, directory):
    """Run an installed server outside the checkout, with only its own commands on the PATH."""
    (folder := directory / "folder").mkdir()
    command = [commands / "spanhouse", "up", f"--data-dir={directory}/data", "--shutdown-timeout=600s", *FREE_PORTS]
    with Child(command, cwd=folder, env={"HOME": str(folder), "PATH": str(commands)}) as process:
        addresses = eventually(lambda: read_addresses(process, directory / "data"))
        _check_span_and_call(addresses)
        _check_web_ui(f"http://{addresses['http']}")
        process.terminate()
        assert process.wait() == 0
    assert list(folder.iterdir()) == []


def _check_web_ui(url):
    (script,) = re.findall(r'src="[^"]*(assets/[^"]+)"', fetch(url).decode())
    assert fetch(f"{url}/{script}")
    assert b"The Spanhouse manual" in fetch(f"{url}/manual")


def _check_span_and_call(addresses):
    eventually(lambda: fetch(f"http://{addresses['http']}/readyz"))
    request = urllib.request.Request(
        f"http://{addresses['otlp_http']}/v1/traces",
        data=json.dumps(export_request(time.time_ns())).encode(),
        headers={"Content-Type": "application/json"},
    )
    with open_url(request) as response:
        assert (response.status, json.load(response).get("partialSuccess", {})) == (200, {})
    url = f"http://{addresses['http']}/api/v1/traces/{TRACE_ID}"
    trace = json.loads(eventually(lambda: fetch(url)))
    spans = [span for resource in trace["resourceSpans"] for scope in resource["scopeSpans"] for span in scope["spans"]]
    assert [(span["spanId"], span["name"]) for span in spans] == [(SPAN_ID, "first operation")]
    edges = eventually(lambda: json.loads(fetch(f"http://{addresses['http']}/api/v1/service-map") or "{}").get("edges"))
    assert [(edge["client"], edge["server"], edge["calls"]) for edge in edges] == [("user", "first-service", 1)]


@pytest.mark.slow
def test_installed_server_returns_a_span_its_call_and_the_web_ui(commands, tmp_path):
    check_server(commands, tmp_path)


@pytest.mark.slow
def test_installation_without_bytecode_takes_less_than_800_megabytes(commands):
    files = [path for path in (commands.parent / "lib").rglob("*") if "__pycache__" not in path.parts]
    assert sum(path.stat().st_size for path in files) < 800e6


@pytest.mark.slow
def test_installation_without_chdb_needs_a_server(wheel, native_wheel, tmp_path, clickhouse):
    commands = install([wheel, native_wheel], "constraints-cluster.txt", tmp_path / "venv")
    environment = {"HOME": str(tmp_path), "PATH": f"{commands}:/usr/bin:/bin"}
    up = [commands / "spanhouse", "up", f"--data-dir={tmp_path / 'data'}"]
    result = subprocess.run(up, env=environment, capture_output=True, text=True)
    assert result.returncode != 0
    assert "pip install 'chdb" in result.stderr
    migrate = [commands / "spanhouse", "migrate", *clickhouse.flags("without_chdb", tmp_path)]
    subprocess.run(migrate, env=environment, check=True)
