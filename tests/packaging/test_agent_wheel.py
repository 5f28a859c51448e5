"""Installs the agent into an empty environment, and receives a report from it."""

import subprocess
import sys

import pytest

from tests.agent.collector import running_collector
from tests.packaging.conftest import ROOT
from tests.packaging.environments import BIN, install
from tests.support.children import Child
from tests.support.polling import eventually

pytestmark = [pytest.mark.packaging, pytest.mark.slow]


def test_installed_agent_reports_without_the_engine(tmp_path):
    for project in ("agent", "instrumentation"):
        build = [sys.executable, "-m", "hatchling", "build", "--target=wheel", f"--directory={tmp_path}"]
        subprocess.run(build, cwd=ROOT / project, check=True)
    agent, instrumentation = sorted(tmp_path.glob("*.whl"))
    commands = install([agent], "constraints-agent.txt", tmp_path / "venv")
    python = f"--python={commands / 'python'}"
    subprocess.run([BIN / "uv", "pip", "install", "--quiet", python, "--no-deps", instrumentation], check=True)
    subprocess.run([BIN / "uv", "pip", "check", "--quiet", python], check=True)
    assert list((tmp_path / "venv").glob("lib/*/site-packages/chdb*")) == []
    with running_collector() as collector:
        command = [commands / "spanhouse-agent", f"--collector={collector.url}"]
        with Child(command, cwd=tmp_path, env={"HOME": str(tmp_path)}) as process:
            try:
                eventually(lambda: collector.series("system.memory.usage") or process.poll() is not None)
            finally:
                process.terminate()
    assert process.returncode == 0
    assert (tmp_path / ".local/state/spanhouse-agent/id").exists()
