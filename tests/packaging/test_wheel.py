"""Installs the wheels into an empty environment, sends a span, and reads it, the map and the page."""

import json
import re
import shutil
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.packaging.conftest import ROOT
from tests.packaging.environments import BIN, install
from tests.support.native import require_native
from tests.support.polling import eventually

pytestmark = pytest.mark.packaging

TRACE_ID = "5b8efff798038103d269b633813fc60c"
SPAN_ID = "eee19b7ec3c1b174"
NATIVE_WHEELS = list(Path(sys.prefix).glob("native/*.whl"))  # `make install` builds one if Rust is installed
UNINSTALL = re.compile(r"pip uninstall --yes ([\w -]+\w)")

# Ignores proxies in the environment.
open_url = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


class Running(NamedTuple):
    """A running `spanhouse up`, its addresses and its working directory."""

    process: subprocess.Popen[bytes]
    addresses: dict[str, Any]
    folder: Path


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
def commands(wheel, tmp_path_factory):
    environment = tmp_path_factory.mktemp("venv")
    commands = install(wheel, "constraints.txt", environment)
    (unused_packages,) = UNINSTALL.findall((ROOT / "docs/operate/deploy.md").read_text())
    steps = [["install", path] for path in NATIVE_WHEELS] + [["check"], ["uninstall", *unused_packages.split()]]
    for arguments in steps:
        subprocess.run([BIN / "uv", "pip", *arguments, "--quiet", "--python", commands / "python"], check=True)
    yield commands
    shutil.rmtree(environment)


@pytest.fixture(scope="module")
def running(commands, tmp_path_factory):
    directory, data = tmp_path_factory.mktemp("work"), tmp_path_factory.mktemp("state") / "data"
    listen = [f"--{name}=127.0.0.1:0" for name in ("otlp-grpc", "otlp-http", "http")]
    process = subprocess.Popen(
        [commands / "spanhouse", "up", f"--data-dir={data}", "--shutdown-timeout=600s", *listen],
        cwd=directory,
        env={"HOME": str(directory), "PATH": f"{commands}:/usr/bin:/bin"},
    )
    try:
        yield Running(process, eventually(lambda: read_addresses(process, data)), directory)
    finally:
        process.kill()
        process.wait()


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


@pytest.mark.slow
def test_installed_server_returns_a_span_and_its_call(running):
    addresses = running.addresses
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
def test_installed_server_serves_the_web_ui(running):
    url = f"http://{running.addresses['http']}"
    page = eventually(lambda: fetch(url)).decode()
    (script,) = re.findall(r'src="[^"]*(assets/[^"]+)"', page)
    assert fetch(f"{url}/{script}") == (ROOT / "query/spanhouse_query/static" / script).read_bytes()
    assert b"The Spanhouse manual" in fetch(f"{url}/manual")


@pytest.mark.slow
def test_installed_server_uses_the_native_module(running):
    require_native()
    status = json.loads(eventually(lambda: fetch(f"http://{running.addresses['http']}/api/v1/status")))
    assert status["ingest"]["native"] == {"available": True, "problem": None}


@pytest.mark.slow
def test_installation_without_bytecode_takes_less_than_800_megabytes(commands):
    files = [path for path in (commands.parent / "lib").rglob("*") if "__pycache__" not in path.parts]
    assert sum(path.stat().st_size for path in files) < 800e6


@pytest.mark.slow
def test_installed_server_stops_before_its_timeout_and_leaves_no_files(running):
    running.process.send_signal(signal.SIGTERM)
    assert running.process.wait() == 0
    assert list(running.folder.iterdir()) == []


@pytest.mark.slow
def test_installation_without_chdb_needs_a_server(wheel, tmp_path, clickhouse):
    commands = install(wheel, "constraints-cluster.txt", tmp_path / "venv")
    environment = {"HOME": str(tmp_path), "PATH": f"{commands}:/usr/bin:/bin"}
    up = [commands / "spanhouse", "up", f"--data-dir={tmp_path / 'data'}"]
    result = subprocess.run(up, env=environment, capture_output=True, text=True)
    assert result.returncode != 0
    assert "pip install 'chdb" in result.stderr
    migrate = [commands / "spanhouse", "migrate", *clickhouse.flags("without_chdb", tmp_path)]
    subprocess.run(migrate, env=environment, check=True)
