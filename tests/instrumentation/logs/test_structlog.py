import subprocess
from pathlib import Path

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.environments import create_environment
from tests.instrumentation.running import environment, run

pytestmark = [pytest.mark.slow, pytest.mark.packaging]

PROGRAM = """
import logging, pickle, sys, structlog
from opentelemetry import trace
from structlog.processors import CallsiteParameter, CallsiteParameterAdder, KeyValueRenderer

class Cart:
    def __repr__(self):
        return "cart"
    def __str__(self):
        raise ValueError

processors = [CallsiteParameterAdder([CallsiteParameter.FUNC_NAME]), KeyValueRenderer()]
if not structlog.is_configured():
    structlog.configure(processors=processors)
print(structlog.get_config()["processors"] is processors, len(processors))
log = structlog.get_logger().bind(item="lamp")
with trace.get_tracer("shop").start_as_current_span("sale"):
    log.info("sold", cart=Cart(), exc_info=KeyError("price"))

json_log = structlog.wrap_logger(None, [structlog.processors.JSONRenderer()]).bind()
pickle.loads(pickle.dumps(json_log)).info("pickled")
structlog.wrap_logger(None, [KeyValueRenderer(), lambda _, method, line: line.upper()]).info("rendered early")
structlog.wrap_logger(structlog.testing.CapturingLogger()).info("with a method as name")

handler = logging.StreamHandler(sys.stdout)
handler.setFormatter(structlog.stdlib.ProcessorFormatter(processors=[
    structlog.stdlib.ProcessorFormatter.remove_processors_meta, *processors
]))
logging.getLogger().addHandler(handler)
logging.warning("from logging")

from opentelemetry.instrumentation.structlog import StructlogInstrumentor
StructlogInstrumentor().instrument()
structlog.get_logger().info("instrumented by the program")
"""


def test_events_are_sent_once_and_printed_as_without_tracing(tmp_path):
    programs = create_environment(Path(__file__).with_name("requirements.txt"))
    command = [programs / "python", "-c", PROGRAM]
    plain = subprocess.check_output(command, env=environment(), text=True)
    with otlp_sink() as sink:
        variables = environment(sink, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        traced = run(["--logs", *command], tmp_path, variables, launcher=programs / "spanhouse-run")

    assert (traced.stdout, traced.stderr) == (plain, "")
    messages = ["from logging", "instrumented by the program", "pickled", "sold", "with a method as name"]
    assert sorted(log.body for log in sink.logs) == messages
    (sale,) = [log for log in sink.logs if log.body == "sold"]
    assert sale.attributes.items() >= {"item": "lamp", "cart": "<Cart>", "exception.type": "KeyError"}.items()
    assert sale.record.span_id == sink.spans[0].span.span_id
