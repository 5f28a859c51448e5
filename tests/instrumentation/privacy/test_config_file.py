import sys

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

CONFIGURATION = """
file_format: "1.0"
resource: {attributes: [{name: db.password, value: winter}]}
tracer_provider: {processors: [{PROCESSOR: {exporter: {console: {}}}}]}
logger_provider: {processors: [{PROCESSOR: {exporter: {console: {}}}}]}
meter_provider: {readers: [{periodic: {exporter: {console: {}}}}]}
"""
PROGRAM = """
from opentelemetry import baggage, context, metrics, trace
from spanhouse_instrumentation.clients.baggage import baggage_policy
from spanhouse_instrumentation.otel_logs import get_logger

secret = "win" + "ter"
attributes = {"user.email": secret, "plan": secret, "note": f"password={secret}"}
trace.get_tracer("shop").start_span("shop.span", attributes=attributes).end()
metrics.get_meter("shop").create_counter("shop.metric").add(1, attributes)
get_logger("shop").emit(body=f"shop.record password={secret}", attributes=attributes)
context.attach(baggage.set_baggage("user.email", secret))
print("withheld:", *baggage_policy.find_withheld("https://pay.example/"))
"""


@pytest.mark.slow
@pytest.mark.parametrize("processor", ["simple", "batch"])
def test_rules_apply_to_the_exporters_of_a_configuration_file(tmp_path, processor):
    (tmp_path / "otel.yaml").write_text(CONFIGURATION.replace("PROCESSOR", processor))
    (tmp_path / "shop.py").write_text(PROGRAM)
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_CONFIG_FILE="otel.yaml", SPANHOUSE_OTEL_PRIVACY_RULES="- mask: plan")
        result = run([sys.executable, "shop.py"], tmp_path, variables)

    assert (result.returncode, result.stderr) == (0, "")
    for text in ("shop.span", "shop.metric", "shop.record", "withheld: user.email"):
        assert text in result.stdout
    assert "winter" not in result.stdout
