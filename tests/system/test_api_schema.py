import subprocess
import sys

import pytest

from tests.support.command import running_server
from tests.support.effort import examples

pytestmark = pytest.mark.slow

CHECKS = "not_a_server_error,status_code_conformance,response_schema_conformance,content_type_conformance"
# The stream does not end. MCP, PromQL and Tempo have their own tests.
EXCLUDED_PATHS = "/stream|/mcp|/prometheus/|/tempo/"


def test_generated_requests_get_documented_responses(tmp_path):
    # Generated requests create checks and receivers for arbitrary hosts, which the server must not call.
    with running_server("up", tmp_path / "data", "--no-local-agent", "--receiver-targets=nothing.invalid") as server:
        command = [sys.executable, "-m", "schemathesis.cli", "run", f"{server.url}/openapi.json", "--no-color"]
        command += ["--checks", CHECKS, "--exclude-path-regex", EXCLUDED_PATHS, "--phases", "examples,fuzzing"]
        command += ["--max-examples", str(examples(12)), "--generation-deterministic"]
        result = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path)

    assert result.returncode == 0, result.stdout + result.stderr
    assert "Test cases:" in result.stdout
