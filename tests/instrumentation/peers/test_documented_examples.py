"""Run the documented examples; those that create spans create one trace."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
EXAMPLES = [
    pytest.param(block, spans, id=f"{page} {number}")
    for page, all_spans in {
        "guides/instrumentation-peers": (3, 2, 4, 2, 2, 0, 0),
        "reference/peer-context-format": (0,),
    }.items()
    for number, (block, spans) in enumerate(
        zip(
            re.findall(r"```python\n(.*?)```", (ROOT / f"docs/{page}.md").read_text(encoding="utf-8"), re.DOTALL),
            all_spans,
            strict=True,
        )
    )
]
SET_UP = """
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
exporter = InMemorySpanExporter()
trace.set_tracer_provider(TracerProvider())
trace.get_tracer_provider().add_span_processor(SimpleSpanProcessor(exporter))
"""
COUNT = """
print(len(exporter.get_finished_spans()), len({span.context.trace_id for span in exporter.get_finished_spans()}))
"""


@pytest.mark.slow
@pytest.mark.parametrize(("example", "spans"), EXAMPLES)
def test_documented_example_runs(example, spans):
    command = [sys.executable, "-W", "error", "-c", SET_UP + example + COUNT]
    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert (process.returncode, process.stderr) == (0, "")
    assert f"{spans} {min(spans, 1)}" == process.stdout.splitlines()[-1]
