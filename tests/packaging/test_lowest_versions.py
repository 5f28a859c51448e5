"""Installs the wheel with the lowest version that pyproject.toml allows for each dependency."""

import json
import shutil
import subprocess
import time
import tomllib
import urllib.request

import pytest
from packaging.requirements import Requirement
from packaging.version import Version

from tests.packaging.conftest import ROOT
from tests.packaging.programs import create_program, uv
from tests.packaging.test_wheel import TRACE_ID, export_request, fetch, open_url, read_addresses
from tests.support.command import FREE_PORTS
from tests.support.polling import eventually

pytestmark = [pytest.mark.slow, pytest.mark.packaging]


@pytest.fixture
def commands(wheel, tmp_path):
    # Only requirements on the command line are direct, so those of the wheel are repeated.
    requirements = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
    options = ["--no-config", "--resolution=lowest-direct", "--only-binary=:all:"]
    python = create_program(tmp_path / "venv", *options, wheel, *requirements)

    packages = json.loads(uv("pip", "list", "--quiet", "--format=json", f"--python={python}"))
    (uvicorn,) = (Version(package["version"]) for package in packages if package["name"] == "uvicorn")
    (allowed,) = (Requirement(line).specifier for line in requirements if line.startswith("uvicorn"))
    assert uvicorn == min(Version(bound.version) for bound in allowed)
    yield python.parent
    shutil.rmtree(tmp_path / "venv")


def test_server_returns_a_span_with_the_lowest_versions(commands, tmp_path):
    data, log = tmp_path / "data", tmp_path / "log"
    command = [commands / "spanhouse", "up", f"--data-dir={data}", "--shutdown-timeout=600s", *FREE_PORTS]
    environment = {"HOME": str(tmp_path), "PATH": f"{commands}:/usr/bin:/bin"}
    with log.open("wb") as output, subprocess.Popen(command, cwd=tmp_path, env=environment, stderr=output) as process:
        try:
            addresses = eventually(lambda: read_addresses(process, data))
            body, headers = json.dumps(export_request(time.time_ns())).encode(), {"Content-Type": "application/json"}
            open_url(urllib.request.Request(f"http://{addresses['otlp_http']}/v1/traces", body, headers)).close()

            assert b"first operation" in eventually(
                lambda: fetch(f"http://{addresses['http']}/api/v1/traces/{TRACE_ID}")
            )
            for path in ("api/v1/services", "openapi.json", "metrics", "prometheus/api/v1/query?query=up"):
                assert fetch(f"http://{addresses['http']}/{path}"), path
            process.terminate()
            assert process.wait() == 0
        finally:
            process.kill()
            print(log.read_text())
    assert "Traceback" not in log.read_text()
