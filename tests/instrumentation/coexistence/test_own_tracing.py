"""Frameworks for agents, and other libraries with tracing of their own."""

from itertools import product
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
CONTENT = {
    "haystack": {"HAYSTACK_CONTENT_TRACING_ENABLED": "true"},
    "pydantic_ai": {"OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT": "span_only"},
}


@pytest.mark.packaging
@pytest.mark.parametrize(("framework", "has_content"), [*product(CONTENT, [False, True]), ("smolagents", False)])
def test_each_run_is_a_trace_with_the_failure_of_its_tool_and_content_only_on_request(framework, has_content, tmp_path):
    programs = create_environment(HERE / "requirements-agents.txt")
    variables = {"OTEL_SERVICE_NAME": "agent", "SPANHOUSE_OTEL_EXIT_TIMEOUT": "1m", "HOME": str(tmp_path)}
    variables |= {"HAYSTACK_TELEMETRY_ENABLED": "false"} | (CONTENT[framework] if has_content else {})
    with otlp_sink() as sink:
        command = [programs / "python", HERE / "programs/own_tracing.py", framework]
        process = run(command, tmp_path, environment(sink, **variables), programs / "spanhouse-run")

    assert process.returncode == 0, process.stderr
    assert "spanhouse instrumentation" not in process.stderr
    roots = [entry.span for entry in sink.spans if not entry.span.parent_span_id]
    first, second = (span.trace_id for span in roots if not span.name.startswith("jinja2."))
    assert {entry.span.trace_id for entry in sink.spans if "KeyError" in str(entry.span.events)} == {second} != {first}
    assert any("secret" in str(entry.attributes) for entry in sink.spans) == has_content


@pytest.mark.parametrize("disabled", ["", "dbos"])
def test_log_names_the_step_when_the_program_imports_the_library(tmp_path, disabled):
    (tmp_path / "dbos.py").touch()
    variables = environment(OTEL_TRACES_EXPORTER="none", OTEL_METRICS_EXPORTER="none")

    process = run(
        ["python", "-c", "import dbos"], tmp_path, variables | {"OTEL_PYTHON_DISABLED_INSTRUMENTATIONS": disabled}
    )

    assert ("enable_otlp" in process.stderr) == (not disabled)
