from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAM = Path(__file__).with_name("programs") / "own_options.py"


@pytest.mark.slow
def test_options_of_the_program_take_effect_without_double_spans(tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_SERVICE_NAME="shop", SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-W", "ignore", PROGRAM, sink.http_url], tmp_path, variables)

    assert process.stderr == "own format: closed\n"
    assert process.stdout == "https\nhas comment: True\nhas comment: False\n"
    names = [entry.span.name for entry in sink.spans if entry.span.name not in ("connect", "PRAGMA")]
    servers = ["flask application", "flask", "flask", "FastAPI", "Starlette"]
    assert sorted(names) == sorted([*servers, "requests", "httpx", "SELECT", "SELECT"])
    assert [entry.span.name for entry in sink.spans if "sqlalchemy" in entry.scope] == ["SELECT", "SELECT"]
