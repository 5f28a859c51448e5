"""`spanhouse-run --spans-file` gives `spanhouse diff` its input."""

import json
import stat

import pytest
from click.testing import CliRunner
from spanhouse_cli.main import main

from tests.instrumentation.running import environment, run

SUITE = """
import os, sqlite3, sys
from flask import Flask
from opentelemetry import trace

app = Flask("shop")

def query(text):
    sqlite3.connect(":memory:").cursor().execute(text)

@app.get("/basket")
def basket():
    trace.get_current_span().set_attributes({"ratio": float("nan"), "sizes": [1, 2], "user.id": "ann-4711"})
    for number in range(int(sys.argv[1])):
        query(f"SELECT 'secret-{number}'")
    return ""

os.chdir("/")
children = []
for _ in range(3):
    if not (child := os.fork()):
        for _ in range(20):
            unsampled = {"traceparent": f"00-{os.urandom(16).hex()}-{'1' * 16}-00"}
            app.test_client().get("/basket", headers=unsampled).close()
            query("SELECT 0 AS fixture")
        os._exit(0)
    children.append(child)
for child in children:
    os.waitpid(child, 0)
"""


@pytest.mark.slow
def test_processes_write_all_their_spans_to_one_private_file(tmp_path):
    (tmp_path / "suite.py").write_text(SUITE)
    (tmp_path / "branch.otlp").write_text("the spans of an earlier run")
    variables = environment(OTEL_TRACES_SAMPLER="always_off", OTEL_SERVICE_NAME="shop")
    for name, statements in (("main.otlp", "1"), ("branch.otlp", "6")):
        result = run(["--spans-file", name, "python", "suite.py", statements], tmp_path, variables)
        assert result.returncode == 0
        assert "OTEL_TRACES_SAMPLER=always_off is ignored" in result.stderr
        assert "cannot be sent" not in result.stderr

    path = tmp_path / "branch.otlp"
    text = path.read_text()
    batches = [batch for line in text.splitlines() for batch in json.loads(line)["resourceSpans"]]
    assert sum(len(scope["spans"]) for batch in batches for scope in batch["scopeSpans"]) == 3 * 20 * (1 + 6 + 1)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert "secret" not in text
    assert "ann-4711" not in text

    result = CliRunner().invoke(main, ["diff", str(tmp_path / "main.otlp"), str(path)])
    assert (result.exit_code, result.stderr) == (1, "")
    assert result.stdout.startswith("shop  GET /basket  1 → 6 steps a request, in 60 of 60 requests\n")


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", [[], ["no-such-command"], ["--check"], ["--check", "python"], ["--privacy-report"]]
)
def test_file_stays_if_no_program_starts(tmp_path, arguments):
    (tmp_path / "main.otlp").write_text("earlier spans")
    variables = environment(OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none")

    for name in ("main.otlp", "other.otlp"):
        run(["--spans-file", name, *arguments], tmp_path, variables)

    assert [file.read_text() for file in tmp_path.glob("*.otlp")] == ["earlier spans"]
